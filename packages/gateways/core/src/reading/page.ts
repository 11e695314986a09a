// Reads one page of a topic, forward or backward. Partitions are merged by timestamp, and each
// keeps its order.

import type { ConsumerRecord, Varve } from "@varve/client";
import { awaitQuota } from "../fairness/quota-wait.ts";
import { pageBytesMax } from "../limits.ts";
import type { Cursor } from "./cursor.ts";
import type { ReadRange } from "./range.ts";
import { type ReadRecord, Scanner, type ScanOptions, type Span, sizeOf } from "./scan.ts";

export interface PageQuery extends Omit<ScanOptions, "timeRange"> {
  readonly limit: number;
  /**
   * Allows a page with fewer records than the limit, so that fewer scanned records are left for the next page to
   * scan again.
   */
  readonly mayBeShort?: boolean | undefined;
}

export interface Page {
  /** The page's records, oldest first in either read direction. */
  readonly records: readonly ReadRecord[];
  /** The cursor just after the page. `older` is the cursor just before it. */
  readonly newer: Cursor;
  readonly older: Cursor;
  /** Whether the range goes on in the direction of the read, even if this page is short or empty. */
  readonly more: boolean;
  readonly scanned: number;
}

/** The records that the read of one page has found in one partition. */
class Lane {
  readonly partition: number;
  /** The partition's matching records, ordered in the direction of the read. */
  readonly records: ConsumerRecord[] = [];
  /** The offset that the read of the page has reached in this partition. */
  frontier: number;
  /** How many of `records` are in the page. */
  taken = 0;
  readonly #recordsMax: number;
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(partition: number, frontier: number, recordsMax: number, bytesMax: number) {
    this.partition = partition;
    this.frontier = frontier;
    this.#recordsMax = recordsMax;
    this.#bytesMax = bytesMax;
  }

  get isFull(): boolean {
    return this.records.length >= this.#recordsMax || this.#bytes >= this.#bytesMax;
  }

  add(record: ConsumerRecord): void {
    this.records.push(record);
    this.#bytes += sizeOf(record);
  }
}

/**
 * How many offsets a backward read fetches first. A log can only be read forward, so a backward read fetches ever
 * earlier ranges of offsets, which start small and grow.
 */
const firstWindowOffsets = 16;
/** The target number of bytes that a backward read fetches in one step, over all partitions together. */
const roundBytes = 4_194_304;
/**
 * The most parts into which a page is divided among partitions. With smaller parts, each partition would fetch
 * more than it keeps.
 */
const sharesMax = 8;

/** Reads one page of a range's records. They keep their fetch responses in memory, so render them soon. */
export async function readPage(
  varve: Varve,
  range: ReadRange,
  { limit, mayBeShort, filter, decoding, quota }: PageQuery,
  signal: AbortSignal,
): Promise<Page> {
  const { cursor, bounds } = range;
  const isForward = cursor.direction === "newer";
  if (quota !== undefined) await awaitQuota(varve.raw.ports.clock, quota, Number.POSITIVE_INFINITY, signal);
  const scanner = new Scanner(varve, range.topic, { timeRange: range.timeRange, filter, decoding, quota });
  const shares = mayBeShort ? Math.min(sharesMax, cursor.offsets.size) : 1;
  const lanes = [...cursor.offsets].map(
    ([partition, offset]) => new Lane(partition, offset, limit / shares, pageBytesMax / shares),
  );
  await (isForward ? scanForward : scanBackward)(scanner, lanes, range, signal);
  const records = merge(lanes, limit, isForward ? 1 : -1);
  const offsets = new Map(
    lanes.map(({ partition, records: found, taken, frontier }) => {
      const left = found[taken]?.offset;
      return [partition, left === undefined ? frontier : left + (isForward ? 0 : 1)];
    }),
  );
  return {
    records: isForward ? records : records.reverse(),
    newer: { ...cursor, direction: "newer", offsets: isForward ? offsets : cursor.offsets },
    older: { ...cursor, direction: "older", offsets: isForward ? cursor.offsets : offsets },
    more: [...bounds].some(([partition, { start, end }]) =>
      isForward ? offsets.get(partition)! < end : offsets.get(partition)! > start,
    ),
    scanned: scanner.scanned,
  };
}

async function scanForward(
  scanner: Scanner,
  lanes: readonly Lane[],
  { bounds }: ReadRange,
  signal: AbortSignal,
): Promise<void> {
  const spans = lanes.map(
    (lane): Span => ({
      partition: lane.partition,
      next: lane.frontier,
      end: bounds.get(lane.partition)!.end,
      found(record) {
        lane.add(record);
        return !lane.isFull;
      },
    }),
  );
  const progress = () => {
    scanner.mayStop = true;
  };
  await scanner.scan(spans, progress, signal);
  for (const [at, lane] of lanes.entries()) lane.frontier = spans[at]!.next;
}

async function scanBackward(
  scanner: Scanner,
  lanes: readonly Lane[],
  { bounds }: ReadRange,
  signal: AbortSignal,
): Promise<void> {
  // A window counts only once it is scanned to its end.
  const progress = ({ next, end }: Span) => {
    scanner.mayStop ||= next >= end;
  };
  for (let width = firstWindowOffsets; !scanner.isSpent;) {
    const open = lanes.filter((lane) => !lane.isFull && lane.frontier > bounds.get(lane.partition)!.start);
    if (open.length === 0) return;
    const windows = open.map((lane) => {
      const { partition, frontier: end } = lane;
      const start = Math.max(bounds.get(partition)!.start, end - width);
      const records: ConsumerRecord[] = [];
      const span: Span = { partition, next: start, end, found: (record) => records.push(record) > 0 };
      return { lane, start, records, span };
    });
    const bytesBefore = scanner.bytes;
    await scanner.scan(
      windows.map(({ span }) => span),
      progress,
      signal,
    );
    for (const { lane, start, records, span } of windows) {
      if (span.next < span.end) continue;
      for (const record of records.reverse()) lane.add(record);
      lane.frontier = start;
    }
    width = Math.ceil(width * Math.min(8, Math.max(1, roundBytes / (scanner.bytes - bytesBefore))));
  }
}

/**
 * Merges the partitions' records into one page by timestamp.
 * @param sign 1 takes the oldest records first, and -1 the newest.
 */
function merge(lanes: readonly Lane[], limit: number, sign: 1 | -1): ConsumerRecord[] {
  const rank = (lane: Lane) => sign * lane.records[lane.taken]!.timestamp;
  // The lane to take from is last.
  const heads = lanes
    .filter(({ records }) => records.length > 0)
    .sort((one, other) => rank(other) - rank(one) || sign * (other.partition - one.partition));
  const records: ConsumerRecord[] = [];
  for (let bytes = 0; heads.length > 0 && records.length < limit && bytes < pageBytesMax;) {
    const lane = heads.pop()!;
    const record = lane.records[lane.taken++]!;
    records.push(record);
    bytes += sizeOf(record);
    if (lane.taken < lane.records.length)
      heads.splice(heads.findLastIndex((head) => rank(head) >= rank(lane)) + 1, 0, lane);
    // Its next record is not known, and may come before those of the other lanes.
    else if (lane.isFull) break;
  }
  return records;
}
