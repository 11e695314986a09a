// What is checked of a batch before anyone relies on it: all of the header and the checksum, never the records behind it.
// Batches from clients pass the further checks in produced-batch.ts.

import type { Compression, Failure } from "@varve/model";
import * as header from "./header.ts";
import * as layout from "./layout.ts";

/**
 * Checks that a whole, undamaged batch stands at `at`: size, magic, checksum, and numbers that can be relied on from here.
 *
 * @param bytes may go on behind the batch.
 * @returns undefined when it does; a batch that is cut off is a CORRUPT_MESSAGE like any other damage.
 */
export function checkStoredBatch(bytes: Uint8Array, at: number, compression: Compression): Failure | undefined {
  const frame = checkFrame(bytes, at, "CORRUPT_MESSAGE");
  if (frame !== undefined) return frame;
  if (!header.hasValidChecksum(bytes, at, compression)) return wrongChecksum(bytes, at);
  const baseOffset = header.baseOffsetOf(bytes, at);
  const lastOffset = header.lastOffsetOf(bytes, at);
  if (!(baseOffset >= 0 && lastOffset >= baseOffset && Number.isSafeInteger(lastOffset))) {
    return invalid(
      `the batch at byte ${at} has the offsets ${baseOffset} to ${lastOffset}, which do not lie in order within 0 to 2^53 - 1`,
    );
  }
  if (!hasSafeTimes(bytes, at)) return invalid(`the batch at byte ${at} has a time outside ±(2^53 - 1) ms`);
  if (!Number.isSafeInteger(header.producerIdOf(bytes, at))) return invalid(`the batch at byte ${at} has a producer id above 2^53 - 1`);
  return undefined;
}

/** Where a walk over back-to-back batches ended, and why. */
export interface WalkEnd {
  /** Behind the last whole batch. */
  readonly at: number;
  /** `end`: nothing is left. `cut`: what is left is the front of a batch. `damaged`: what is left is no batch. */
  readonly kind: "end" | "cut" | "damaged";
  /** A sentence for people. */
  readonly message: string;
}

/**
 * Goes from batch to batch by their lengths and magic, without their checksums.
 *
 * @param visit is called with position and size of every batch that lies wholly in `bytes`.
 */
export function walkBatches(bytes: Uint8Array, visit: (at: number, sizeBytes: number) => void): WalkEnd {
  let at = 0;
  for (;;) {
    const left = bytes.length - at;
    if (left === 0) return { at, kind: "end", message: `${at} bytes of whole batches` };
    if (left <= layout.magicAt) return { at, kind: "cut", message: `the batch at byte ${at} is cut within its header` };
    const sizeBytes = header.batchSize(bytes, at);
    const damage = checkLengthAndMagic(sizeBytes, header.magicOf(bytes, at), at);
    if (damage !== undefined) return { at, kind: "damaged", message: damage.message };
    if (sizeBytes > left) return { at, kind: "cut", message: `the batch at byte ${at} is cut: ${left} of ${sizeBytes} bytes are there` };
    visit(at, sizeBytes);
    at += sizeBytes;
  }
}

export function checkFrame(bytes: Uint8Array, at: number, whenCut: "CORRUPT_MESSAGE" | "INVALID_RECORD"): Failure | undefined {
  const left = bytes.length - at;
  if (left <= layout.magicAt) return { code: whenCut, message: `the batch at byte ${at} is cut: ${left} bytes are less than a header` };
  const sizeBytes = header.batchSize(bytes, at);
  const damage = checkLengthAndMagic(sizeBytes, header.magicOf(bytes, at), at);
  if (damage !== undefined) return damage;
  if (sizeBytes > left) return { code: whenCut, message: `the batch at byte ${at} is cut: ${left} of ${sizeBytes} bytes are there` };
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
    return { code: "CORRUPT_MESSAGE", message: `the batch at byte ${at} has magic ${magic}, which no version knows` };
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
  return Number.isSafeInteger(header.baseTimestampOf(bytes, at)) && Number.isSafeInteger(header.maxTimestampOf(bytes, at));
}

export function invalid(message: string): Failure {
  return { code: "INVALID_RECORD", message };
}

export function wrongChecksum(bytes: Uint8Array, at: number): Failure {
  return { code: "CORRUPT_MESSAGE", message: `the batch at byte ${at} does not match its checksum 0x${hex(header.crcOf(bytes, at))}` };
}

export function hex(value: number): string {
  return value.toString(16);
}
