// The waiting messages of one exclusive queue: their order and their times. It keeps no bodies.

import { SortedList } from "@varve/model";

export interface Entry {
  /** The position of the message's record in the log that all exclusive queues share. */
  readonly position: number;
  /** The size of the message's body in bytes. */
  readonly bytes: number;
  /** The message's priority, inverted for sorting: 0 is the highest priority. */
  readonly level: number;
  /** When the message expires, in Unix milliseconds, or Infinity. */
  readonly expiresAtMs: number;
  /** When a delayed message becomes ready, in Unix milliseconds. 0 once it is ready. */
  deliverAtMs: number;
  /** The number of the queue's messages that became ready before this message. -1 until it is ready. */
  sequence: number;
  /** How often the message was delivered, not counting deliveries that were returned unprocessed. */
  deliveries: number;
  wasDelivered: boolean;
}

const ranksPerLevel = 2 ** 44;

/** Combines a message's priority level and arrival sequence into one sort key. The lowest rank is delivered first. */
export function rankOf(level: number, sequence: number): number {
  return level * ranksPerLevel + sequence;
}

const ranksBefore = (one: Entry, other: Entry) => (one.level - other.level || one.sequence - other.sequence) < 0;
const dueMsOf = (entry: Entry) => entry.deliverAtMs || entry.expiresAtMs;
const isDueBefore = (one: Entry, other: Entry) => (dueMsOf(one) - dueMsOf(other) || one.position - other.position) < 0;

/**
 * The sorted index of an exclusive queue's waiting messages, each of which is delayed or ready. An entry's
 * times must not change while it is in the index, or `delete` would look for it in the wrong place.
 */
export class WaitingIndex {
  /** The sequence number for the next message that becomes ready. */
  sequence = 0;
  readyBytes = 0;
  #delayed = 0;
  readonly #ready = new SortedList(ranksBefore);
  /** The delayed messages and the ready messages that can expire, sorted by when that is due. */
  #timed: SortedList<Entry> | undefined;

  get ready(): number {
    return this.#ready.size;
  }

  get size(): number {
    return this.#ready.size + this.#delayed;
  }

  /** The earliest time at which a message becomes ready or expires, in Unix milliseconds, or Infinity. */
  get dueMs(): number {
    const first = this.#timed?.first;
    return first === undefined ? Number.POSITIVE_INFINITY : dueMsOf(first);
  }

  /** The message that is next to become ready or to expire. */
  get due(): Entry | undefined {
    return this.#timed?.first;
  }

  /** Returns the first ready message whose place in the delivery order (`rankOf`) is at least `rank`. */
  from(rank: number): Entry | undefined {
    if (rank === 0) return this.#ready.first;
    return this.#ready.find(({ level, sequence }) => rankOf(level, sequence) < rank);
  }

  /** Adds a delayed or ready message. A requeued message gets its old place in the order back. */
  add(entry: Entry): void {
    if (entry.deliverAtMs > 0) this.#delayed += 1;
    else {
      if (entry.sequence < 0) entry.sequence = this.sequence++;
      this.#ready.add(entry);
      this.readyBytes += entry.bytes;
    }
    if (dueMsOf(entry) === Number.POSITIVE_INFINITY) return;
    this.#timed ??= new SortedList(isDueBefore);
    this.#timed.add(entry);
  }

  delete(entry: Entry): void {
    if (entry.deliverAtMs > 0) this.#delayed -= 1;
    else {
      this.#ready.delete(entry);
      this.readyBytes -= entry.bytes;
    }
    if (dueMsOf(entry) !== Number.POSITIVE_INFINITY) this.#timed!.delete(entry);
  }

  clear(): void {
    this.#ready.clear();
    this.#timed = undefined;
    this.#delayed = this.readyBytes = 0;
  }
}
