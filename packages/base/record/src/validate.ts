// Validates a batch's header and checksum without parsing its records. produced-batch.ts has
// further checks for batches from clients.

import type { Compression, Failure } from "@varve/model";
import * as header from "./header.ts";
import * as layout from "./layout.ts";

/**
 * Checks the size, magic, checksum and numeric ranges of the batch at `at`.
 * @param bytes may extend past the batch.
 * @returns undefined if it is valid. A truncated batch is a CORRUPT_MESSAGE.
 */
export function checkStoredBatch(bytes: Uint8Array, at: number, compression: Compression): Failure | undefined {
  const frame = checkFrame(bytes, at, "CORRUPT_MESSAGE");
  if (frame !== undefined) return frame;
  if (!header.hasValidChecksum(bytes, at, compression)) return wrongChecksum(bytes, at);
  const baseOffset = header.baseOffsetOf(bytes, at);
  const lastOffset = header.lastOffsetOf(bytes, at);
  if (!(baseOffset >= 0 && lastOffset >= baseOffset && Number.isSafeInteger(lastOffset))) {
    return invalid(
      `the batch at byte ${at} has offsets ${baseOffset} to ${lastOffset}, which are out of order or outside 0 to 2^53 - 1`,
    );
  }
  if (!hasSafeTimes(bytes, at)) return invalid(`the batch at byte ${at} has a timestamp outside ±(2^53 - 1) ms`);
  if (!Number.isSafeInteger(header.producerIdOf(bytes, at)))
    return invalid(`the batch at byte ${at} has a producer id above 2^53 - 1`);
  return undefined;
}

/** Where `walkBatches` stopped iterating over concatenated record batches, and why. */
export interface WalkEnd {
  /** The position after the last complete batch. */
  readonly at: number;
  /** What remains: nothing (`end`), a truncated batch (`cut`) or corrupt data (`damaged`). */
  readonly kind: "end" | "cut" | "damaged";
  readonly message: string;
}

/**
 * Iterates over concatenated batches, checking length and magic but not checksums.
 * @param visit called for each complete batch.
 */
export function walkBatches(bytes: Uint8Array, visit: (at: number, sizeBytes: number) => void): WalkEnd {
  let at = 0;
  for (;;) {
    const left = bytes.length - at;
    if (left === 0) return { at, kind: "end", message: `${at} bytes of whole batches` };
    if (left <= layout.magicAt)
      return { at, kind: "cut", message: `the batch at byte ${at} is truncated within its header` };
    const sizeBytes = header.batchSize(bytes, at);
    const failure = checkLengthAndMagic(sizeBytes, header.magicOf(bytes, at), at);
    if (failure !== undefined) return { at, kind: "damaged", message: failure.message };
    if (sizeBytes > left)
      return {
        at,
        kind: "cut",
        message: `the batch at byte ${at} is truncated: ${left} of ${sizeBytes} bytes are present`,
      };
    visit(at, sizeBytes);
    at += sizeBytes;
  }
}

export function checkFrame(
  bytes: Uint8Array,
  at: number,
  truncatedCode: "CORRUPT_MESSAGE" | "INVALID_RECORD",
): Failure | undefined {
  const left = bytes.length - at;
  if (left <= layout.magicAt)
    return {
      code: truncatedCode,
      message: `the batch at byte ${at} is truncated: ${left} bytes are less than a header`,
    };
  const sizeBytes = header.batchSize(bytes, at);
  const failure = checkLengthAndMagic(sizeBytes, header.magicOf(bytes, at), at);
  if (failure !== undefined) return failure;
  if (sizeBytes > left)
    return {
      code: truncatedCode,
      message: `the batch at byte ${at} is truncated: ${left} of ${sizeBytes} bytes are present`,
    };
  return undefined;
}

function checkLengthAndMagic(sizeBytes: number, magic: number, at: number): Failure | undefined {
  if (magic === 0 || magic === 1) {
    return {
      code: "UNSUPPORTED_FOR_MESSAGE_FORMAT",
      message: `the batch at byte ${at} has magic ${magic}; only ${layout.magicValue} is stored`,
    };
  }
  if (magic !== layout.magicValue) {
    return {
      code: "CORRUPT_MESSAGE",
      message: `the batch at byte ${at} has magic ${magic}, which is not a known format`,
    };
  }
  if (sizeBytes < layout.batchHeaderBytes) {
    return {
      code: "CORRUPT_MESSAGE",
      message: `the batch at byte ${at} claims ${sizeBytes} bytes, its header alone has ${layout.batchHeaderBytes}`,
    };
  }
  return undefined;
}

export function hasSafeTimes(bytes: Uint8Array, at: number): boolean {
  return (
    Number.isSafeInteger(header.baseTimestampOf(bytes, at)) && Number.isSafeInteger(header.maxTimestampOf(bytes, at))
  );
}

export function invalid(message: string): Failure {
  return { code: "INVALID_RECORD", message };
}

export function wrongChecksum(bytes: Uint8Array, at: number): Failure {
  return {
    code: "CORRUPT_MESSAGE",
    message: `the batch at byte ${at} does not match its checksum 0x${hex(header.crcOf(bytes, at))}`,
  };
}

export function hex(value: number): string {
  return value.toString(16);
}
