// One partition from its assignment to this member until its release: progress, the offset to
// commit, and the work in progress that a revocation must wait for.

import type { TopicPartitions } from "@varve/api";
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
   * How far the partition's release has come. "draining" delivers nothing more; "released" also accepts no more
   * offsets to commit.
   */
  state: "active" | "draining" | "released" = "active";
  /** The reader's state for this partition. Undefined until the start position is known. */
  position: PartitionPosition | undefined;
  /** Resolves when the start position is known, or is no longer needed. */
  started: Promise<void> = Promise.resolve();
  /** The first unfinished record, and the leader epoch of the record before it. */
  next: Offset | undefined;
  leaderEpoch: number | undefined;
  /** Metadata of the committed offset at which reading started. */
  startMetadata = "";
  isPaused = false;
  /** A seek that was requested before the start position was known. */
  pendingSeek: Place | undefined;
  /** The number of seeks so far, so that a record delivered before a seek does not move `next`. */
  seekCount = 0;
  /** Produces the offset to commit; undefined if there is none. Cleared by the committer. */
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

  /** Queues a commit of `checkpoint`. */
  store(checkpoint: Checkpoint): void {
    this.#storedOffset = checkpoint.offset;
    this.storeLazily(() => checkpoint);
  }

  /** Queues a commit of `next` if it has moved. Runs per record, so it allocates nothing. */
  storeProgress(): void {
    if (this.next === this.#storedOffset || this.next === undefined) return;
    this.#storedOffset = this.next;
    this.storeLazily(this.#progress);
  }

  /** Queues a commit of what `checkpoint` returns when the request is built. */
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

  /** Resolves when a draining partition has no work in progress. */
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
