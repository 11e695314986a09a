// Encodes an AcquireResponse without copying its batches.

import type { AcquiredJobs, AcquiredRange, Outcome } from "@varve/api";
import { byteLengthOf, releaseAll } from "@varve/runtime";
import { queueOperations } from "../operations/queues.ts";
import { copiedSize, type EncodedMessage, int64Size, lengthSize, WireWriter } from "../wire/wire-writer.ts";

const resultsTag = 0x0a;
const tags = {
  ranges: 0x12,
  batches: 0x1a,
  lockMs: 0x20,
  waitedMs: 0x28,
  hasSuspects: 0x30,
  timeMs: 0x38,
  deliveryLimit: 0x40,
};
const rangeTags = { firstOffset: 0x08, lastOffset: 0x10, deliveryCount: 0x18 };

/**
 * Encodes the response to an acquire request.
 * @param start returns a writer with space for `copiedSize` more bytes.
 */
export function encodeAcquireResponse(
  outcomes: readonly Outcome<AcquiredJobs>[],
  start: (size: number, copiedSize: number) => WireWriter = (_, copiedSize) => new WireWriter(copiedSize),
): EncodedMessage {
  let byteLength = 0;
  let attachedBytes = 0;
  for (let at = 0; at < outcomes.length; at += 1) {
    const outcome = outcomes[at]!;
    byteLength += outcome.kind === "ok" ? 1 + lengthSize(jobsSize(outcome.value)) : failureBytes(outcome).length;
    if (outcome.kind === "ok") attachedBytes = outcome.value.chunks.reduce(addAttached, attachedBytes);
  }
  const writer = start(byteLength, byteLength - attachedBytes);
  for (let at = 0; at < outcomes.length; at += 1) {
    const outcome = outcomes[at]!;
    if (outcome.kind === "ok") writeJobs(writer, outcome.value);
    else writer.raw(failureBytes(outcome));
  }
  return { message: writer.finish(), byteLength };
}

/** Gives the batches of an acquire's result back to the pool. Call once the response has been written to its stream. */
export function releaseAcquired(outcomes: readonly Outcome<AcquiredJobs>[]): void {
  for (const outcome of outcomes) if (outcome.kind === "ok") releaseAll(outcome.value.chunks);
}

function addAttached(sum: number, { length }: Uint8Array): number {
  return sum + length - copiedSize(length);
}

function failureBytes(outcome: Outcome<AcquiredJobs>): Uint8Array {
  return queueOperations.acquire.encodeResult([outcome]);
}

function rangeSize({ firstOffset, lastOffset, deliveryCount }: AcquiredRange): number {
  return 3 + int64Size(firstOffset) + int64Size(lastOffset) + int64Size(deliveryCount);
}

function jobsSize({ ranges, chunks, lockMs, waitedMs, timeMs, deliveryLimit }: AcquiredJobs): number {
  let size = 5 + lengthSize(byteLengthOf(chunks)) + int64Size(lockMs) + int64Size(waitedMs >>> 0);
  for (let at = 0; at < ranges.length; at += 1) size += 1 + lengthSize(rangeSize(ranges[at]!));
  if (deliveryLimit !== undefined) size += 1 + int64Size(deliveryLimit);
  return size + (timeMs === undefined ? 0 : 1 + int64Size(timeMs));
}

function writeJobs(writer: WireWriter, jobs: AcquiredJobs): void {
  writer.tag(resultsTag);
  writer.uint32(jobsSize(jobs));
  for (let at = 0; at < jobs.ranges.length; at += 1) {
    const range = jobs.ranges[at]!;
    writer.tag(tags.ranges);
    writer.uint32(rangeSize(range));
    writeNumber(writer, rangeTags.firstOffset, range.firstOffset);
    writeNumber(writer, rangeTags.lastOffset, range.lastOffset);
    writeNumber(writer, rangeTags.deliveryCount, range.deliveryCount);
  }
  writeNumber(writer, tags.lockMs, jobs.lockMs);
  writeNumber(writer, tags.waitedMs, jobs.waitedMs >>> 0);
  writeNumber(writer, tags.hasSuspects, jobs.hasSuspects ? 1 : 0);
  if (jobs.timeMs !== undefined) writeNumber(writer, tags.timeMs, jobs.timeMs);
  if (jobs.deliveryLimit !== undefined) writeNumber(writer, tags.deliveryLimit, jobs.deliveryLimit);
  writeNumber(writer, tags.batches, byteLengthOf(jobs.chunks));
  for (let at = 0; at < jobs.chunks.length; at += 1) writer.attach(jobs.chunks[at]!);
}

function writeNumber(writer: WireWriter, tag: number, value: number): void {
  writer.tag(tag);
  writer.int64(value);
}
