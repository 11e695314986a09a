// Handles ListOffsets. Unlike in Kafka, end offsets pass a metadata read barrier first, so that a
// deposed leader never reports an end below an acknowledged write.

import type { ListedOffset, OffsetLookup, Outcome } from "@varve/api";
import { type Compression, type Failure, failureOf, type Offset, type Steps } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import {
  attributesOf,
  baseOffsetOf,
  batchSize,
  CommittedFilter,
  isControl,
  isTransactional,
  maxTimestampOf,
  RecordReader,
} from "@varve/record";
import { runInSteps, TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { unknownEndFailure } from "../local-logs/unknown-end.ts";
import { corruptionFailure, unreadable } from "../local-logs/unreadable.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";
import { readableEnd } from "./readable-end.ts";
import { newScanBudget, type ScanBudget, scanTimes } from "./time-scan.ts";

/** A partition that this broker leads, and its end offset when an offset lookup began. */
interface SearchScope {
  readonly leadership: Leadership;
  readonly partition: Partition;
  readonly end: Offset;
  readonly endUnknown: Failure | undefined;
  /** Marks a result that has reached `end`, if the caller accepts that this is not the true end. */
  readonly caveat: Pick<ListedOffset, "pendingEnd"> | undefined;
  /** Whether the lookup is read-committed. */
  readonly skipsAborted: boolean;
}

/** Bytes per read while a lookup passes over transaction markers and aborted records. */
const skipBytes = 262_144;

export async function listOffsets(
  context: BrokerContext,
  entries: readonly OffsetLookup[],
  signal: AbortSignal,
): Promise<readonly Outcome<ListedOffset>[]> {
  const barrierFailure = entries.some(dependsOnEnd) ? await awaitCurrentMetadata(context, signal) : undefined;
  const outcomes: Outcome<ListedOffset>[] = [];
  const budget = newScanBudget(context);
  for (const entry of entries) {
    const mayBeStale = barrierFailure !== undefined && dependsOnEnd(entry);
    outcomes.push(
      mayBeStale ? { kind: "failed", failure: barrierFailure } : await listOne(context, entry, budget, signal),
    );
  }
  return outcomes;
}

/** Whether an offset lookup depends on the end of the log. Timestamp lookups do, since they can find no match. */
function dependsOnEnd({ position }: OffsetLookup): boolean {
  return position.kind !== "earliest" && position.kind !== "earliest-local";
}

async function listOne(
  context: BrokerContext,
  entry: OffsetLookup,
  budget: ScanBudget,
  signal: AbortSignal,
): Promise<Outcome<ListedOffset>> {
  const led = context.partitions.led(entry.id, entry.leaderEpoch);
  if (led.kind === "failed") return led;
  const { leadership, partition } = led;
  const { leaderEpoch } = leadership;
  const end = readableEnd(leadership, entry.isolation);
  const pendingEnd = entry.allowsPendingEnd ? leadership.pendingEnd : undefined;
  const endUnknown = pendingEnd === undefined ? unknownEndFailure(partition, leadership) : undefined;
  const caveat = pendingEnd && { pendingEnd };
  const scope = { leadership, partition, end, endUnknown, caveat, skipsAborted: entry.isolation === "read-committed" };
  switch (entry.position.kind) {
    case "earliest":
      return { kind: "ok", value: { offset: partition.history.logStart, timestampMs: undefined, leaderEpoch } };
    case "earliest-local": {
      const offset = Math.max(partition.log.logStart, partition.history.logStart) as Offset;
      return { kind: "ok", value: { offset, timestampMs: undefined, leaderEpoch } };
    }
    case "latest": {
      if (endUnknown !== undefined) return { kind: "failed", failure: endUnknown };
      const recordsEnd = partition.log.recordsEnd(end);
      const timestampMs = entry.wantsWriteTime ? await partition.log.lastWriteMs() : undefined;
      const scanned = entry.timeScan && { timeScan: await scanTimes(context, led, entry.timeScan, budget, signal) };
      const value = { offset: end, timestampMs, leaderEpoch, ...caveat, ...scanned };
      return { kind: "ok", value: recordsEnd === end ? value : { ...value, recordsEnd } };
    }
    case "timestamp":
      return byTime(context, scope, entry.position.timestampMs, signal);
    case "max-timestamp":
      return byMaxTimestamp((timestampMs, from) => byTime(context, scope, timestampMs, signal, from));
  }
}

/** Finds the first record with a partition's highest timestamp, by a binary search over lookups by time. */
async function byMaxTimestamp(
  lookUp: (timestampMs: number, from?: Offset) => Promise<Outcome<ListedOffset>>,
): Promise<Outcome<ListedOffset>> {
  let best = await lookUp(0);
  let highMs = Number.MAX_SAFE_INTEGER;
  while (best.kind === "ok" && best.value.timestampMs !== undefined && best.value.timestampMs < highMs) {
    const middleMs = highMs - Math.floor((highMs - best.value.timestampMs) / 2);
    // All records before the best one so far are older than it.
    const found = await lookUp(middleMs, best.value.offset);
    if (found.kind === "ok" && found.value.offset === undefined) highMs = middleMs - 1;
    else best = found;
  }
  return best;
}

/**
 * Finds the first record at or after a time, among those that a consumer with the lookup's isolation level can
 * read.
 */
async function byTime(
  context: BrokerContext,
  scope: SearchScope,
  timestampMs: number,
  signal: AbortSignal,
  start?: Offset,
): Promise<Outcome<ListedOffset>> {
  const { leadership, partition, end, endUnknown } = scope;
  const { leaderEpoch } = leadership;
  const slicer = new TimeSlicer(context.clock);
  let from = start;
  for (;;) {
    signal.throwIfAborted();
    const found = await partition.history.findByTime(timestampMs, end, from).catch(unreadable);
    if (found === undefined) {
      if (endUnknown !== undefined) return { kind: "failed", failure: endUnknown };
      return { kind: "ok", value: { offset: undefined, timestampMs: undefined, leaderEpoch, ...scope.caveat } };
    }
    if ("code" in found) return { kind: "failed", failure: found };
    if (found.kind === "damaged") {
      const failure = corruptionFailure(context, partition.id, found);
      if (failure.code !== "CORRUPT_MESSAGE") return { kind: "failed", failure };
      // Return the start of the corrupt range. A fetch there reports it, and the consumer can skip
      // it.
      return { kind: "ok", value: { offset: found.from, timestampMs: undefined, leaderEpoch } };
    }
    if (found.kind === "out-of-range") return { kind: "failed", failure: boundsChanged(partition) };
    const batch = found.chunks[0]!;
    const visibleFrom = await skipHiddenBatches(scope, batch, timestampMs);
    if (visibleFrom !== undefined) {
      from = Math.max(visibleFrom, found.nextOffset) as Offset;
      if (slicer.shouldYield) await slicer.yieldNow();
      continue;
    }
    const { logStart } = partition.history;
    try {
      const record = await runInSteps(context.clock, firstAtTime(batch, timestampMs, logStart, context.compression));
      if (record !== undefined) return { kind: "ok", value: { ...record, leaderEpoch } };
    } catch (error) {
      failureOf(error);
      // The batch is malformed. As with corruption, leave it to the consumer to skip.
      const offset = Math.max(baseOffsetOf(batch, 0), logStart) as Offset;
      return { kind: "ok", value: { offset, timestampMs: undefined, leaderEpoch } };
    }
    // The matching records were deleted, or the header overstates the batch's max timestamp.
    from = found.nextOffset;
    if (slicer.shouldYield) await slicer.yieldNow();
  }
}

/**
 * Moves a timestamp lookup past transaction markers and aborted records. A marker has the time of its
 * transaction's end, which can be far later than the records around it. A lookup that stopped there, or at an
 * aborted record, would lie before older records. The time index includes both, so one read passes over all that
 * follow closely.
 * @returns the offset at which the search continues, or undefined if the consumer gets the records of `batch`.
 */
async function skipHiddenBatches(
  { partition: { history }, end, skipsAborted }: SearchScope,
  batch: Uint8Array,
  timestampMs: number,
): Promise<number | undefined> {
  const attributes = attributesOf(batch, 0);
  if (!isControl(attributes) && !(skipsAborted && isTransactional(attributes))) return undefined;
  const base = baseOffsetOf(batch, 0);
  const from = Math.max(base, history.logStart) as Offset;
  const read = await Promise.resolve(history.readCommitted(from, skipBytes, end)).catch(unreadable);
  // The next search, or the consumer's fetch, reports why the log cannot be read.
  if ("code" in read || read.kind !== "batches") return isControl(attributes) ? base : undefined;
  const filter = new CommittedFilter(skipsAborted ? read.aborted : []);
  for (const chunk of read.chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      if (filter.drops(chunk, at) || maxTimestampOf(chunk, at) < timestampMs) continue;
      return baseOffsetOf(chunk, at) === base ? undefined : baseOffsetOf(chunk, at);
    }
  }
  return read.nextOffset;
}

function* firstAtTime(
  batch: Uint8Array,
  timestampMs: number,
  logStart: Offset,
  compression: Compression,
): Steps<{ offset: Offset; timestampMs: number } | undefined> {
  const reader = new RecordReader(compression);
  reader.open(batch);
  const isFound = yield* reader.scan(() => reader.timestamp >= timestampMs && reader.offset >= logStart);
  reader.close();
  return isFound ? { offset: reader.offset as Offset, timestampMs: reader.timestamp } : undefined;
}

function boundsChanged(partition: Partition): Failure {
  return {
    code: "OFFSET_NOT_AVAILABLE",
    message: `${partition.topicName}-${partition.id.partition}: the log's bounds changed during the lookup`,
  };
}
