// Keeps the records of a topic that no queue reads yet, while a job in it is due later than its
// retention allows. The sender asks for the hold, which is a catalog entry that expires.

import type { CatalogApi, CatalogTable } from "@varve/api";
import { topicByName } from "@varve/metadata";
import { catalogTopicName, type TopicId } from "@varve/model";
import type { Partition } from "@varve/partition";
import type { BrokerContext } from "../../context.ts";
import type { LocalFinding } from "../../health-sources.ts";

/** The catalog table of {@link DelayHolds}. The key is a topic id, and only the expiry matters. */
const table: CatalogTable = { name: "retention-holds", shardBy: "table", entriesMax: 100_000, bytesMax: 16_777_216 };

/**
 * Suspends the retention of a topic that has a delayed job but no queue yet, or the job's record could be
 * deleted before it is due. The suspension (a hold) is kept in the catalog. It applies until it expires or a
 * queue reads the topic.
 */
export class DelayHolds {
  readonly #broker: BrokerContext;
  readonly #catalog: CatalogApi;
  /**
   * The partitions that a hold made keep expired records at their last retention check, each with the Unix
   * time at which retention resumes.
   */
  readonly #held = new Map<Partition, number>();

  constructor(broker: BrokerContext, catalog: CatalogApi) {
    this.#broker = broker;
    this.#catalog = catalog;
  }

  get mayExist(): boolean {
    return topicByName(this.#broker.metadata.image, catalogTopicName) !== undefined;
  }

  /**
   * Extends a topic's hold until at least the Unix time `untilMs`. The hold applies only while no queue reads
   * the topic.
   * @throws {ClusterError} if the catalog is unavailable.
   */
  async extend(topicId: TopicId, untilMs: number, signal: AbortSignal): Promise<void> {
    let current = this.mayExist ? await this.#catalog.get(table, topicId, signal) : undefined;
    while ((current?.expiresAtMs ?? 0) < untilMs) {
      const entry = { key: topicId, value: new Uint8Array(), expiresAtMs: untilMs, ifVersion: current?.version ?? 0 };
      const result = await this.#catalog.write(table, [{ kind: "put", ...entry }], signal);
      if (result.kind === "written") return;
      current = result.current;
    }
  }

  /**
   * Whether a partition that no queue reads must keep its expired records, because its topic has delayed
   * jobs.
   * @throws {ClusterError} if the catalog cannot be read.
   */
  async holds(partition: Partition, signal: AbortSignal): Promise<boolean> {
    const entry = this.mayExist ? await this.#catalog.get(table, partition.id.topicId, signal) : undefined;
    if (entry !== undefined) this.#held.set(partition, entry.expiresAtMs!);
    return entry !== undefined;
  }

  /** Stops the health warning that this partition keeps expired records for delayed jobs. */
  forget(partition: Partition): void {
    this.#held.delete(partition);
  }

  *findings(): Iterable<LocalFinding> {
    const nowMs = this.#broker.clock.wallMs();
    const topics = new Map<string, number>();
    for (const [partition, untilMs] of this.#held) {
      if (partition.role !== "leader" || untilMs <= nowMs) this.#held.delete(partition);
      else topics.set(partition.topicName, untilMs);
    }
    for (const [name, untilMs] of topics) {
      yield {
        kind: "queue-missing",
        severity: "warning",
        what: `topic ${name} keeps expired records for up to ${Math.ceil((untilMs - nowMs) / 3_600_000)} more hours, because it has delayed jobs and no queue reads it`,
        next: "start a worker or run `varve queue create`; retention.strict=true gives the jobs up",
        resources: [{ type: "topic", name }],
      };
    }
  }
}
