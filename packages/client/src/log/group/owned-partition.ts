// One partition from its assignment to this member until its release: progress, the offset to
// commit, and the work in progress that a revocation must wait for.

import type { PartitionRepair, TopicPartitions } from "@varve/api";
import type { Offset, PartitionId } from "@varve/model";
import type { Place } from "../consumer/locator.ts";
import type { PartitionPosition } from "../consumer/position.ts";
import type { Checkpoint } from "./group-options.ts";

export class OwnedPartition {
  readonly id: PartitionId;
  readonly topic: string;
  readonly partition: number;
  /**
   * Whether the partition is read from its start whatever `from` says, as when it was created after the group
   * subscribed.
   */
  readonly isWhole: boolean;
  /**
   * Whether the member still reads this partition. "active": it does. "draining": the partition is being given up,
   * and no more records are delivered. "released": no more offsets are accepted for commit either.
   */
  state: "active" | "draining" | "released" = "active";
  /** The reader's state for this partition. Undefined until the start position is known. */
  position: PartitionPosition | undefined;
  /** Resolves when the start position is known, or is no longer needed. */
  started: Promise<void> = Promise.resolve();
  /**
   * The offset of the partition's first record that the application has not finished. Undefined until the start
   * position is known.
   */
  next: Offset | undefined;
  leaderEpoch: number | undefined;
  /** Metadata of the committed offset at which reading started. */
  startMetadata = "";
  /** The repair that was running at that offset. */
  repair: PartitionRepair | undefined;
  isPaused = false;
  /** Returns the offset below which all records are finished. `run` replaces it, since it does not advance `next`. */
  finishedBelow: () => Offset = () => this.next!;
  /** A seek that was requested before the start position was known. */
  pendingSeek: Place | undefined;
  /**
   * The number of seeks in this partition so far. If a record was delivered before the latest seek, finishing it
   * must not advance the offset to commit.
   */
  seekCount = 0;
  /**
   * Returns the offset that the next background commit stores for this partition. Undefined if there is nothing
   * new to commit; the commit clears it.
   */
  uncommitted: (() => Checkpoint) | undefined;
  readonly #revoked = new AbortController();
  readonly #onUncommitted: (partition: OwnedPartition) => void;
  readonly #progress = (): Checkpoint => ({ offset: this.next!, leaderEpoch: this.leaderEpoch, metadata: "" });
  #storedOffset: Offset | undefined;
  #inHand = 0;
  #idle: PromiseWithResolvers<void> | undefined;

  constructor(id: PartitionId, topic: string, isWhole: boolean, onUncommitted: (partition: OwnedPartition) => void) {
    this.id = id;
    this.topic = topic;
    this.partition = id.partition;
    this.isWhole = isWhole;
    this.#onUncommitted = onUncommitted;
  }

  get name(): string {
    return `${this.topic}-${this.partition}`;
  }

  get signal(): AbortSignal {
    return this.#revoked.signal;
  }

  /** Whether every record before the `until` position is finished. */
  get isAtEnd(): boolean {
    return this.position?.isAtEnd === true && this.position.bufferedBytes === 0 && this.#inHand === 0;
  }

  abort(reason: unknown): void {
    this.#revoked.abort(reason);
  }

  startAt({ offset, leaderEpoch, metadata }: Checkpoint): void {
    this.advance(offset, leaderEpoch);
    this.startMetadata = metadata;
    this.#storedOffset = offset;
  }

  advance(next: Offset, leaderEpoch: number | undefined): void {
    if (this.state === "released") return;
    this.next = next;
    this.leaderEpoch = leaderEpoch;
  }

  /** Queues this offset, with its leader epoch and metadata, for the partition's next background commit. */
  store(checkpoint: Checkpoint): void {
    this.#storedOffset = checkpoint.offset;
    this.storeLazily(() => checkpoint);
  }

  /**
   * Queues the first unfinished offset for the next background commit, if it has moved. Runs per record, so it
   * allocates nothing.
   */
  storeProgress(): void {
    if (this.next === this.#storedOffset || this.next === undefined) return;
    this.#storedOffset = this.next;
    this.storeLazily(this.#progress);
  }

  /**
   * Queues the partition for the next background commit. `checkpoint` is called for the offset only when that
   * request is built.
   */
  storeLazily(checkpoint: () => Checkpoint): void {
    if (this.state === "released") return;
    if (this.uncommitted === undefined) this.#onUncommitted(this);
    this.uncommitted = checkpoint;
  }

  beginWork(): void {
    this.#inHand += 1;
  }

  endWork(): void {
    this.#inHand -= 1;
    if (this.#inHand === 0) this.#idle?.resolve();
  }

  /**
   * Resolves when none of this partition's records is being processed. A revocation waits for this before its
   * final commit.
   */
  async idle(): Promise<void> {
    if (this.#inHand === 0) return;
    this.#idle ??= Promise.withResolvers();
    await this.#idle.promise;
  }
}

export function toTopicPartitions(ids: Iterable<PartitionId>): readonly TopicPartitions[] {
  return [...Map.groupBy(ids, ({ topicId }) => topicId)].map(([topicId, ofTopic]) => ({
    topicId,
    partitions: [...new Set(ofTopic.map(({ partition }) => partition))],
  }));
}
