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
  /** The partitions that can hold `key`. The cursor passes over the others without a read. By default, all can. */
  readonly keyPartitions?: readonly number[] | undefined;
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

/** A place in the merged order of partitions. */
interface Rank {
  /** The latest timestamp up to here in the partition. A backward read negates it, and `tieBreak` too. */
  time: number;
  readonly tieBreak: number;
}

/** How far the read of one page has got in one partition. */
interface Lane extends Rank {
  readonly partition: number;
  /** The offset that the scan has reached. */
  frontier: number;
  /** The offset of the first match, in the direction of the read, that the page leaves out. */
  leftOut?: number;
}

const compare = (one: Rank, other: Rank) => one.time - other.time || one.tieBreak - other.tieBreak;

/**
 * Keeps the first records of the merged partitions, whichever partition is scanned first. Once they fill a page,
 * most other partitions need only one record read to tell that they come later.
 */
class Selection {
  readonly limit: number;
  readonly #sign: 1 | -1;
  readonly #entries: (Rank & { readonly lane: Lane; readonly record: ConsumerRecord; readonly bytes: number })[] = [];
  #bytes = 0;
  /** The rank of the last record of a full page. */
  #cutoff: Rank | undefined;

  /** @param sign 1 selects the oldest records, and -1 the newest. */
  constructor(limit: number, sign: 1 | -1) {
    this.limit = limit;
    this.#sign = sign;
  }

  /** Whether the lane's next record could be in the page. */
  wants(lane: Lane): boolean {
    return lane.leftOut === undefined && (this.#cutoff === undefined || compare(lane, this.#cutoff) < 0);
  }

  /** @returns whether the lane's next record could be in the page. */
  add(lane: Lane, record: ConsumerRecord): boolean {
    lane.time = Math.max(lane.time, this.#sign * record.timestamp);
    if (!this.wants(lane)) {
      lane.leftOut ??= record.offset;
      return false;
    }
    const bytes = sizeOf(record);
    this.#entries.push({ time: lane.time, tieBreak: lane.tieBreak, lane, record, bytes });
    this.#bytes += bytes;
    // The slack spreads the cost of a sort over many records.
    const slack = this.#cutoff === undefined ? 1 : 1.25;
    if (this.#entries.length >= slack * this.limit || this.#bytes >= slack * pageBytesMax) this.#trim();
    return this.wants(lane);
  }

  /** Returns the page's records, in the direction of the read. */
  finish(): ConsumerRecord[] {
    this.#trim();
    return this.#entries.map(({ record }) => record);
  }

  #trim(): void {
    // The sort is stable, so each partition keeps its order.
    const entries = this.#entries.sort(compare);
    while (entries.length > this.limit || this.#bytes - (entries.at(-1)?.bytes ?? 0) >= pageBytesMax) {
      const { lane, record, bytes } = entries.pop()!;
      lane.leftOut = record.offset;
      this.#bytes -= bytes;
    }
    if (entries.length === this.limit || this.#bytes >= pageBytesMax) this.#cutoff = entries.at(-1);
  }
}

/**
 * The most offsets that a backward read fetches first. A log can only be read forward, so a backward read fetches ever
 * earlier ranges of offsets, which start small and grow.
 */
const firstWindowOffsets = 16;
/** The target number of bytes that a backward read fetches in one step, over all partitions together. */
const roundBytes = 4_194_304;

/** Reads one page of a range's records. They keep their fetch responses in memory, so render them soon. */
export async function readPage(
  varve: Varve,
  range: ReadRange,
  { limit, key, keyPartitions, filter, decoding, quota }: PageQuery,
  signal: AbortSignal,
): Promise<Page> {
  const { cursor, bounds } = range;
  const isForward = cursor.direction === "newer";
  if (quota !== undefined) await awaitQuota(varve.raw.ports.clock, quota, Number.POSITIVE_INFINITY, signal);
  const scanner = new Scanner(varve, range.topic, { timeRange: range.timeRange, key, filter, decoding, quota });
  const sign = isForward ? 1 : -1;
  const selection = new Selection(limit, sign);
  const lanes = [...cursor.offsets].map(
    ([partition, frontier]): Lane => ({ partition, frontier, time: -Infinity, tieBreak: sign * partition }),
  );
  for (const lane of lanes) {
    if (keyPartitions?.includes(lane.partition) !== false) continue;
    const { start, end } = bounds.get(lane.partition)!;
    lane.frontier = isForward ? Math.max(lane.frontier, end) : Math.min(lane.frontier, start);
  }
  await (isForward ? scanForward : scanBackward)(scanner, selection, lanes, range, signal);
  const records = selection.finish();
  const offsets = new Map(
    lanes.map(({ partition, leftOut, frontier }) => [
      partition,
      leftOut === undefined ? frontier : leftOut + (isForward ? 0 : 1),
    ]),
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
  selection: Selection,
  lanes: readonly Lane[],
  { bounds }: ReadRange,
  signal: AbortSignal,
): Promise<void> {
  const spans = lanes.map(
    (lane): Span => ({
      partition: lane.partition,
      next: lane.frontier,
      end: bounds.get(lane.partition)!.end,
      found: (record) => selection.add(lane, record),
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
  selection: Selection,
  lanes: readonly Lane[],
  { bounds }: ReadRange,
  signal: AbortSignal,
): Promise<void> {
  // A window counts only once it is scanned to its end.
  const progress = ({ next, end }: Span) => {
    scanner.mayStop ||= next >= end;
  };
  for (let width = Math.min(firstWindowOffsets, Math.ceil((2 * selection.limit) / lanes.length)); !scanner.isSpent;) {
    const open = lanes.filter((lane) => selection.wants(lane) && lane.frontier > bounds.get(lane.partition)!.start);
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
      for (const record of records.reverse()) selection.add(lane, record);
      lane.frontier = start;
    }
    width = Math.ceil(width * Math.min(8, Math.max(1, roundBytes / (scanner.bytes - bytesBefore))));
  }
}
