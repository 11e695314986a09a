// One partition on its way to one follower: how far it was sent, and what waits to be. It hears of each append in the leader's own turn;
// when a message leaves, and whose turn it is, is leader-stream.ts's.

import type { LeaderEntry, ReplicationSubject } from "@varve/api";
import type { ReadResult, ReplicaCleaning } from "@varve/log";
import type { Failure, Offset } from "@varve/model";
import type { Leadership, LeadershipListener } from "../leadership.ts";
import type { Partition } from "../partition.ts";

/** What a feed asks of its stream. */
export interface FeedStream {
  /** Whether batches may be put into the message that is being made, past all who wait for their turn. */
  readonly takesBatches: boolean;
  /** Puts batches of `feed` into the message that is being made. */
  put(feed: Feed, chunks: readonly Uint8Array[], byteLength: number): void;
  /** There is more in the log than was put. */
  enqueue(feed: Feed): void;
  /** The follower may know less of the watermarks than this leader. */
  watermarksMoved(feed: Feed): void;
  /** The leadership is over. */
  ended(feed: Feed): void;
}

/** What a read of the disk has brought, until its turn comes. */
export type Fetched = ReadResult | { readonly kind: "failed"; readonly failure: Failure };

export class Feed implements LeadershipListener {
  readonly subject: ReplicationSubject;
  readonly partition: Partition;
  readonly leadership: Leadership;
  /** Behind the last batch that was put into a message. */
  next: Offset;
  /** In the message that is being made. */
  chunks: Uint8Array[] = [];
  byteLength = 0;
  isInMessage = false;
  isReading = false;
  fetched: Fetched | undefined;
  isStale = false;
  isOver = false;
  readonly #stream: FeedStream;
  readonly #stopListening: () => void;
  #sentHighWatermark = -1;
  #sentLogStart = -1;
  #sentCleaning: ReplicaCleaning | undefined;

  /** @param next where the follower's log ends, which is the leader's up to there. */
  constructor(stream: FeedStream, subject: ReplicationSubject, partition: Partition, leadership: Leadership, next: Offset) {
    this.#stream = stream;
    this.subject = subject;
    this.partition = partition;
    this.leadership = leadership;
    this.next = next;
    this.#stopListening = leadership.listen(this);
  }

  appended(batch: Uint8Array, baseOffset: Offset, end: Offset): void {
    // Whoever has everything before it gets the very bytes; the others are served from the log when their turn comes.
    if (this.next !== baseOffset || this.isReading || !this.#stream.takesBatches) return this.#stream.enqueue(this);
    this.next = end;
    this.#stream.put(this, [batch], batch.length);
  }

  watermarksMoved(): void {
    this.#stream.watermarksMoved(this);
  }

  ended(): void {
    this.#stream.ended(this);
  }

  /** Whether the follower knows the watermarks as they are. */
  get isUpToDate(): boolean {
    if (this.#sentCleaning !== this.leadership.cleaning) return false;
    return this.#sentHighWatermark === this.leadership.highWatermark && this.#sentLogStart === this.partition.log.logStart;
  }

  /** What was put since the last message, for the one that leaves now. */
  takeEntry(): LeaderEntry {
    const { chunks, byteLength } = this;
    const { highWatermark, cleaning } = this.leadership;
    const { logStart } = this.partition.log;
    this.chunks = [];
    this.byteLength = 0;
    this.isInMessage = false;
    this.#sentHighWatermark = highWatermark;
    this.#sentLogStart = logStart;
    this.#sentCleaning = cleaning;
    const { id, leaderEpoch, generation } = this.subject;
    const entry: LeaderEntry = { kind: "batches", id, leaderEpoch, generation, highWatermark, logStart, chunks, byteLength };
    return cleaning === undefined ? entry : { ...entry, cleaning };
  }

  end(): void {
    this.isOver = true;
    this.#stopListening();
  }
}
