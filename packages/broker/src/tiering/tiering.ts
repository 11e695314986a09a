// A broker's part in tiered storage (KIP-405): it tracks the local replicas of tiered topics, and drives
// their background work. Without such a topic it does nothing. See docs/decisions/0050-tiered-storage.md.

import type { Catalog, RemoteSegmentQuery } from "@varve/api";
import type { PartitionImage } from "@varve/metadata";
import { type Failure, type PartitionId, parseTopicConfig, type TopicId } from "@varve/model";
import { type Partition, PartitionMap } from "@varve/partition";
import { type Metrics, Semaphore, type Timer } from "@varve/runtime";
import { type Archive, markDeleted, tombstoneTable } from "@varve/tiered";
import type { LocalFinding } from "../health-sources.ts";
import type { TieringContext } from "./context.ts";
import { purgeFinding, replicaFinding } from "./findings.ts";
import { missingArchive } from "./missing-archive.ts";
import { RemoteFetches, remoteFetchBytesMax } from "./remote-fetches.ts";
import type { TierLeader } from "./tier-leader.ts";
import { TieredReplica } from "./tiered-replica.ts";
import { TopicPurger } from "./topic-purger.ts";

const tickMs = 1_000;
export const concurrentUploadsMax = 4;
const concurrentCleanupsMax = 8;

export interface TieringOptions extends Omit<TieringContext, "catalog" | "archive" | "uploads" | "cleanups"> {
  readonly catalog: Catalog;
  /** The object store with the tiered segments. Undefined without `remote.storage.url`. */
  readonly archive: Archive | undefined;
  readonly metrics: Metrics;
}

export class Tiering {
  readonly fetches: RemoteFetches;
  readonly #context: TieringContext;
  readonly #hasStore: boolean;
  readonly #replicas = new PartitionMap<TieredReplica>();
  #purger: TopicPurger | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: TieringOptions) {
    const { broker, catalog, archive, clock, metrics } = options;
    this.#hasStore = archive !== undefined;
    this.#context = {
      ...options,
      archive: archive ?? missingArchive(broker.nodeId),
      uploads: new Semaphore(concurrentUploadsMax),
      cleanups: new Semaphore(concurrentCleanupsMax),
    };
    this.fetches = new RemoteFetches(clock, broker.memory.allowance(remoteFetchBytesMax));
    catalog.host(tombstoneTable, (tombstones) => {
      this.#purger = new TopicPurger(this.#context, tombstones);
      return this.#purger;
    });
    broker.health.add(() => this.#findings());
    if (this.#hasStore) this.#exportMetrics(metrics);
  }

  /**
   * Starts or stops a partition's tiering work. Call right before the partition gets its new role.
   * @returns false if the partition must stay idle instead of leading, until its role is refreshed.
   */
  assign(partition: Partition, { leader, leaderEpoch }: PartitionImage): boolean {
    if (!partition.config["remote.storage.enable"] || this.#isClosed) return true;
    let replica = this.#replicas.get(partition.id);
    if (replica === undefined) {
      replica = new TieredReplica(this.#context, partition);
      this.#replicas.set(partition.id, replica);
      this.#scheduleTick();
    }
    // Replication ignores a stale epoch too.
    if (leaderEpoch < Math.max(partition.leaderEpoch ?? 0, partition.log.latestEpoch?.epoch ?? 0)) return true;
    if (leader === this.#context.broker.nodeId) return replica.lead(leaderEpoch);
    replica.resign();
    return true;
  }

  /** Stops a partition's tiering work. Call when the partition is removed from this broker. */
  forget(id: PartitionId): void {
    this.#replicas.get(id)?.close();
    this.#replicas.delete(id);
  }

  /**
   * The tiering state of a partition that this broker leads. Undefined unless the partition is tiered, and this
   * broker has taken over its remote segments.
   */
  leaderOf(id: PartitionId): TierLeader | undefined {
    return this.#replicas.get(id)?.leader;
  }

  /** @throws {ClusterError} unless this broker can read the segment from its object store. */
  async checkRemoteSegment({ id, ...name }: RemoteSegmentQuery, signal: AbortSignal): Promise<void> {
    await this.#context.archive.describe(id, name, signal);
  }

  /** Returns the error for a topic config that enables tiered storage, if this broker has no object store. */
  configFailure(topicName: string, texts: ReadonlyMap<string, string>): Failure | undefined {
    const key = "remote.storage.enable";
    const text = texts.get(key);
    if (this.#hasStore || text === undefined) return undefined;
    const parsed = parseTopicConfig(new Map([[key, text]]));
    if (!("values" in parsed && parsed.values[key])) return undefined;
    const problem = `${key}=true needs remote.storage.url on every broker, and broker ${this.#context.broker.nodeId} has none`;
    return { code: "INVALID_CONFIG", message: `${topicName}: ${problem}` };
  }

  /** Resolves once the objects of these deleted topics are sure to be purged. @throws {ClusterError} */
  async markDeleted(topicIds: readonly TopicId[], signal: AbortSignal): Promise<void> {
    if (this.#hasStore) for (const topicId of topicIds) await markDeleted(this.#context.catalog, topicId, signal);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const replica of this.#replicas.values()) replica.close();
    this.fetches.close();
  }

  #scheduleTick(): void {
    this.#timer ??= this.#context.clock.setTimer(tickMs, () => {
      this.#timer = undefined;
      const replicas = [...this.#replicas.values()];
      if (replicas.length > 0) this.#scheduleTick();
      for (const { tasks } of replicas) for (const task of tasks) task.request();
    });
  }

  #findings(): readonly LocalFinding[] {
    const { nodeId } = this.#context.broker;
    const found = [...this.#replicas.values()].flatMap((replica) => replicaFinding(nodeId, replica) ?? []);
    const purge = this.#purger?.isActive ? purgeFinding(nodeId, this.#purger.task) : undefined;
    const { problem = [], warning = [] } = Object.groupBy(found.concat(purge ?? []), ({ severity }) => severity);
    return [...problem, ...warning];
  }

  #exportMetrics(metrics: Metrics): void {
    const sum = (measure: (replica: TieredReplica) => number | undefined) => () =>
      [...this.#replicas.values()].reduce((total, replica) => total + (measure(replica) ?? 0), 0);
    metrics.gauge(
      { name: "varve_remote_bytes", help: "Bytes in the remote segments of partitions led by this broker." },
      sum(({ leader }) => leader?.sizes.remoteBytes),
    );
    metrics.gauge(
      { name: "varve_remote_pending_bytes", help: "Bytes of closed segments that this broker has yet to upload." },
      sum(({ leader }) => leader?.pendingBytes),
    );
    metrics.gauge(
      { name: "varve_remote_failing_partitions", help: "Tiered partitions whose background work or reads fail." },
      sum(({ tasks, leader }) =>
        Number(
          tasks.some(({ failure }) => failure !== undefined) || leader?.readFailure?.code === "KAFKA_STORAGE_ERROR",
        ),
      ),
    );
    metrics.gauge(
      {
        name: "varve_remote_corrupt_partitions",
        help: "Tiered partitions led by this broker that have a missing object, or failed to read a corrupt one.",
      },
      sum(
        ({ leader }) =>
          leader && Number(leader.missingSegments.length > 0 || leader.readFailure?.code === "CORRUPT_MESSAGE"),
      ),
    );
  }
}
