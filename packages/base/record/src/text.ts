// UTF-8 encoding into a reusable buffer, and decoding. Both have a fast path for short ASCII
// strings.

import { decodeUtf8 } from "@varve/model";

const encoder = new TextEncoder();

/** The longest strings for which a loop is faster than TextEncoder and TextDecoder. */
const encodeLoopLengthMax = 40;
const decodeLoopLengthMax = 16;
export const utf8BytesPerUnitMax = 3;
const retainedBytesMax = 65_536;

/** Holds encoded text until its size and final position are known. */
export class ScratchBuffer {
  bytes: Uint8Array = new Uint8Array(0);
  /** The write position. */
  at = 0;
  #view: Uint8Array | undefined;
  #viewAt = 0;

  /** Empties the buffer, and frees it if a long string made it grow. */
  clear(): void {
    this.at = 0;
    if (this.bytes.length > retainedBytesMax) this.#replace(new Uint8Array(0));
  }

  /** Returns a view from `start` to the write position. The previous view is reused if it has the same bounds. */
  viewFrom(start: number): Uint8Array {
    if (this.#viewAt !== start || this.#view?.length !== this.at - start)
      this.#view = this.bytes.subarray(start, this.at);
    this.#viewAt = start;
    return this.#view;
  }

  #replace(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.#view = undefined;
  }

  /** Ensures capacity for `more` bytes after `at`. */
  reserve(more: number): void {
    if (this.at + more <= this.bytes.length) return;
    const grown = new Uint8Array(Math.max(4096, 2 * this.bytes.length, this.at + more));
    grown.set(this.bytes.subarray(0, this.at));
    this.#replace(grown);
  }

  /**
   * Appends `text` as UTF-8; a lone surrogate becomes U+FFFD.
   * @returns how many bytes it took.
   */
  putText(text: string): number {
    const { length } = text;
    this.reserve(length * utf8BytesPerUnitMax);
    const { bytes, at } = this;
    if (length <= encodeLoopLengthMax) {
      let index = 0;
      for (; index < length; index++) {
        const unit = text.charCodeAt(index);
        if (unit > 0x7f) break;
        bytes[at + index] = unit;
      }
      if (index === length) {
        this.at = at + length;
        return length;
      }
    }
    const { written } = encoder.encodeInto(text, at === 0 ? bytes : bytes.subarray(at));
    this.at = at + written;
    return written;
  }
}

/** Decodes `bytes[from, to)`. Invalid UTF-8 becomes U+FFFD. */
function readUtf8(bytes: Uint8Array, from: number, to: number): string {
  if (to - from <= decodeLoopLengthMax) {
    let text = "";
    let at = from;
    for (; at < to; at++) {
      const byte = bytes[at]!;
      if (byte > 0x7f) break;
      text += String.fromCharCode(byte);
    }
    if (at === to) return text;
  }
  return decodeUtf8(bytes.subarray(from, to));
}

const cachedNameBytesMax = 64;
const cachedNames = new Array<string>(256).fill("");

/**
 * Decodes UTF-8 text that most records repeat, such as a header's name, through a cache. Comparing it costs less
 * than decoding it.
 */
export function readName(bytes: Uint8Array, from: number, to: number): string {
  const length = to - from;
  if (length === 0 || length > cachedNameBytesMax) return readUtf8(bytes, from, to);
  const slot = (31 * length + 7 * bytes[to - 1]! + bytes[from + (length >> 1)]!) & 0xff;
  const cached = cachedNames[slot]!;
  if (cached.length === length) {
    let at = 0;
    while (at < length && cached.charCodeAt(at) === bytes[from + at]) at++;
    if (at === length) return cached;
  }
  const name = readUtf8(bytes, from, to);
  // With one character per byte, each is ASCII or U+FFFD, which equals no byte.
  if (name.length === length) cachedNames[slot] = name;
  return name;
}
