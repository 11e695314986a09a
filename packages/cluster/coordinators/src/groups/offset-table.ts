// The committed offsets of one group, packed into arrays of numbers. Abandoned groups keep their
// offsets for days, and an object per offset would take seven times the memory.

import type { CommittedOffset } from "@varve/api";
import type { Offset, TopicId } from "@varve/model";
import { offsetDetailsBytes, textBytes } from "./heap-bytes.ts";
import type { StoredOffset } from "./records/record.ts";

export type GroupOffset = CommittedOffset & Pick<StoredOffset, "committer" | "outputs" | "redriveEnds">;

export type PositionVisitor = (partition: number, offset: number, commitTimeMs: number, metadata: string) => void;

/**
 * The fields of a committed offset that are not numbers. Offsets of nearby partitions with equal fields share one
 * object.
 */
interface Details extends Pick<StoredOffset, "topicId" | "metadata" | "outputs" | "redriveEnds"> {
  readonly memberId: string | undefined;
}

/**
 * A group's committed offsets in a range of one topic's partitions. Its arrays are short, so they are copied to
 * grow and have no slack.
 */
interface Page {
  readonly topicName: string;
  /** The first of the consecutive partitions whose offsets this page stores; a multiple of `partitionsPerPage`. */
  readonly firstPartition: number;
  /** The numeric fields of the page's offsets, one row for each, sorted by partition. */
  rows: number[];
  /** The other fields of the page's offsets, one entry for each row. */
  details: Details[];
}

const partitionsPerPage = 64;
const slotMask = partitionsPerPage - 1;
/**
 * The positions of the numbers in an offset's row, and the row's length. Column 0 holds `(leaderEpoch + 1) *
 * partitionsPerPage`, plus the partition's number modulo `partitionsPerPage`.
 */
const [offsetColumn, timeColumn, sequenceColumn, columns] = [1, 2, 3, 4];
const rowBytes = 8 * (columns + 1);
const pageBytes = 160;
/** The length up to which an offset table's array of pages grows by being copied, so that it has no spare capacity. */
const exactPagesMax = 64;

/**
 * One group's committed offsets in a compact form. They are keyed by topic name and partition, as the records are,
 * and iterate in that order.
 */
export class OffsetTable {
  #pages: Page[] = [];
  #size = 0;
  #heapBytes = 0;

  get size(): number {
    return this.#size;
  }

  get heapBytes(): number {
    return this.#heapBytes;
  }

  get hasCommitter(): boolean {
    return this.#pages.some(({ details }) => details.some(({ memberId }) => memberId !== undefined));
  }

