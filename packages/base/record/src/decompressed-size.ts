// Limits on decompressed sizes. Produce bounds a batch; readers bound only the record they hold, so
// they can read larger batches that earlier releases stored.

import { type Compression, codecs, DecompressionError } from "@varve/model";
import { attributesOf, batchSize } from "./header.ts";
import { codecMask, recordsAt } from "./layout.ts";

/** The limit on the decompressed size of a produced batch's records, and of any one record that is read. */
export const decompressedBytesMax = 67_108_864;

/**
 * Returns an upper bound on the size of the batch's records, found without decompressing them.
 * @returns 0 if the codec is unknown, and infinity if the framing is corrupt or `compression` cannot tell.
 */
export function recordsBytesBound(bytes: Uint8Array, at: number, compression: Compression): number {
  const codec = codecs[attributesOf(bytes, at) & codecMask];
  const end = at + batchSize(bytes, at);
  if (codec === undefined) return 0;
  if (codec === "none") return end - at - recordsAt;
  try {
    return compression.decompressedBytesBound?.(codec, bytes.subarray(at + recordsAt, end)) ?? Number.POSITIVE_INFINITY;
  } catch (error) {
    if (error instanceof DecompressionError) return Number.POSITIVE_INFINITY;
    throw error;
  }
}
