// Limits on a batch's decompressed size, against decompression bombs. Readers stop at the limit,
// and brokers reject a batch whose record count could not fit it.

export const decompressedBytesMax = 67_108_864;
/** A batch may decompress to this size plus `decompressedRatioMax` times its compressed size. */
export const decompressedFreeBytes = 1_048_576;
export const decompressedRatioMax = 16;
/**
 * The ratio that consumers and offline tools accept. Kafka producers know no ratio limit, and the
 * broker stores their batches unopened.
 */
export const consumerRatioMax = 128;

/** @param compressedBytes excludes the batch header. */
export function decompressedBytesCap(compressedBytes: number, ratioMax: number = decompressedRatioMax): number {
  return Math.min(decompressedBytesMax, decompressedFreeBytes + ratioMax * compressedBytes);
}
