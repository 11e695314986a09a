// Exports gauges and health findings for the pipelines with state whose groups this broker
// coordinates, and logs when one of their inputs gains partitions.

import type { PipelineStatus } from "@varve/api";
import { type MetadataImage, topicByName } from "@varve/metadata";
import { inputGrowthWarning } from "@varve/model";
import { type GaugeOptions, type Logger, type Metrics, sleep, TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "../health-sources.ts";
import type { GroupCoordinator } from "./group-coordinator.ts";

const refreshIntervalMs = 5_000;

interface PipelineGauge extends GaugeOptions<"group"> {
  /** Returns the gauge's value for a stream pipeline, or undefined to omit the series. */
  read(status: PipelineStatus): number | undefined;
}

const gauges: readonly PipelineGauge[] = [
  {
    name: "varve_pipeline_late_records",
    help: "Records that came too late for their window, since a pipeline's state was built.",
    read: ({ lateRecords }) => lateRecords,
  },
  {
    name: "varve_pipeline_misplaced_keys",
    help: "1 if a pipeline has read a key outside the partition that it expects the key in.",
    read: ({ hasMisplacedKeys }) => Number(hasMisplacedKeys),
  },
  {
    name: "varve_pipeline_restore_remaining_offsets",
    help: "Changelog offsets that a pipeline's running restores have yet to read.",
    read: ({ restore }) => (restore === undefined ? 0 : restore.total - restore.done),
  },
  {
    name: "varve_pipeline_state_bytes",
    help: "Approximate size of the keys and values in a pipeline's state.",
    read: ({ stateBytes }) => stateBytes,
  },
  {
    name: "varve_pipeline_state_entries",
    help: "Entries in a pipeline's state.",
    read: ({ entries }) => entries,
  },
  {
    name: "varve_pipeline_stream_time_seconds",
    help: "The earliest stream time of a pipeline's partitions, as Unix time.",
    read: ({ streamTimeMs }) => streamTimeMs && streamTimeMs / 1_000,
  },
];

export class PipelineMonitor {
  readonly #context: BrokerContext;
  readonly #groups: GroupCoordinator;
  readonly #logger: Logger;
  /** The status of each stream pipeline at the last refresh, by group id. */
  #pipelines = new Map<string, PipelineStatus>();
  /** The metadata image at the last refresh of the pipelines. */
  #image: MetadataImage;

  constructor(context: BrokerContext, groups: GroupCoordinator, logger: Logger) {
    this.#context = context;
    this.#groups = groups;
    this.#logger = logger;
    this.#image = context.metadata.image;
  }

  /**
   * Registers the stream pipelines' gauges and health source, and keeps them current. Resolves when `signal`
   * aborts.
   */
  async run(metrics: Metrics, signal: AbortSignal): Promise<void> {
    for (const { read, ...gauge } of gauges)
      metrics.gauge({ ...gauge, labels: ["group"] }, () =>
        [...this.#pipelines].flatMap(([group, status]) => {
          const value = read(status);
          return value === undefined ? [] : { labels: { group }, value };
        }),
      );
    this.#context.health.add(() => this.#findings());
    for (;;) {
      await sleep(this.#context.clock, refreshIntervalMs, signal).catch(() => {});
      if (signal.aborted) return;
      await this.#refresh();
      this.#logGrownInputs();
    }
  }

  async #refresh(): Promise<void> {
    const slicer = new TimeSlicer(this.#context.clock);
    const pipelines = new Map<string, PipelineStatus>();
    for (const shard of this.#groups.shards()) {
      for (const [groupId, status] of shard.reads.pipelines()) {
        if (status !== undefined) pipelines.set(groupId, status);
        if (slicer.shouldYield) await slicer.yieldNow();
      }
    }
    this.#pipelines = pipelines;
  }

  #logGrownInputs(): void {
    const before = this.#image;
    this.#image = this.#context.metadata.image;
    for (const [group, { inputs }] of this.#pipelines) {
      for (const topic of inputs) {
        const old = topicByName(before, topic);
        if (old === undefined || (this.#image.topics.get(old.topicId) ?? old).partitions.size <= old.partitions.size)
          continue;
        const effect = inputGrowthWarning(topic, group);
        this.#logger.warn("partitions were added to a pipeline's input", { group, topic, effect });
      }
    }
  }

  *#findings(): Iterable<LocalFinding> {
    for (const [name, { hasMisplacedKeys }] of this.#pipelines) {
      if (!hasMisplacedKeys) continue;
      yield {
        kind: "pipeline-misplaced-keys",
        severity: "warning",
        what: `pipeline ${name} has read keys outside their expected partitions, so its results may be wrong`,
        next: "pass `repartition: true`, or `groupBy` for state that has other keys than the records, and call `rebuildState`; or pass `checkKeys: false` if the placement is deliberate",
        resources: [
          { type: "group", name },
          { type: "topic", name: `${name}.changelog` },
        ],
      };
    }
  }
}
