// What a follower of one epoch does with its replica: append what the leader sends, cut where the leader's log differs, learn what is committed.
// It ends by `end`, after which it changes nothing; a new epoch is a new object. What is said to the leader, and when: replication/copy.ts.

import type { ReplicaCleaning } from "@varve/log";
import type { NodeId, Offset, PartitionId, TopicConfig } from "@varve/model";
import { invariant, partitionKey } from "@varve/model";
import { baseOffsetOf } from "@varve/record";
import { type Cut, cutAt, type Divergence, type FollowerPosition } from "./comparison.ts";
import type { ReplicaEnds } from "./high-watermark.ts";
import type { Pause, Replica } from "./replica.ts";

export interface FollowerState {
  readonly leader: NodeId;
  readonly leaderEpoch: number;
}

export class Followership {
  readonly leader: NodeId;
  readonly leaderEpoch: number;
  readonly #replica: Replica;
  #config: TopicConfig;
  #secured: (() => void) | undefined;
  #isOver = false;

  constructor(replica: Replica, state: FollowerState, config: TopicConfig) {
    this.#replica = replica;
    this.leader = state.leader;
    this.leaderEpoch = state.leaderEpoch;
    this.#config = config;
    replica.log.onDurable(() => this.#secured?.());
  }

  get id(): PartitionId {
    return this.#replica.log.id;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Resolves when the log stands still: before, it has no position. Undefined when it does. */
  get settled(): Promise<void> | undefined {
    return this.#replica.settled;
  }

  get highWatermark(): Offset {
    return this.#replica.highWatermark;
  }

  get position(): FollowerPosition & ReplicaEnds & { readonly logStart: Offset; readonly cleanedOffset?: Offset } {
    const { latestEpoch, logStart, logEnd, durableEnd, cleaning } = this.#replica.log;
    const position = { lastEpoch: logEnd === logStart ? undefined : latestEpoch?.epoch, logEnd, durableEnd, logStart };
    return cleaning.cleanedOffset === 0 ? position : { ...position, cleanedOffset: cleaning.cleanedOffset };
  }

  configure(config: TopicConfig): void {
    this.#config = config;
  }

  /** Calls `secured` whenever this replica has secured more, or deleted what its leader has; in the log's own turn, after all partitions of the round. One listener. */
  onSecured(secured: () => void): void {
    this.#secured = secured;
  }

  /** As `PartitionLog.room`. */
  room(bytes: number): true | Promise<void> {
    return this.#replica.settled ?? this.#replica.log.room(bytes);
  }

  /**
   * The first batch of an empty log may begin below its start, where records were deleted from the middle of it: then the log begins with the
   * batch. @returns the cut that comes before the append.
   */
  cutBefore(batches: Uint8Array): Cut | undefined {
    const { logStart, logEnd } = this.#replica.log;
    const start = baseOffsetOf(batches, 0) as Offset;
    return logStart === logEnd && start < logEnd ? { kind: "reset", start } : undefined;
  }

  /** As `PartitionLog.appendAsFollower`. `room` has just answered true. */
  append(batches: Uint8Array): void {
    invariant(!this.#isOver, `${partitionKey(this.id)}: an append of epoch ${this.leaderEpoch} after it ended`);
    this.#replica.log.appendAsFollower(batches);
    if (this.#config.durability === "replicated") this.#secured?.();
  }

  /** As `PartitionLog.noteReplicaCleaning`. */
  learnCleaning(replicas: ReplicaCleaning | undefined): void {
    this.#replica.log.noteReplicaCleaning(replicas);
  }

  /** Takes the leader's watermarks, as far as they concern what is here. @param pause see `Replica.deletedBelow`. */
  learn(highWatermark: Offset, logStart: Offset, pause: Pause): void {
    this.#replica.committed(Math.min(highWatermark, this.#replica.log.logEnd) as Offset);
    void this.#replica.deletedBelow(logStart, pause)?.then(() => this.#secured?.());
  }

  /**
   * What the leader's answer means for this log; undefined when it contradicts it. Batches of the leader's own epoch are never cut: it wrote
   * them, and a leader that has lost them has another epoch. Below the high watermark only a log that differs there is cut, which takes an
   * unclean election. Source: correctness.md, P8.
   */
  cutAt(divergence: Divergence): Cut | undefined {
    const { log } = this.#replica;
    if (log.latestEpoch !== undefined && log.latestEpoch.epoch >= this.leaderEpoch) return undefined;
    return cutAt(log, divergence);
  }

  /** As `Replica.cut`. */
  cut(cut: Cut, pause: Pause): Promise<void> {
    return this.#replica.cut(cut, this.leaderEpoch, pause);
  }

  end(): void {
    this.#isOver = true;
    this.#replica.log.onDurable(undefined);
    this.#secured = undefined;
  }
}
