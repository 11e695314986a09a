// Reads and writes the integers, strings and frames of AMQP 0-9-1.

import { ByteReader, decodeUtf8, subjectAt, writeInt32 } from "@varve/model";
import { AmqpError } from "./errors.ts";

export const frameTypes = { method: 1, header: 2, body: 3, heartbeat: 8 } as const;
/** The size of the type, channel and payload size fields that start a frame. */
export const frameStartBytes = 7;
export const frameOverheadBytes = 8;
export const frameEnd = 0xce;

const shortStringBytesMax = 255;
/** The longest text that is converted by a loop, which up to this length is faster than TextEncoder or TextDecoder. */
const loopLengthMax = 40;
const slabBytes = 16_384;
const encoder = new TextEncoder();

export function uint16At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!;
}

export function uint32At(bytes: Uint8Array, at: number): number {
  return uint16At(bytes, at) * 0x1_0000 + uint16At(bytes, at + 2);
}

/** Reads AMQP 0-9-1 field types from a frame. A read past the end throws an `AmqpError`. */
export class Reader extends ByteReader {
  error(problem: string): AmqpError {
    return new AmqpError("FRAME_ERROR", problem);
  }

  protected override truncated(): AmqpError {
    return this.error("a field is longer than its frame or table");
  }

  /** Points this reader at another frame within the same bytes. */
  moveTo(start: number, end: number): void {
    this.position = start;
    this.limit = end;
  }

  /**
   * Reads the remaining bytes.
   * @param likely is returned instead if it has the same contents.
   */
  rest(likely: Uint8Array): Uint8Array {
    const { source, position, remaining } = this;
    let same = 0;
    if (remaining === likely.length) while (same < remaining && source[position + same] === likely[same]) same += 1;
    if (same < likely.length || same < remaining) return this.view(remaining);
    this.advance(remaining);
    return likely;
  }

  /** Reads a 64-bit integer. A value above 2^53 is rounded. */
  longLong(): number {
    return this.uint32() * 0x1_0000_0000 + this.uint32();
  }

  /** Returns a reader for the contents of a table or an array. */
  nested(): Reader {
    return new Reader(this.source, this.advance(this.uint32()), this.position);
  }

  /**
   * Reads a short string. Bytes that are not UTF-8 become U+FFFD.
   * @param likely is returned if it equals the text, which saves building and hashing a new string.
   */
  shortString(likely: string = ""): string {
    return this.text(this.uint8(), likely);
  }

  /**
   * Reads `length` bytes as UTF-8 text.
   * @param likely is returned if it equals the text.
   */
  text(length: number, likely: string = ""): string {
    const bytes = this.source;
    const start = this.advance(length);
    if (length === likely.length) {
      let same = 0;
      while (same < length && bytes[start + same]! < 0x80 && bytes[start + same] === likely.charCodeAt(same)) same += 1;
      if (same === length) return likely;
    }
    let ascii = 0;
    if (length <= loopLengthMax) while (ascii < length && bytes[start + ascii]! < 0x80) ascii += 1;
    if (ascii === length) return subjectAt(bytes, start, length);
    return decodeUtf8(bytes.subarray(start, start + length));
  }
}

/** Encodes AMQP 0-9-1 frames into a large shared buffer (a slab), so that a small frame needs no allocation. */
export class Writer {
  #bytes = new Uint8Array(0);
  #start = 0;
  #at = 0;

  /** The number of bytes written since the last `take`. */
  get length(): number {
    return this.#at - this.#start;
  }

  /**
   * Returns the bytes written since the last call. They never change, and keep the whole shared buffer that they
   * are part of in memory.
   */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(this.#start, this.#at);
    this.#start = this.#at;
    return taken;
  }

  octet(value: number): void {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
  }

  short(value: number): void {
    const at = this.#reserve(2);
    this.#bytes[at] = value >>> 8;
    this.#bytes[at + 1] = value;
  }

  long(value: number): void {
    const at = this.#reserve(4);
    writeInt32(this.#bytes, at, value);
  }

  longLong(value: number): void {
    this.long(Math.floor(value / 0x1_0000_0000));
    this.long(value);
  }

  raw(bytes: Uint8Array): void {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
  }

  /** Writes a short string, truncated to the whole characters that fit into 255 bytes. */
  shortString(text: string): void {
    const at = this.#reserve(1 + shortStringBytesMax);
    const bytes = this.#bytes;
    let length = 0;
    if (text.length <= loopLengthMax)
      for (; length < text.length && text.charCodeAt(length) < 0x80; length += 1)
        bytes[at + 1 + length] = text.charCodeAt(length);
    if (length < text.length) length = encoder.encodeInto(text, bytes.subarray(at + 1, this.#at)).written;
    bytes[at] = length;
    this.#at = at + 1 + length;
  }

  longString(value: string | Uint8Array): void {
    const bytes = typeof value === "string" ? encoder.encode(value) : value;
    this.long(bytes.length);
    this.raw(bytes);
  }

  /** Leaves space for a 32-bit size. Pass the result to `endSized`. */
  startSized(): number {
    this.#reserve(4);
    return this.length;
  }

  endSized(mark: number): void {
    writeInt32(this.#bytes, this.#start + mark - 4, this.length - mark);
  }

  /** Writes the start of a frame. Pass the result to `endFrame`. */
  startFrame(type: number, channel: number): number {
    this.octet(type);
    this.short(channel);
    return this.startSized();
  }

  endFrame(mark: number): void {
    this.endSized(mark);
    this.octet(frameEnd);
  }

  /** Reserves `count` bytes, and returns where they start. Call it before reading `#bytes`, which it may replace. */
  #reserve(count: number): number {
    if (this.#at + count > this.#bytes.length) {
      const { length } = this;
      const slab = new Uint8Array(Math.max(slabBytes, 2 * length + count));
      slab.set(this.#bytes.subarray(this.#start, this.#at));
      this.#bytes = slab;
      this.#start = 0;
      this.#at = length;
    }
    this.#at += count;
    return this.#at - count;
  }
}
