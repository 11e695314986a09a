// Identifies a log's history by leader epochs, and finds where a cursor's history diverges from it (KIP-320).

import type { PartitionOffset, TopicId, Varve } from "@varve/client";
import { ClusterError, successorEpochMin } from "@varve/model";
import type { ClientLease } from "../client-pool.ts";
import type { GatewayOptions } from "../options.ts";
import type { Cursor } from "./cursor.ts";

interface EpochSource {
  /** Leases the node's shared reading client, since a user's own client may not look up leader epochs. */
  acquire(): Promise<ClientLease>;
}

/**
 * A reader's position in a partition: the next offset, and an upper bound for the leader epochs of the records
 * before it.
 */
export interface EpochPosition {
  readonly offset: number;
  readonly epoch: number;
}

/** A partition's last stable offset. The id keeps a recreated topic from looking like a truncated one. */
export interface LogEnd extends PartitionOffset {
  readonly topicId: TopicId;
}

/**
 * The most leader epochs by which a client's cursor may be ahead of a broker for the broker to count as a deposed
 * leader, so that a retry helps. Promoting a mirror topic adds far more epochs.
 */
const missedElectionsMax = 1_000;

const remedy = "To continue here, read from a time before the clusters diverged";

type Lookup = Parameters<Varve["raw"]["epochEnds"]>[0][number];

export class LogEpochs {
  readonly #node: EpochSource;
  readonly #topicOf: GatewayOptions["topicOf"];

  constructor(node: EpochSource, topicOf: GatewayOptions["topicOf"]) {
    this.#node = node;
    this.#topicOf = topicOf;
  }

  /**
   * Looks up the end offset of a leader epoch in each partition. An epoch that is not below `leaderEpoch` has not
   * ended, and is left out.
   */
  async endsOf(lookups: readonly Lookup[], signal: AbortSignal): Promise<ReadonlyMap<number, EpochPosition>> {
    const ended = lookups.filter(({ epoch, leaderEpoch }) => epoch >= 0 && epoch < leaderEpoch);
    if (ended.length === 0) return new Map();
    using lease = await this.#node.acquire();
    const ends = await lease.varve.raw.epochEnds(ended, signal);
    return new Map(ends.map(({ epoch, endOffset }, at) => [ended[at]!.partition, { epoch, offset: endOffset }]));
  }

  /**
   * Returns the leader epoch of each partition's last record. The current leader epoch would not do: when a
   * cluster returns after a failover to its mirror, that epoch is above those of the records that will replace its
   * log's tail.
   */
  async latest(ends: readonly LogEnd[], signal: AbortSignal): Promise<number[]> {
    const previous = await this.endsOf(
      ends.map((end) => ({ ...end, epoch: end.leaderEpoch - 1 })),
      signal,
    );
    const epochs: number[] = [];
    for (const { partition, offset = 0, leaderEpoch } of ends) {
      const before = previous.get(partition);
      if (offset === 0) epochs[partition] = 0;
      else epochs[partition] = before !== undefined && before.offset >= offset ? before.epoch : leaderEpoch;
    }
    return epochs;
  }

  /** Returns the exact leader epoch of the record before a position, whose own epoch is only an upper bound. */
  async epochBefore(log: LogEnd, { offset, epoch }: EpochPosition, signal: AbortSignal): Promise<number> {
    for (let bound = epoch; ;) {
      const previous = (await this.endsOf([{ ...log, epoch: bound - 1 }], signal)).get(log.partition);
      if (previous === undefined || previous.offset < offset || previous.epoch >= bound) return bound;
      bound = previous.epoch;
    }
  }

  /**
   * Detects log truncation under a client's cursor. Returns the offset to go back to for each partition that has
   * lost records which the cursor has passed.
   * @param ends the current ends of the cursor's partitions.
   * @throws {ClusterError} OFFSET_OUT_OF_RANGE if the cursor is from a promoted mirror or a restored backup whose
   * history this log lacks.
   */
  async divergences(
    { offsets, epochs }: Pick<Cursor, "offsets" | "epochs">,
    ends: readonly LogEnd[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<number, number>> {
    const found = new Map<number, number>();
    if (epochs === undefined) return found;
    const lookups = ends
      .filter(({ partition }) => (offsets.get(partition) ?? 0) > 0)
      .map((end) => ({ ...end, epoch: epochs[end.partition] ?? 0 }));
    const highest = ends.reduce((most, { leaderEpoch }) => Math.max(most, leaderEpoch), 0);
    const epochEnds = await this.endsOf(lookups, signal);
    const knownEpochs = [...new Set(Array.from(epochEnds.values(), ({ epoch }) => epoch))];
    for (const { topic, partition, epoch, offset: logEnd = 0 } of lookups) {
      if (epoch > highest) {
        const problem = `the cursor is from leader epoch ${epoch}, which ${topic} has not reached`;
        if (epoch - highest <= missedElectionsMax) throw new ClusterError("UNKNOWN_LEADER_EPOCH", problem);
        throw new ClusterError(
          "OFFSET_OUT_OF_RANGE",
          `${problem}; is it from a cluster that has replaced this one? ${remedy}`,
        );
      }
      const end = epochEnds.get(partition)?.offset;
      if (end === undefined || (end >= logEnd && this.#mayStillCopy(topic, epoch))) continue;
      // Another standby may have been promoted at any earlier offset, so this log cannot tell where they diverge.
      if (epoch >= successorEpochMin && knownEpochs.every((known) => Math.abs(epoch - known) > missedElectionsMax)) {
        const problem = `the cursor is from a promoted or restored cluster whose records ${topic} lacks`;
        throw new ClusterError("OFFSET_OUT_OF_RANGE", `${problem}. ${remedy}`);
      }
      if (end < offsets.get(partition)!) found.set(partition, end);
    }
    return found;
  }

  /**
   * Whether the topic is a mirror that may still copy this epoch's records. A mirror that lags has lost nothing,
   * so moving a cursor back would repeat records.
   */
  #mayStillCopy(topic: string, epoch: number): boolean {
    const config = this.#topicOf(topic)?.config;
    return config !== undefined && config["mirror.name"] !== "" && epoch >= config["mirror.promoted.epoch"];
  }
}
