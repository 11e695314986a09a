// Finds the first and last record of a time range in a log, and fills the timestamp index with what it reads.

import type { TimeScan, TimeScanResult } from "@varve/api";
import { failureOf, isInTimeRange, type Offset, type Steps } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { attributesOf, batchSize, isControl, RecordReader } from "@varve/record";
import { runInSteps, TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { unreadable } from "../local-logs/unreadable.ts";
import type { Block } from "../timestamp-index.ts";

/** What the scans of one request may still read. The client continues them in its next request. */
export interface ScanBudget {
  bytes: number;
  /** When reading stops (monotonic), unless nothing has been read yet. */
  readonly untilMs: number;
}

const requestBytesMax = 16_777_216;
const requestMsMax = 500;
/** The size of a read, and so of a new block. */
const blockBytes = 262_144;

export function newScanBudget({ clock }: BrokerContext): ScanBudget {
  return { bytes: requestBytesMax, untilMs: clock.monotonicMs() + requestMsMax };
}

/** Scans as far as the budget allows. What cannot be read counts as a match, so that the consumer's fetch reports it. */
export async function scanTimes(
  context: BrokerContext,
  { partition, leadership }: { readonly partition: Partition; readonly leadership: Leadership },
  scan: TimeScan,
  budget: ScanBudget,
  signal: AbortSignal,
): Promise<TimeScanResult> {
  const { clock, timestampIndex } = context;
  const { id, history } = partition;
  const { leaderEpoch, highWatermark } = leadership;
  const slicer = new TimeSlicer(clock);
  let [first, end]: (number | undefined)[] = [];
  const match = (from: number, until: number) => {
    first ??= from;
    end = until;
  };
  let next: number = scan.from;
  while (next < scan.until) {
    const known = timestampIndex.find(id, leaderEpoch, next);
    const isIndexed = known !== undefined && known.from <= next;
    const blockEnd = Math.min(scan.until, (isIndexed ? known.until : known?.from) ?? scan.until);
    const isInside = isIndexed && isInTimeRange(scan, known.minMs) && isInTimeRange(scan, known.maxMs);
    if (isInside || (isIndexed && (known.maxMs < scan.fromMs || known.minMs >= scan.untilMs))) {
      if (isInside) match(next, blockEnd);
      next = blockEnd;
      continue;
    }
    if (budget.bytes <= 0 || (budget.bytes < requestBytesMax && clock.monotonicMs() >= budget.untilMs)) break;
    if (slicer.shouldYield) await slicer.yieldNow();
    signal.throwIfAborted();
    const from = next as Offset;
    const read = await (async () => history.read(from, blockBytes, highWatermark))().catch(unreadable);
    const isLed = context.partitions.led(id, leaderEpoch).kind === "leader";
    if (!isLed || "code" in read || read.kind !== "batches" || read.nextOffset <= from) {
      next = "resumeAt" in read && read.resumeAt > from ? Math.min(read.resumeAt, scan.until) : scan.until;
      match(from, next);
      continue;
    }
    budget.bytes -= Math.max(1, read.byteLength);
    next = Math.min(read.nextOffset, blockEnd);
    try {
      const block = await runInSteps(clock, summarize(context, read.chunks, { ...scan, from, until: next }, match));
      timestampIndex.add(id, leaderEpoch, block);
    } catch (error) {
      failureOf(error);
      first = Math.min(first ?? from, from);
      end = next;
    }
  }
  return { first: first as Offset | undefined, end: end as Offset | undefined, scannedTo: next as Offset };
}

/** Computes the block for a scan's offsets in these batches, and calls `match` with each record of its time range. */
function* summarize(
  { compression }: BrokerContext,
  chunks: readonly Uint8Array[],
  scan: Record<keyof TimeScan, number>,
  match: (from: number, until: number) => void,
): Steps<Block> {
  const { from, until } = scan;
  const reader = new RecordReader(compression);
  let [minMs, maxMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
  const visit = () => {
    const { offset, timestamp } = reader;
    if (offset < from || offset >= until) return;
    minMs = Math.min(minMs, timestamp);
    maxMs = Math.max(maxMs, timestamp);
    if (isInTimeRange(scan, timestamp)) match(offset, offset + 1);
  };
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      if (isControl(attributesOf(chunk, at))) continue;
      reader.open(chunk, at, { verify: false });
      yield* reader.scan(visit);
      if (reader.decompressedBytes > blockBytes / 16) yield;
    }
  }
  reader.close();
  return { from, until, minMs, maxMs };
}
