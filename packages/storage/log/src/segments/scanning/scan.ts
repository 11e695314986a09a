// Scans a segment's batches, verifying header, CRC and offset continuity. It uses a bounded buffer
// and yields to the event loop.

import type { Compression } from "@varve/model";
import { baseOffsetOf, batchHeaderBytes, batchSize, checkStoredBatch, lastOffsetOf } from "@varve/record";
import { type Clock, type DiskError, stepBudgetMs, turn } from "@varve/runtime";
import type { OpenFiles } from "../../descriptors/open-files.ts";
import { readUntilError } from "../../io/partial-read.ts";

/** The largest plausible batch, which is twice the largest `max.message.bytes`. A longer one is corrupt. */
export const batchBytesMax = 16_777_216;
/** The size of each disk read in a scan of a segment. */
export const scanBytes = 1_048_576;
/** The size of a scan's first read. It is smaller than the others, because most scans are short. */
const firstScanBytes = 65_536;

/** A byte position, and the base offset expected there if known. */
export interface ScanPosition {
  readonly bytes: number;
  readonly offset: number | undefined;
}

export interface ScanEnd {
  /** The byte position at which the last valid batch of the segment scan ends. */
  readonly bytes: number;
  /** The base offset that the next batch after the segment scan should have, if known. */
  readonly offset: number | undefined;
  /** Whether the scan reached its end, was stopped by the visitor, or hit an invalid batch. */
  readonly kind: "end" | "stopped" | "bad";
  /** What is wrong with the batch at which the scan ended; empty unless `kind` is `bad`. */
  readonly problem: string;
  /** The disk's error, if the scan ended at an unreadable block. */
  readonly readError?: DiskError;
}

/**
 * Called for each valid batch; `bytes` is valid only during the call. Returning `stop-before` or a
 * problem ends the scan and excludes this batch.
 */
export type BatchVisitor = (
  bytes: Uint8Array,
  at: number,
  sizeBytes: number,
  position: number,
) => "continue" | "stop-before" | { readonly problem: string };

export interface ScanPorts {
  readonly ports: { readonly clock: Clock; readonly compression: Compression };
  readonly files: OpenFiles;
}

/**
 * Reads and verifies a segment's batches in order, and visits each.
 * @param end the byte position to stop at.
 * @param onRun awaited for each buffer of valid batches, with its position.
 */
export async function scanBatches(
  { ports, files }: ScanPorts,
  path: string,
  from: ScanPosition,
  end: number,
  visit: BatchVisitor,
  onRun?: (bytes: Uint8Array, position: number) => Promise<void>,
): Promise<ScanEnd> {
  const read = (into: Uint8Array, at: number) => files.read(path, into, at);
  let position = from.bytes;
  let offset = from.offset;
  let buffer = new Uint8Array(Math.max(0, Math.min(firstScanBytes, end - position)));
  let yieldedMs = ports.clock.monotonicMs();
  while (position < end) {
    const wanted = Math.min(buffer.length, end - position);
    const { bytes: bytesRead, readError } = await readUntilError(read, buffer.subarray(0, wanted), position);
    let at = 0;
    let outcome: BatchOutcome = needsMore;
    while (at < bytesRead) {
      outcome = inspectBatch(buffer, at, bytesRead, end - position - at, offset, ports.compression);
      if (outcome.kind !== "valid") break;
      const { sizeBytes } = outcome;
      const verdict = visit(buffer, at, sizeBytes, position + at);
      if (verdict !== "continue") {
        outcome = verdict === "stop-before" ? { kind: "stopped" } : { kind: "bad", problem: verdict.problem };
        break;
      }
      offset = lastOffsetOf(buffer, at) + 1;
      at += sizeBytes;
      outcome = needsMore;
    }
    if (at > 0 && onRun !== undefined) await onRun(buffer.subarray(0, at), position);
    position += at;
    if (outcome.kind === "stopped") return { bytes: position, offset, kind: "stopped", problem: "" };
    if (outcome.kind === "bad") return { bytes: position, offset, kind: "bad", problem: outcome.problem };
    if (readError !== undefined) return { bytes: position, offset, kind: "bad", problem: readError.message, readError };
    if (bytesRead < wanted) {
      const problem = `the file ends ${end - position - (bytesRead - at)} bytes earlier than expected`;
      return { bytes: position, offset, kind: "bad", problem };
    }
    const bytesWanted = Math.max(
      outcome.kind === "more" ? outcome.bytesWanted : 0,
      Math.min(scanBytes, end - position),
    );
    if (bytesWanted > buffer.length) buffer = new Uint8Array(bytesWanted);
    if (ports.clock.monotonicMs() - yieldedMs >= stepBudgetMs) {
      await turn(ports.clock);
      yieldedMs = ports.clock.monotonicMs();
    }
  }
  return { bytes: position, offset, kind: "end", problem: "" };
}

export type BatchOutcome =
  | { readonly kind: "valid"; readonly sizeBytes: number }
  /** The batch extends past the buffer. `bytesWanted` is 0 if its size is unknown. */
  | { readonly kind: "more"; readonly bytesWanted: number }
  | { readonly kind: "stopped" }
  | { readonly kind: "bad"; readonly problem: string };

const needsMore: BatchOutcome = { kind: "more", bytesWanted: 0 };

/**
 * Checks the batch at `at`.
 * @param bytesRead bytes in the buffer.
 * @param left bytes in the segment from `at`.
 * @param offset the expected base offset, if known.
 */
export function inspectBatch(
  bytes: Uint8Array,
  at: number,
  bytesRead: number,
  left: number,
  offset: number | undefined,
  compression: Compression,
): BatchOutcome {
  if (left < batchHeaderBytes) return { kind: "bad", problem: `${left} bytes are left, less than a header` };
  if (bytesRead - at < batchHeaderBytes) return { kind: "more", bytesWanted: batchHeaderBytes };
  const sizeBytes = batchSize(bytes, at);
  if (sizeBytes > left || sizeBytes > batchBytesMax) {
    return { kind: "bad", problem: `a batch claims ${sizeBytes} bytes; ${left} are left, ${batchBytesMax} allowed` };
  }
  if (sizeBytes > bytesRead - at) return { kind: "more", bytesWanted: sizeBytes };
  const problem = batchProblem(bytes, at, offset, compression);
  return problem === undefined ? { kind: "valid", sizeBytes } : { kind: "bad", problem };
}

/**
 * Validates the batch at `at`.
 * @param offset the expected base offset, if known.
 * @returns why the batch is invalid or incomplete; undefined if it is valid.
 */
export function batchProblem(
  bytes: Uint8Array,
  at: number,
  offset: number | undefined,
  compression: Compression,
): string | undefined {
  const failure = checkStoredBatch(bytes, at, compression);
  // Callers name the position in the file; `at` is only one in their buffer.
  if (failure !== undefined) return failure.message.replace(` at byte ${at}`, "");
  const baseOffset = baseOffsetOf(bytes, at);
  if (offset === undefined || baseOffset === offset) return undefined;
  return `the batch begins at offset ${baseOffset}, not at ${offset}`;
}
