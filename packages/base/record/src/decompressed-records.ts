// Decompresses the records of a batch: all at once if they are small, and otherwise one window of whole records at a time.

import { type Codec, type Compression, DecompressionError } from "@varve/model";
import { piecesOf, recordWindows } from "./record-windows.ts";

/** The largest decompressed size of a batch that is decompressed at once. A larger batch is read piece by piece. */
export const wholeBatchBytesMax = 1_048_576;

/**
 * Decompresses a batch's records.
 * @param section the bytes after the batch's header.
 * @returns the records, or a reader that yields them in pieces if they exceed `wholeBatchBytesMax`.
 * @throws {DecompressionError} if the bytes are corrupt.
 */
export function decompressRecords(
  compression: Compression,
  codec: Codec,
  section: Uint8Array,
): Uint8Array | WindowedRecords {
  if (codec === "none") return section;
  try {
    return compression.decompress(codec, section, wholeBatchBytesMax);
  } catch (error) {
    if (!(error instanceof DecompressionError) || error.kind === "damaged") throw error;
    return new WindowedRecords(() => piecesOf(compression, codec, section));
  }
}

export class WindowedRecords {
  /** How many bytes of the batch's records were decompressed since the last `rewind`. */
  decompressedBytes = 0;
  readonly #openPieces: () => Iterable<Uint8Array>;
  #windows: Generator<Uint8Array, void> | undefined;

  constructor(openPieces: () => Iterable<Uint8Array>) {
    this.#openPieces = openPieces;
  }

  /** Starts to decompress from the first record. Call before the first `next`. */
  rewind(): void {
    this.close();
    this.decompressedBytes = 0;
    this.#windows = recordWindows(this.#counted(this.#openPieces()));
  }

  /**
   * Decompresses the next piece of the batch, which holds only whole records.
   * @returns undefined at the end of the data, once the codec has verified it.
   * @throws {DecompressionError}
   */
  next(): Uint8Array | undefined {
    return this.#windows?.next().value ?? undefined;
  }

  /** Frees the decoder. */
  close(): void {
    this.#windows?.return();
  }

  *#counted(pieces: Iterable<Uint8Array>): Generator<Uint8Array, void> {
    for (const piece of pieces) {
      this.decompressedBytes += piece.length;
      yield piece;
    }
  }
}
