// Bounds the dead letters that the relay is routing. A queue whose letters fill that bound without being
// stored is set aside, so that a blocked target does not hold up the letters of other queues.
//
// The letters of a queue that is set aside stay in memory. So the bound shrinks as more queues are set aside.

import { deadLetterHeaderPrefix, type JobFilter, jobFilterLengthMax } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

export const groupHeader: string = `${deadLetterHeaderPrefix}group`;

const lettersMax = 2_000;
const letterBytesMax = 8_388_608;
const stallMs = 250;
/**
 * The limit on all dead letters in flight, including those of stalled queues, as a multiple of `lettersMax` and
 * `letterBytesMax`.
 */
const totalShareMax = 16;
/**
 * The least fraction of the limit on dead letters in flight that is left to healthy queues. That fraction halves
 * each time the letters of stalled queues grow by another full limit.
 */
const shareMin = 1 / 64;

interface Load {
  letters: number;
  bytes: number;
}

interface GroupLoad extends Load {
  /** The monotonic time at which the queue's first dead letter arrived or its latest one was finished. */
  progressMs: number;
}

export class LettersInFlight {
  readonly #clock: Clock;
  readonly #filterChanged: () => void;
  readonly #groups = new Map<string, GroupLoad>();
  /** The share groups whose dead letters make no progress. Each stays until none of its letters is in flight. */
  readonly #stalled = new Set<string>();
  readonly #stalledLoad: Load = { letters: 0, bytes: 0 };
  /** The count and size of the dead letters in flight for groups that are not stalled. */
  readonly #load: Load = { letters: 0, bytes: 0 };
  /**
   * The stalled share groups whose dead letters this node no longer acquires for routing. Their later letters wait
   * in the dead-letter topic, in order.
   */
  readonly #skipped = new Set<string>();
  #timer: Timer | undefined;

  constructor(clock: Clock, filterChanged: () => void) {
    this.#clock = clock;
    this.#filterChanged = filterChanged;
  }

  /**
   * The filter for acquiring dead letters, as JSON. It excludes the letters of as many stalled share groups as fit
   * into it.
   */
  get filter(): string | undefined {
    return this.#skipped.size === 0 ? undefined : filterWithout([...this.#skipped].sort());
  }

  credit(): number {
    const stalledShare = shareOf(this.#stalledLoad);
    const allowed = Math.min(Math.max(2 ** -stalledShare, shareMin), totalShareMax - stalledShare);
    const letters = Math.floor(allowed * lettersMax) - this.#load.letters;
    if (letters > 0 && this.#load.bytes < allowed * letterBytesMax) return letters;
    this.#timer ??= this.#clock.setTimer(stallMs, () => this.#setAside());
    return 0;
  }

  /**
   * Counts a dead letter as in flight.
   * @returns a function to call when it no longer is.
   */
  add(groupId: string, bytes: number): () => void {
    const group = this.#groups.get(groupId) ?? { letters: 0, bytes: 0, progressMs: this.#clock.monotonicMs() };
    this.#groups.set(groupId, group);
    this.#count(groupId, group, 1, bytes);
    return () => {
      this.#count(groupId, group, -1, -bytes);
      group.progressMs = this.#clock.monotonicMs();
      if (group.letters > 0) return;
      this.#groups.delete(groupId);
      this.#stalled.delete(groupId);
      if (this.#skipped.delete(groupId)) this.#filterChanged();
    };
  }

  #count(groupId: string, group: Load, letters: number, bytes: number): void {
    for (const load of [group, this.#stalled.has(groupId) ? this.#stalledLoad : this.#load])
      addTo(load, letters, bytes);
  }

  /** Marks as stalled every group that has stored no dead letter for `stallMs`. */
  #setAside(): void {
    this.#timer = undefined;
    if (this.credit() > 0) return;
    const sinceMs = this.#clock.monotonicMs() - stallMs;
    for (const [groupId, { letters, bytes, progressMs }] of this.#groups) {
      if (progressMs > sinceMs || this.#stalled.has(groupId)) continue;
      this.#stalled.add(groupId);
      addTo(this.#load, -letters, -bytes);
      addTo(this.#stalledLoad, letters, bytes);
    }
    if (this.#stalled.size === this.#skipped.size) return;
    this.#chooseSkipped();
    this.#filterChanged();
  }

  /**
   * Chooses the stalled share groups whose dead letters this node stops acquiring. Those with the most letters in
   * flight come first, since they probably have the most waiting.
   */
  #chooseSkipped(): void {
    const lengthOf = (ids: readonly string[]) => filterWithout(ids).length;
    const loadOf = (groupId: string) => shareOf(this.#groups.get(groupId)!);
    const emptyLength = lengthOf([]);
    let length = emptyLength;
    this.#skipped.clear();
    for (const groupId of [...this.#stalled].sort((one, other) => loadOf(other) - loadOf(one))) {
      length += lengthOf([groupId]) - emptyLength + 1;
      if (length > jobFilterLengthMax) break;
      this.#skipped.add(groupId);
    }
  }
}

function filterWithout(groupIds: readonly string[]): string {
  const listed: JobFilter = { header: groupHeader, oneOf: groupIds };
  return JSON.stringify({ not: listed });
}

function shareOf({ letters, bytes }: Load): number {
  return Math.max(letters / lettersMax, bytes / letterBytesMax);
}

function addTo(load: Load, letters: number, bytes: number): void {
  load.letters += letters;
  load.bytes += bytes;
}
