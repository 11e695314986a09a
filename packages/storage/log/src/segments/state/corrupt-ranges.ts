// Remembers a log's corrupt offset ranges, so that fetches do not reread them. The list is bounded;
// the next read rediscovers a dropped range.

import type { CorruptionError, Offset } from "@varve/model";
import { UnreadableEnd } from "./unreadable-end.ts";

const corruptRangesMax = 64;

export interface CorruptRange {
  readonly from: Offset;
  /** The first readable offset after the range. */
  readonly resumeAt: Offset;
  readonly error: CorruptionError;
}

export class CorruptRanges {
  readonly unreadableEnd: UnreadableEnd = new UnreadableEnd();
  /** The log's corrupt offset ranges, in the order in which they were found. */
  #ranges: CorruptRange[] = [];

  get ranges(): readonly CorruptRange[] {
    return this.#ranges;
  }

  /**
   * Whether any offset from `start` on is known to be corrupt. Ranges wholly below it do not count, although a
   * read may have recorded them on its way.
   */
  reaches(start: number): boolean {
    return this.#ranges.some(({ resumeAt }) => resumeAt > start) || this.unreadableEnd.isPersistent;
  }

  at(offset: number): CorruptRange | undefined {
    return this.#ranges.find((range) => range.from <= offset && offset < range.resumeAt);
  }

  /**
   * Records a corrupt range.
   * @returns whether it is new.
   */
  add(range: CorruptRange): boolean {
    if (this.#ranges.some((known) => known.from === range.from && known.resumeAt === range.resumeAt)) return false;
    this.#ranges.push(range);
    if (this.#ranges.length > corruptRangesMax) this.#ranges.shift();
    return true;
  }

  /** Drops the ranges that overlap [from, end), once it has been rewritten. */
  forget(from: number, end: number): void {
    this.#ranges = this.#ranges.filter((range) => range.resumeAt <= from || range.from >= end);
    this.unreadableEnd.forget(from, end);
  }

  /** Drops the ranges outside the log's new bounds, [start, end). */
  keepWithin(start: number, end: number): void {
    this.#ranges = this.#ranges.filter((range) => range.resumeAt > start && range.resumeAt <= end);
    this.unreadableEnd.forget(0, start);
    this.unreadableEnd.forget(end, Number.POSITIVE_INFINITY);
  }
}
