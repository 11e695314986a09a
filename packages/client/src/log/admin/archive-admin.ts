// `varve.admin.archive`: the tiered topics in the brokers' object store, and their restore.

import {
  type ArchiveDescription,
  type ArchivedPartition,
  type ArchivedTopic,
  type ArchiveSource,
  type ConfigEntry,
  type Isolation,
  restorePollMs,
  type TopicDescription,
  type TopicSummary,
} from "@varve/api";
import {
  ClusterError,
  type Growth,
  growthsWithin,
  type PartitionId,
  type TopicId,
  throttledReplicasTable,
} from "@varve/model";
import { anySignal, sleep } from "@varve/runtime";
import type { CallOptions } from "../../base/options/call-options.ts";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { PartitionOffset } from "../../connection/routing/list-positions.ts";
import type { TopicSpec } from "../topic-setup/topic-spec.ts";
import type { ConfigChanges, GrowthOptions } from "./admin-options.ts";

export type { ArchiveDescription, ArchivedPartition, ArchivedTopic, ArchiveSource };

/** The options of `admin.archive.restore`. `config` overrides the archived topic's settings. */
export interface RestoreOptions extends CallOptions, Pick<TopicSpec, "replicationFactor" | "config"> {
  /** The name of the restored topic. Default: the archived topic's name. */
  readonly name?: string | undefined;
  /** Whether to leave out missing or corrupt data, instead of failing the restore. */
  readonly allowGaps?: boolean | undefined;
  readonly onProgress?: ((copiedBytes: number, totalBytes: number) => void) | undefined;
}

export interface RestoredTopic {
  readonly name: string;
  readonly topicId: TopicId;
  /**
   * The restored partitions. Their `gaps` and `problem` fields say which missing or corrupt data was skipped under
   * the `allowGaps` option.
   */
  readonly partitions: readonly ArchivedPartition[];
}

/** The topic admin calls that are needed to restore a tiered topic from the object store. */
interface TopicCalls {
  createTopic(topic: TopicSpec, options: CallOptions): Promise<TopicSummary>;
  describeTopic(name: string, options: CallOptions): Promise<TopicDescription>;
  createPartitions(name: string, count: number, options: GrowthOptions): Promise<void>;
  describeConfigs(name: string, options: CallOptions): Promise<readonly ConfigEntry[]>;
  alterConfigs(name: string, changes: ConfigChanges, options: CallOptions): Promise<void>;
  listOffsets(
    name: string,
    place: "latest",
    options: CallOptions & { readonly isolation: Isolation },
  ): Promise<readonly PartitionOffset[]>;
}

const restoreKey = "remote.storage.restore";
const concurrentPartitions = 4;
/** The most consecutive transient failures of one step of a restore. */
const failuresMax = 8;
const retryMs = 500;
/** How long a restore from the object store waits for the new topic's leaders to start serving the copied segments. */
const adoptionMsMax = 120_000;

/**
 * Lists and restores tiered topics in the object store. Every call needs `alter` on the cluster,
 * since the store may hold any cluster's records.
 */
export class ArchiveAdmin {
  readonly #context: ClientContext;
  readonly #admin: TopicCalls;

  constructor(context: ClientContext, admin: TopicCalls) {
    this.#context = context;
    this.#admin = admin;
  }

