// Builds record batches ahead of time, to keep encoding out of the measurement.

import type { Compression } from "@varve/model";
import { BatchBuilder, batchHeaderBytes } from "@varve/record";

/** A batch of keyless records with values of `valueBytes` and the timestamp `nowMs`. */
export function batchOfRecords(
  recordCount: number,
  valueBytes: number,
  nowMs: number,
  compression: Compression,
): Uint8Array {
  return build(new Array<number>(recordCount).fill(valueBytes), nowMs, compression);
}

const recordOverheadBytesMax = 24;

/**
 * A batch of exactly `sizeBytes`, with values of about `valueBytes`.
 * @throws {RangeError} if impossible.
 */
export function batchOfSize(
  sizeBytes: number,
  valueBytes: number,
  nowMs: number,
  compression: Compression,
): Uint8Array {
  const count = Math.max(1, Math.floor((sizeBytes - batchHeaderBytes) / (valueBytes + recordOverheadBytesMax)));
  const values = new Array<number>(count).fill(valueBytes);
  // Pad the last value to fit. Its length varint may grow too, so this can take several steps.
  for (let step = 0; step < 4; step++) {
    const batch = build(values, nowMs, compression);
    if (batch.length === sizeBytes) return batch;
    values[count - 1] = Math.max(0, values[count - 1]! + sizeBytes - batch.length);
  }
  throw new RangeError(`no batch of ${sizeBytes} bytes can be made of ${count} records`);
}

function build(values: readonly number[], nowMs: number, compression: Compression): Uint8Array {
  const bytesMax = values.reduce((sum, value) => sum + value + recordOverheadBytesMax, batchHeaderBytes);
  const builder = new BatchBuilder({ bytesTarget: bytesMax, bytesMax }, compression);
  for (const value of values) builder.append(nowMs, null, new Uint8Array(value).fill(0x61));
  return builder.finish();
}
