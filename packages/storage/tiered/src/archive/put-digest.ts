// Remembers enough of an object, while it is being written, to verify it afterwards.

import type { Compression } from "@varve/model";
import { crc32c, joinedCrc32c } from "@varve/record";

export interface CheckedRange {
  readonly position: number;
  readonly bytes: number;
  /** The CRC-32C of the range's bytes. */
  readonly checksum: number;
}

/**
 * The size at which one checksummed range of an uploaded object ends and the next begins. To verify the upload,
 * each range is read back with one request.
 */
const rangeBytesMin = 2_097_152;
const tailBytesMax = 256;

export class PutDigest {
  /** The checksummed ranges that together cover the object. */
  readonly ranges: CheckedRange[] = [];
  /** The checksummed range of the object's last bytes. Empty for an empty object. */
  tail: readonly CheckedRange[] = [];
  readonly #compression: Compression;
  #length = 0;

  constructor(compression: Compression) {
    this.#compression = compression;
  }

  /**
   * Adds the next chunk of the object.
   * @param chunkChecksum the chunk's CRC-32C, if the caller has it.
   */
  add(chunk: Uint8Array, chunkChecksum: number = crc32c(chunk, 0, chunk.length, this.#compression)): void {
    const { length } = chunk;
    if (length === 0) return;
    const isOpen = (this.ranges.at(-1)?.bytes ?? rangeBytesMin) < rangeBytesMin;
    const range = isOpen ? this.ranges.pop()! : { position: this.#length, bytes: 0, checksum: 0 };
    const checksum = joinedCrc32c(range.checksum, chunkChecksum, length);
    this.ranges.push({ position: range.position, bytes: range.bytes + length, checksum });
    this.#length += length;
    const bytes = Math.min(length, tailBytesMax);
    const tailChecksum = crc32c(chunk, length - bytes, length, this.#compression);
    this.tail = [{ position: this.#length - bytes, bytes, checksum: tailChecksum }];
  }
}