  /**
   * Lists the tiered topics of every cluster that uses the same `remote.storage.url`, including
   * this one.
   */
  async list({ signal }: CallOptions = {}): Promise<readonly ArchivedTopic[]> {
    const topics: ArchivedTopic[] = [];
    let after = "";
    do {
      const page = await this.#context.brokers.lookUp(
        "listing archived topics",
        ({ admin }, within) => admin.listArchivedTopics(after, within),
        signal,
      );
      topics.push(...page.topics);
      after = page.next;
    } while (after !== "");
    return topics;
  }

  /**
   * Describes all partitions of a tiered topic as a restore would find them. Reads manifests, but
   * no segments.
   */
  async describe({ clusterId, topicId }: ArchiveSource, { signal }: CallOptions = {}): Promise<ArchiveDescription> {
    const pageFrom = (partition: number) =>
      this.#context.brokers.lookUp(
        "describing an archived topic",
        ({ admin }, within) => admin.describeArchivedTopic({ clusterId, topicId }, partition, within),
        signal,
      );
    let whole = await pageFrom(0);
    while (whole.partitions.length < whole.partitionCount) {
      const page = await pageFrom(whole.partitions.length);
      const partitionCount = Math.max(whole.partitionCount, page.partitionCount);
      const partitions = [...whole.partitions, ...page.partitions];
      // Only another partition's manifest knows of this one, so it has uploaded nothing.
      if (page.partitions.length === 0) partitions.push(emptyPartition(partitions.length));
      whole = { ...(page.writtenAtMs > whole.writtenAtMs ? page : whole), partitionCount, partitions };
    }
    return whole;
  }

  /**
   * Restores a tiered topic from the object store as a new topic. The source's objects are copied, and stay
   * unchanged. After a failure, call it again to continue, or delete the new topic.
   * @throws {ClusterError} CORRUPT_MESSAGE for a gap or a bad object; TOPIC_ALREADY_EXISTS.
   */
  async restore(source: ArchiveSource, options: RestoreOptions = {}): Promise<RestoredTopic> {
    const { allowGaps = false, onProgress, signal } = options;
    const archived = await this.describe(source, { signal });
    const name = options.name ?? archived.name;
    if (!allowGaps) requireComplete(archived);
    const topicId = await this.#createOrResume(name, archived, options);
    const totalBytes = archived.partitions.reduce((sum, { bytes }) => sum + bytes, 0);
    const copied = archived.partitions.map(() => 0);
    const partitions: ArchivedPartition[] = [];
    const pending = archived.partitions.values();
    const failed = new AbortController();
    const stop = signal === undefined ? failed.signal : anySignal([signal, failed.signal]);
    const work = async () => {
      for (const before of pending) {
        const { partition } = before;
        const after = await this.#copy(source, { topicId, partition }, allowGaps, stop, (bytes) => {
          copied[partition] = bytes;
          onProgress?.(
            copied.reduce((sum, each) => sum + each),
            totalBytes,
          );
        });
        const lostTail =
          after.endOffset < before.endOffset ? [{ startOffset: after.endOffset, endOffset: before.endOffset }] : [];
        partitions[partition] = { ...after, gaps: [...after.gaps, ...lostTail], problem: before.problem };
      }
    };
    await Promise.all(Array.from({ length: concurrentPartitions }, work)).finally(() => failed.abort());
    await this.#awaitAdoption(name, partitions, signal);
    const ends = partitions.map(({ endOffset }) => endOffset);
    if (archived.growths) await this.#setGrowths(topicId, growthsWithin(archived.growths, ends), signal);
    await this.#admin.alterConfigs(name, { unset: [restoreKey] }, { signal });
    return { name, topicId, partitions };
  }

  #setGrowths(topicId: TopicId, growths: readonly Growth[], signal: AbortSignal | undefined): Promise<void> {
    const nothing = { nextProducerId: 0, records: [], topics: [], finishedTopicIds: [] };
    const request = { ...nothing, grownTopics: [{ topicId, growths }], keepsTopicIds: false, validateOnly: false };
    return this.#context.brokers.lookUp(
      "restoring growth points",
      ({ admin }, within) => admin.restoreMetadata(request, within),
      signal,
    );
  }

  async #createOrResume(name: string, archived: ArchiveDescription, options: RestoreOptions): Promise<TopicId> {
    const { replicationFactor, signal } = options;
    // Throttle lists name the other cluster's brokers.
    const own = [...archived.config].filter(([key]) => !(key in throttledReplicasTable));
    // The manifests of 0.5.0 and earlier lack a retention that the topic inherited, which may have been unlimited.
    const kept = { "retention.ms": -1, "retention.bytes": -1, ...Object.fromEntries(own) };
    const config = { ...kept, ...options.config, "remote.storage.enable": true, [restoreKey]: true };
    const { partitionCount: partitions } = archived;
    try {
      return (await this.#admin.createTopic({ name, partitions, replicationFactor, config }, { signal })).topicId;
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "TOPIC_ALREADY_EXISTS") throw error;
    }
    const settings = await this.#admin.describeConfigs(name, { signal });
    if (!settings.some(({ key, value }) => key === restoreKey && value === "true"))
      throw new ClusterError("TOPIC_ALREADY_EXISTS", `topic ${name} exists, and has no unfinished restore`);
    const existing = await this.#admin.describeTopic(name, { signal });
    if (existing.partitions.length < partitions)
      await this.#admin.createPartitions(name, partitions, { force: true, warn: false, signal });
    return existing.topicId;
  }

  /**
   * Has a broker copy one archived partition, and polls it until it is done. After a failure it turns to the next
   * broker.
   */
  async #copy(
    { clusterId, topicId }: ArchiveSource,
    id: PartitionId,
    allowGaps: boolean,
    signal: AbortSignal,
    onProgress: (copiedBytes: number) => void,
  ): Promise<ArchivedPartition> {
    const { brokers, ports, requestTimeoutMs } = this.#context;
    const what = `restoring partition ${id.partition}`;
    for (let turn = id.partition, failures = 0, copiedBytesMax = 0; ;) {
      try {
        const live = (await brokers.describeCluster(what, signal)).brokers;
        const brokerId = live[turn % live.length]?.id ?? -1;
        const address = brokers.addressOf(brokerId);
        if (address === undefined) throw new ClusterError("BROKER_NOT_AVAILABLE", "no broker is up");
        const request = { brokerId, source: { clusterId, topicId }, id, allowGaps };
        const { copiedBytes, restored } = await withDeadline(
          ports.clock,
          requestTimeoutMs + restorePollMs,
          what,
          signal,
          (within) => brokers.call(address, ({ admin }) => admin.restorePartition(request, within)),
        );
        // Only progress counts as recovery, since the next broker starts the copy again.
        if (copiedBytes > copiedBytesMax) [failures, copiedBytesMax] = [0, copiedBytes];
        onProgress(copiedBytes);
        if (restored !== undefined) return restored;
      } catch (error) {
        if (!isTransient(error) || ++failures === failuresMax) throw error;
        turn += 1;
        await sleep(ports.clock, retryMs * failures, signal);
      }
    }
  }

  async #awaitAdoption(name: string, restored: readonly ArchivedPartition[], signal?: AbortSignal): Promise<void> {
    const { clock } = this.#context.ports;
    await withDeadline(clock, adoptionMsMax, `waiting for the leaders of ${name}`, signal, async (within) => {
      for (;;) {
        const options = { isolation: "read-uncommitted", signal: within } as const;
        const ends = await this.#admin.listOffsets(name, "latest", options).catch((error: unknown) => {
          if (within.aborted || !isTransient(error)) throw error;
        });
        if (ends?.every(({ partition, offset = 0 }) => offset >= (restored[partition]?.endOffset ?? 0))) return;
        await sleep(clock, retryMs, within);
      }
    });
  }
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof ClusterError) || error.code === "CORRUPT_MESSAGE") return false;
  return error.retriable || error.code === "BROKER_NOT_AVAILABLE";
}

function emptyPartition(partition: number): ArchivedPartition {
  const offset = 0 as ArchivedPartition["endOffset"];
  return { partition, startOffset: offset, endOffset: offset, bytes: 0, gaps: [], problem: "" };
}

function requireComplete({ name, partitions }: ArchiveDescription): void {
  for (const { partition, problem, gaps } of partitions) {
    const [gap] = gaps;
    const reason = gap === undefined ? problem : `no segment holds offsets ${gap.startOffset} to ${gap.endOffset - 1}`;
    if (reason !== "") throw new ClusterError("CORRUPT_MESSAGE", `${name}-${partition}: ${reason}`);
  }
}
