// The waiting messages of one exclusive queue: their order and their times. It keeps no bodies.

import { SortedList } from "@varve/model";

export interface Entry {
  /** In the common log. */
  readonly position: number;
  /** Of the body. */
  readonly bytes: number;
  /** 0 is the highest priority. */
  readonly level: number;
  /** Unix time, or Infinity. */
  readonly expiresAtMs: number;
  /** Unix time, or 0 once it is ready. */
  deliverAtMs: number;
  /** Counts the messages that became ready before it. -1 until then. */
  sequence: number;
  /** Without those that were returned. */
  deliveries: number;
  wasDelivered: boolean;
}

const ranksPerLevel = 2 ** 44;

/** Ready messages are delivered in the order of their ranks. */
export function rankOf(level: number, sequence: number): number {
  return level * ranksPerLevel + sequence;
}

const ranksBefore = (one: Entry, other: Entry) => (one.level - other.level || one.sequence - other.sequence) < 0;
const dueMsOf = (entry: Entry) => entry.deliverAtMs || entry.expiresAtMs;
const isDueBefore = (one: Entry, other: Entry) => (dueMsOf(one) - dueMsOf(other) || one.position - other.position) < 0;

export class Backlog {
  /** The next one to assign. */
  sequence = 0;
  readyBytes = 0;
  #delayed = 0;
  readonly #ready = new SortedList(ranksBefore);
  /** The delayed entries, and the ready ones that expire. */
  #timed: SortedList<Entry> | undefined;

  get ready(): number {
    return this.#ready.size;
  }

  get size(): number {
    return this.#ready.size + this.#delayed;
  }

  /** Unix time at which an entry becomes ready or expires, or Infinity. */
  get dueMs(): number {
    const first = this.#timed?.first;
    return first === undefined ? Number.POSITIVE_INFINITY : dueMsOf(first);
  }

  /** The entry of `dueMs`. */
  get due(): Entry | undefined {
    return this.#timed?.first;
  }

  /** The first ready entry with at least this rank. */
  from(rank: number): Entry | undefined {
    if (rank === 0) return this.#ready.first;
    return this.#ready.find(({ level, sequence }) => rankOf(level, sequence) < rank);
  }

  /** An entry that was ready before gets its old place back. */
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
