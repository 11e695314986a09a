// The port that supplies checksums and compression codecs to record batches.

/** The compression codecs, indexed by Kafka's number for each in bits 0–2 of a batch's attributes. */
export const codecs = ["none", "gzip", "snappy", "lz4", "zstd"] as const;
/** A compression codec for record batches. */
export type Codec = (typeof codecs)[number];

export interface Compression {
  /** CRC-32C (Castagnoli) of `bytes`, unsigned. Source: RFC 3720, appendix B.4. */
  crc32c(bytes: Uint8Array): number;
  /** Compresses `bytes` into a new array, in Kafka's framing of `codec`. */
  compress(codec: Exclude<Codec, "none">, bytes: Uint8Array): Uint8Array;
  /**
   * Decompresses bytes that are in Kafka's framing of `codec`.
   * @param outputBytesMax decompression stops at this size, which bounds memory for any input.
   * @throws {DecompressionError} on corrupt input, trailing bytes, or output over the limit.
   */
  decompress(codec: Exclude<Codec, "none">, bytes: Uint8Array, outputBytesMax: number): Uint8Array;
  /**
   * Decompresses one LZ4 block without a frame, or a zlib stream that may lack its end.
   * @throws {DecompressionError} on corrupt input, or output over the limit.
   */
  decompressBlock?(codec: "lz4" | "zlib", bytes: Uint8Array, outputBytesMax: number): Uint8Array;
  /**
   * Decompresses on demand, in pieces of at most a few MiB that the caller owns. Only an unframed
   * snappy block comes whole. The total never exceeds `decompressedBytesBound`. Without this
   * method, readers decompress a batch whole.
   * @throws {DecompressionError} during iteration, on corrupt input or trailing bytes.
   */
  decompressInPieces?(codec: Exclude<Codec, "none">, bytes: Uint8Array): Iterable<Uint8Array>;
  /**
   * Returns an upper bound on the decompressed size, read from the codec's framing at little cost.
   * @throws {DecompressionError} if the framing is corrupt.
   */
  decompressedBytesBound?(codec: Exclude<Codec, "none">, bytes: Uint8Array): number;
}

export class DecompressionError extends Error {
  override readonly name = "DecompressionError";
  readonly kind: "damaged" | "too-large";
  constructor(kind: "damaged" | "too-large", message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.kind = kind;
  }
}
