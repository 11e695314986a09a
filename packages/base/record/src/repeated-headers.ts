// Decodes the headers of consecutive records. Records of one producer mostly repeat their headers, and
// comparing a header costs less than decoding it.

import type { RecordHeader, RecordReader } from "./record-reader.ts";
import { readName } from "./text.ts";
import { readVarint } from "./varint.ts";

export class RepeatedHeaders {
  readonly #cursor = { bytes: new Uint8Array(0) as Uint8Array, at: 0, end: 0 };
  #previous: readonly RecordHeader[] = [];

  /**
   * Decodes the current record's headers, like `reader.headers()`. A header that equals the previous record's at
   * its index is the same object, and if all do, so is the array.
   * @param value the reader's current value, which the headers follow.
   */
  read(reader: RecordReader, value: Uint8Array | null): readonly RecordHeader[] {
    if (value === null) return reader.headers();
    const cursor = this.#cursor;
    const bytes = reader.window;
    // A record must not pin another window.
    const previous = bytes === cursor.bytes ? this.#previous : [];
    cursor.bytes = bytes;
    cursor.end = reader.recordEnd;
    cursor.at = value.byteOffset - bytes.byteOffset + value.length;
    const count = readVarint(cursor);
    let changed = count === previous.length ? undefined : new Array<RecordHeader>(count);
    for (let index = 0; index < count; index++) {
      const keyLength = readVarint(cursor);
      const key = readName(bytes, cursor.at, cursor.at + keyLength);
      cursor.at += keyLength;
      const length = readVarint(cursor);
      const start = cursor.at;
      cursor.at += Math.max(0, length);
      let header = previous[index];
      if (header?.key !== key || !isAt(bytes, start, length, header.value)) {
        header = { key, value: length < 0 ? null : bytes.subarray(start, cursor.at) };
        changed ??= previous.slice();
      }
      if (changed !== undefined) changed[index] = header;
    }
    this.#previous = changed ?? previous;
    return this.#previous;
  }
}

/** The longest header value that is compared with the previous record's. For a longer one, a new view costs less. */
const comparedBytesMax = 512;

/** Whether the `length` bytes at `start` equal `value`. A length of -1 stands for null. */
function isAt(bytes: Uint8Array, start: number, length: number, value: Uint8Array | null): boolean {
  if (value === null) return length < 0;
  if (value.length !== length || length > comparedBytesMax) return false;
  for (let at = 0; at < length; at++) if (bytes[start + at] !== value[at]) return false;
  return true;
}
