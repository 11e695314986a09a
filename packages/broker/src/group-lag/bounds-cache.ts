// The most recent log start and high watermark of a set of partitions, polled from their leaders.

import type { ConnectPeer, LogBounds } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { failureOf, type NodeId, type PartitionId, partitionKey } from "@varve/model";
import type { Clock } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";

const leaderTimeoutMs = 2_000;
/** How long a partition's cached start and end offsets are used. This bridges a leader election. */
const boundsAgeMsMax = 30_000;

export interface BoundsCacheOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly connect: ConnectPeer | undefined;
  readonly image: () => MetadataImage;
  /** Returns where the logs that this broker leads start and end. */
  readonly localBounds: (ids: readonly PartitionId[]) => readonly LogBounds[];
}

export class BoundsCache {
  readonly #options: BoundsCacheOptions;
  readonly #entries = new Map<string, { readonly bounds: LogBounds; readonly atMs: number }>();

  constructor(options: BoundsCacheOptions) {
    this.#options = options;
  }

  /** Returns where a partition's log starts and ends, or undefined if no leader has reported that recently. */
  get(id: PartitionId): LogBounds | undefined {
    return this.#entries.get(partitionKey(id))?.bounds;
  }

  /**
   * Asks all leaders in parallel for the bounds of the wanted partitions, and forgets other partitions.
   * @param wanted the partitions, by `partitionKey`.
   */
  async refresh(wanted: ReadonlyMap<string, PartitionId>, signal: AbortSignal): Promise<void> {
    const { clock, image } = this.#options;
    const byLeader = Map.groupBy(
      wanted.values(),
      (id) => image().topics.get(id.topicId)?.partitions.get(id.partition)?.leader,
    );
    const polled = await Promise.all(
      [...byLeader].map(([leader, ids]) => (leader === undefined ? [] : this.#poll(leader, ids, signal))),
    );
    const nowMs = clock.monotonicMs();
    for (const bounds of polled.flat()) this.#entries.set(partitionKey(bounds.id), { bounds, atMs: nowMs });
    for (const [key, { atMs }] of this.#entries)
      if (!wanted.has(key) || nowMs - atMs > boundsAgeMsMax) this.#entries.delete(key);
  }

  async #poll(leader: NodeId, ids: readonly PartitionId[], signal: AbortSignal): Promise<readonly LogBounds[]> {
    const { nodeId, clock, connect, image, localBounds } = this.#options;
    if (leader === nodeId) return localBounds(ids);
    const address = image().brokers.get(leader)?.clusterAddress;
    if (connect === undefined || !address) return [];
    const connection = connect(address, leader);
    try {
      return await attempt(clock, leaderTimeoutMs, signal, (within) => connection.node.logBounds(ids, within));
    } catch (error) {
      if (!signal.aborted) failureOf(error);
      return [];
    } finally {
      void connection.close();
    }
  }
}
