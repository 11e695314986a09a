// Gives a backup or restore access to a cluster: reads its metadata, and routes calls to the last known leaders.

import {
  type BackupApi,
  type ExportedTopic,
  exportTopicsCursor,
  type LogExtent,
  type MetadataExport,
} from "@varve/api";
import type { Varve } from "@varve/client";
import { ClusterError, type NodeId, type PartitionId, type TopicId } from "@varve/model";
import { Backoff, type Ports, retry } from "@varve/runtime";
import { Selection } from "./selection.ts";
import type { TransferOptions } from "./transfer.ts";

export type Cluster = Varve["admin"]["backupCalls"];
type Call<Result> = (api: BackupApi, signal: AbortSignal) => Promise<Result>;

export interface MeasuredTopic extends ExportedTopic {
  /** Each partition's start offset, high watermark and leader epoch, indexed by partition. */
  readonly extents: readonly LogExtent[];
}

const partitionsPerCallMax = 1_000;
/**
 * How often a step of a backup or restore is attempted without progress. With backoffs this lasts about three
 * minutes, which covers a broker's restart.
 */
const attemptsMax = 45;

export class ClusterView {
  readonly ports: Pick<Ports, "clock" | "entropy" | "compression">;
  readonly #cluster: Cluster;
  readonly #options: TransferOptions;
  readonly #selection: Selection;
  #topics = new Map<TopicId, ExportedTopic>();

  constructor(
    cluster: Cluster,
    ports: Pick<Ports, "clock" | "entropy" | "compression">,
    options: TransferOptions,
    selection: Selection = new Selection(),
  ) {
    this.#selection = selection;
    this.#cluster = cluster;
    this.ports = ports;
    this.#options = options;
  }

  /**
   * Reads all pages of the cluster's metadata after the cursor `from`, and refreshes the known
   * leaders.
   */
  async metadata(from = ""): Promise<MetadataExport> {
    const pages: MetadataExport[] = [];
    for (let after = from; pages.length === 0 || after !== ""; after = pages.at(-1)!.next)
      pages.push(await this.onAnyBroker("reading the metadata", (api, signal) => api.exportMetadata(after, signal)));
    const topics = pages.flatMap((page) => page.topics);
    this.#topics = new Map(topics.map((topic) => [topic.topicId, topic]));
    return { ...pages.at(-1)!, records: pages.flatMap((page) => page.records), topics };
  }

  /** Reads the cluster's current topics, and returns those that the backup selects. */
  async topics(): Promise<readonly ExportedTopic[]> {
    return (await this.metadata(exportTopicsCursor)).topics.filter((topic) => this.#selection.has(topic));
  }

  /**
   * Reads the start and end offsets of every partition of the topics, from all leaders in parallel.
   */
  async measure(topics: readonly ExportedTopic[]): Promise<MeasuredTopic[]> {
    const extents = new Map(topics.map(({ topicId }) => [topicId, [] as LogExtent[]]));
    const ask = async ([leader, all]: readonly [NodeId, readonly PartitionId[]]) => {
      for (let at = 0; at < all.length; at += partitionsPerCallMax) {
        const ids = all.slice(at, at + partitionsPerCallMax);
        const outcomes = await this.onBroker(leader, "reading offsets", (api, signal) =>
          api.describeExtents(ids, signal),
        );
        for (const [index, { topicId, partition }] of ids.entries()) {
          const outcome = outcomes[index]!;
          if (outcome.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
          extents.get(topicId)![partition] = outcome.value;
        }
      }
    };
    await Promise.all(Array.from(this.byLeader(topics), ask));
    return topics.map((topic) => ({ ...topic, extents: extents.get(topic.topicId)! }));
  }

  /** Groups the topics' partitions by leader. @throws {ClusterError} LEADER_NOT_AVAILABLE */
  byLeader(topics: readonly ExportedTopic[]): ReadonlyMap<NodeId, readonly PartitionId[]> {
    const ids = topics.flatMap(({ topicId, leaders }) => leaders.map((_, partition) => ({ topicId, partition })));
    return Map.groupBy(ids, (id) => this.#leaderOf(id));
  }

  /** Runs a call on any broker. The call may be retried, and so must be idempotent. */
  onAnyBroker<Result>(what: string, call: Call<Result>): Promise<Result> {
    return this.#cluster.onAnyBroker(what, call, this.#options.signal);
  }

  onBroker<Result>(id: NodeId, what: string, call: Call<Result>): Promise<Result> {
    return this.#cluster.onBroker(id, what, call, this.#options.signal);
  }

  async onLeader<Result>(id: PartitionId, what: string, call: Call<Result>): Promise<Result> {
    return this.onBroker(this.#leaderOf(id), what, call);
  }

  /**
   * Retries `attempt` with backoff after a failover, or after retention or compaction has removed
   * what it was reading. Each attempt must reload the topics.
   * @param progress a counter; if it rises during an attempt, the count of failures restarts.
   */
  retryTransient<Result>(attempt: () => Promise<Result>, progress: () => number = () => 0): Promise<Result> {
    const { signal, onWait } = this.#options;
    const backoff = new Backoff(this.ports.entropy, 100, 5_000);
    let [failures, reached] = [0, progress()];
    const shouldRetry = (error: unknown) => {
      failures = progress() > reached ? 1 : failures + 1;
      reached = progress();
      if (signal.aborted || !isTransient(error) || failures >= attemptsMax) return false;
      onWait?.(error.message);
      return true;
    };
    const refreshed = async () => {
      if (failures > 0) await this.#cluster.refresh(signal);
      return attempt();
    };
    return retry(refreshed, {
      clock: this.ports.clock,
      signal,
      backoff: { delayMs: () => backoff.delayMs(failures) },
      shouldRetry,
    });
  }

  #leaderOf({ topicId, partition }: PartitionId): NodeId {
    const topic = this.#topics.get(topicId);
    const leader = topic?.leaders[partition] ?? -1;
    if (leader < 0)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `${topic?.name ?? topicId}-${partition} has no leader`);
    return leader;
  }
}

function isTransient(error: unknown): error is ClusterError {
  if (!(error instanceof ClusterError) || error.code === "CORRUPT_MESSAGE") return false;
  return error.retriable || error.code === "BROKER_NOT_AVAILABLE" || error.code === "OFFSET_OUT_OF_RANGE";
}
