// Encodes an AcquireResponse without copying its batches.

import type { AcquiredJobs, Outcome } from "@varve/api";
import { releaseAll } from "@varve/runtime";
import { queueOperations } from "../operations/queues.ts";
import { type EncodedMessage, WireWriter } from "../wire/wire-writer.ts";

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

/** Encodes the response to an acquire request. */
export function encodeAcquireResponse(outcomes: readonly Outcome<AcquiredJobs>[]): EncodedMessage {
  const writer = new WireWriter();
  writeAcquireResponse(writer, outcomes);
  return writer.finish();
}

/** Writes the fields of the response to an acquire request, which may be part of another message. */
export function writeAcquireResponse(writer: WireWriter, outcomes: readonly Outcome<AcquiredJobs>[]): void {
  for (const outcome of outcomes) {
    if (outcome.kind === "ok") writeJobs(writer, outcome.value);
    else writer.raw(queueOperations.acquire.encodeResult([outcome]));
  }
}

/** Gives the batches of an acquire's result back to the pool. Call once the response has been written to its stream. */
export function releaseAcquired(outcomes: readonly Outcome<AcquiredJobs>[]): void {
  for (const outcome of outcomes) if (outcome.kind === "ok") releaseAll(outcome.value.chunks);
}

function writeJobs(writer: WireWriter, jobs: AcquiredJobs): void {
  const jobsStart = writer.enter(resultsTag);
  for (const { firstOffset, lastOffset, deliveryCount } of jobs.ranges) {
    const rangeStart = writer.enter(tags.ranges);
    writer.int64(rangeTags.firstOffset, firstOffset);
    writer.int64(rangeTags.lastOffset, lastOffset);
    writer.int64(rangeTags.deliveryCount, deliveryCount);
    writer.leave(rangeStart);
  }
  writer.int64(tags.lockMs, jobs.lockMs);
  writer.uint32(tags.waitedMs, jobs.waitedMs);
  writer.uint32(tags.hasSuspects, jobs.hasSuspects ? 1 : 0);
  if (jobs.timeMs !== undefined) writer.int64(tags.timeMs, jobs.timeMs);
  if (jobs.deliveryLimit !== undefined) writer.int64(tags.deliveryLimit, jobs.deliveryLimit);
  writer.attach(tags.batches, jobs.chunks);
  writer.leave(jobsStart);
}
