// Tells a producer's repeated sends from new ones by their sequence ids. It does no I/O.
//
// That works only while the ids ascend. Go's client numbers unbatched messages before it queues them, so
// concurrent sends overtake each other. Such a producer is unordered, and none of its sends is dropped.

import type { StoredMetadata } from "../wire/metadata.ts";
import type { Long } from "../wire/protobuf.ts";

export interface Numbered {
  readonly first: Long;
  readonly highest: Long;
  /** The number of messages in the send. */
  readonly count: number;
}

export interface SequenceIdsOptions {
  /** The last stored message of this producer name. */
  readonly last: StoredMetadata | undefined;
  /** Pulsar's producer epoch, which counts the producer's reconnections. */
  readonly epoch: number;
  /** Whether a skipped sequence id is the application's choice, and no sign of a send that was overtaken. */
  readonly maySkip: boolean;
}

const gapsMax = 1_000;

export class SequenceIds {
  /** The sequence id of the last complete message that was accepted; -1 if there is none. */
  last: Long = -1;
  /**
   * Whether the producer's sequence ids are out of order. It is stored with each message, so that it lasts through
   * reconnections.
   */
  isUnordered = false;
  readonly #maySkip: boolean;
  /** The sequence id that follows if none is skipped. */
  #next = 0;
  /** The latest ranges of skipped ids. Both bounds are exclusive. */
  readonly #gaps: (readonly [after: Long, before: Long])[] = [];
  /** The last chunk that was accepted, unless it ended its message. */
  #lastChunk: { readonly sequenceId: Long; readonly index: number } | undefined;

  constructor({ last, epoch, maySkip }: SequenceIdsOptions) {
    this.#maySkip = maySkip;
    if (last === undefined || (last.isUnordered && epoch === 0)) return;
    const { sequenceId, highestSequenceId = sequenceId } = last;
    this.#advance({ first: sequenceId, highest: highestSequenceId, count: 1 }, last);
    this.isUnordered = last.isUnordered === true;
    // A restarted application may give that sequence id to other content.
    if (epoch === 0) this.#lastChunk = undefined;
  }

  /** Notes a send's first sequence id. Call it for each send, before the other methods. */
  observe(first: Long): void {
    if (first <= this.last) this.isUnordered ||= this.#gaps.some(([after, before]) => after < first && first < before);
    else this.isUnordered ||= !this.#maySkip && first > this.#next;
  }

  isDuplicate(first: Long, { chunkIndex = 0 }: StoredMetadata): boolean {
    if (this.isUnordered) return false;
    if (first === this.#lastChunk?.sequenceId) return chunkIndex <= this.#lastChunk.index;
    return this.last >= 0 && first <= this.last;
  }

  accept(send: Numbered, metadata: StoredMetadata): void {
    const skips = send.first > Number(this.last) + 1;
    if (skips && this.#gaps.push([this.last, send.first]) > gapsMax) this.#gaps.shift();
    this.#advance(send, metadata);
  }

  #advance({ first, highest, count }: Numbered, { chunkIndex: index = 0, chunkCount = 1 }: StoredMetadata): void {
    const isPartial = index + 1 < chunkCount;
    this.#lastChunk = isPartial ? { sequenceId: highest, index } : undefined;
    if (!isPartial) this.last = highest;
    else this.last = typeof highest === "bigint" ? highest - 1n : highest - 1;
    // Go's client names only the first id of a batch.
    this.#next = Math.max(Number(highest) + 1, Number(first) + count);
  }
}