  /** Returns a copy of the committed offset in a partition, if there is one. */
  get(topicName: string, partition: number): GroupOffset | undefined {
    const at = this.#findPage(topicName, partition);
    const row = at < 0 ? at : findRow(this.#pages[at]!, partition);
    return row < 0 ? undefined : offsetAt(this.#pages[at]!, row);
  }

  /** Returns copies of all committed offsets. */
  values(): GroupOffset[] {
    const offsets: GroupOffset[] = [];
    for (const page of this.#pages)
      for (let row = 0; row < page.details.length; row++) offsets.push(offsetAt(page, row));
    return offsets;
  }

  topicNames(): string[] {
    const names: string[] = [];
    for (const { topicName } of this.#pages) if (names.at(-1) !== topicName) names.push(topicName);
    return names;
  }

  /** Visits one topic's offsets without copying them, except negative ones. `visit` must not change the table. */
  forEachPosition(topicName: string, topicId: TopicId, visit: PositionVisitor): void {
    const first = this.#findPage(topicName, 0);
    let matching: Details | undefined;
    for (let at = first < 0 ? ~first : first; this.#pages[at]?.topicName === topicName; at++) {
      const { firstPartition, rows, details } = this.#pages[at]!;
      for (let row = 0, start = 0; row < details.length; row++, start += columns) {
        if (details[row] !== matching && details[row]!.topicId !== topicId) continue;
        matching = details[row];
        const offset = rows[start + offsetColumn]!;
        if (offset >= 0)
          visit(firstPartition + (rows[start]! & slotMask), offset, rows[start + timeColumn]!, matching!.metadata);
      }
    }
  }

  /** Whether a commit would add an offset, or more metadata than it frees. */
  growsWith(topicName: string, partition: number, metadata: string): boolean {
    const at = this.#findPage(topicName, partition);
    const row = at < 0 ? at : findRow(this.#pages[at]!, partition);
    if (row < 0) return true;
    const { details } = this.#pages[at]!;
    const stored = details[row]!;
    if (metadata === "" || metadata === stored.metadata) return false;
    const isShared = details.indexOf(stored) !== details.lastIndexOf(stored);
    return isShared || metadata.length > stored.metadata.length;
  }

  set(topicName: string, partition: number, value: StoredOffset): void {
    const page = this.#pageFor(topicName, partition);
    const details = page.details.find((other) => hasDetails(value, other)) ?? this.#newDetails(value);
    let row = findRow(page, partition);
    if (row < 0) {
      row = ~row;
      page.rows = page.rows.slice(0, row * columns).concat([0, 0, 0, 0], page.rows.slice(row * columns));
      page.details = page.details.toSpliced(row, 0, details);
      this.#size += 1;
      this.#heapBytes += rowBytes;
    } else if (page.details[row] !== details) {
      const previous = page.details[row]!;
      page.details[row] = details;
      this.#release(page, previous);
    }
    const start = row * columns;
    page.rows[start] = Math.max(0, (value.leaderEpoch ?? -1) + 1) * partitionsPerPage + (partition & slotMask);
    page.rows[start + offsetColumn] = value.offset;
    page.rows[start + timeColumn] = value.commitTimeMs;
    page.rows[start + sequenceColumn] = value.committer?.sequence ?? 0;
  }

  delete(topicName: string, partition: number): void {
    const at = this.#findPage(topicName, partition);
    const row = at < 0 ? at : findRow(this.#pages[at]!, partition);
    if (row < 0) return;
    const page = this.#pages[at]!;
    const previous = page.details[row]!;
    page.rows = page.rows.slice(0, row * columns).concat(page.rows.slice((row + 1) * columns));
    page.details = page.details.toSpliced(row, 1);
    this.#size -= 1;
    this.#heapBytes -= rowBytes;
    this.#release(page, previous);
    if (page.details.length > 0) return;
    this.#pages.splice(at, 1);
    this.#heapBytes -= pageBytes + textBytes(topicName);
  }

  #newDetails({ topicId, metadata, committer, outputs, redriveEnds }: StoredOffset): Details {
    const details = { topicId, metadata, memberId: committer?.memberId, outputs, redriveEnds };
    this.#heapBytes += offsetDetailsBytes(details, details.memberId);
    return details;
  }

  #release(page: Page, details: Details): void {
    if (!page.details.includes(details)) this.#heapBytes -= offsetDetailsBytes(details, details.memberId);
  }

  #pageFor(topicName: string, partition: number): Page {
    const at = this.#findPage(topicName, partition);
    if (at >= 0) return this.#pages[at]!;
    const page: Page = { topicName, firstPartition: partition & ~slotMask, rows: [], details: [] };
    if (this.#pages.length < exactPagesMax) this.#pages = this.#pages.toSpliced(~at, 0, page);
    else this.#pages.splice(~at, 0, page);
    this.#heapBytes += pageBytes + textBytes(topicName);
    return page;
  }

  /**
   * Finds the page (the offsets of 64 consecutive partitions) that covers a partition.
   * @returns its index, or the complement of the index at which it belongs.
   */
  #findPage(topicName: string, partition: number): number {
    const firstPartition = partition & ~slotMask;
    let low = 0;
    for (let high = this.#pages.length; low < high;) {
      const middle = (low + high) >>> 1;
      const page = this.#pages[middle]!;
      const isSameTopic = page.topicName === topicName;
      if (isSameTopic && page.firstPartition === firstPartition) return middle;
      if (isSameTopic ? page.firstPartition < firstPartition : page.topicName < topicName) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }
}

/**
 * Finds a partition's row in a page of committed offsets.
 * @returns its row, or the complement of the row at which it belongs.
 */
function findRow({ rows, details }: Page, partition: number): number {
  const slot = partition & slotMask;
  // In a page without gaps, the first guess is right.
  let row = Math.min(slot, details.length - 1);
  while (row >= 0 && (rows[row * columns]! & slotMask) > slot) row -= 1;
  return row >= 0 && (rows[row * columns]! & slotMask) === slot ? row : ~(row + 1);
}

function hasDetails(value: StoredOffset, details: Details): boolean {
  return (
    value.outputs === details.outputs &&
    value.redriveEnds === details.redriveEnds &&
    value.committer?.memberId === details.memberId &&
    value.metadata === details.metadata &&
    value.topicId === details.topicId
  );
}

function offsetAt({ topicName, firstPartition, rows, details }: Page, row: number): GroupOffset {
  const { topicId, metadata, memberId, outputs, redriveEnds } = details[row]!;
  const start = row * columns;
  const leaderEpoch = Math.floor(rows[start]! / partitionsPerPage) - 1;
  return {
    id: { topicId, partition: firstPartition + (rows[start]! & slotMask) },
    topicName,
    offset: rows[start + offsetColumn] as Offset,
    leaderEpoch: leaderEpoch < 0 ? undefined : leaderEpoch,
    metadata,
    commitTimeMs: rows[start + timeColumn]!,
    committer: memberId === undefined ? undefined : { memberId, sequence: rows[start + sequenceColumn]! },
    outputs,
    redriveEnds,
  };
}
