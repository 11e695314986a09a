// Writes the protobuf wire format in one pass. Large byte fields are not copied; they become separate parts of the
// outgoing message.

import { appended, InvariantError } from "@varve/model";
import { byteLengthOf, type OutgoingMessage } from "@varve/runtime";

/** Smallest size attached by reference. Below it, a copy is cheaper than a separate part. */
export const attachedBytesMin = 2_048;

const twoTo32 = 0x1_0000_0000;
/** The longest tag and varint. */
const numberFieldBytesMax = 11;
const bufferBytesMin = 4_096;
const spareBytesMax = 1_048_576;
const utf8 = new TextEncoder();

/** The buffer of the last finished message, which the next one is written into. */
let spare: Uint8Array | undefined;

/** Returns the size in bytes of a uint32 as a Protobuf varint. */
export function uint32Size(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : value < 0x1000_0000 ? 4 : 5;
}

/** Size of a length-delimited field without its tag. */
export function lengthSize(length: number): number {
  return uint32Size(length) + length;
}

export interface EncodedMessage {
  readonly message: OutgoingMessage;
  readonly byteLength: number;
}

/** Bytes that belong at `position` of the writer's buffer, but are sent by reference. */
interface Attachment {
  position: number;
  readonly bytes: Uint8Array;
}

/** Writes one protobuf message. It supports only one-byte tags (field number * 8 + wire type below 128). */
export class WireWriter {
  #bytes: Uint8Array;
  #position = 0;
  #attachments: Attachment[] = [];

  constructor() {
    this.#bytes = spare ?? new Uint8Array(bufferBytesMin);
    spare = undefined;
  }

  /**
   * Writes a uint32 or bool field.
   * @param value an integer in [0, 2^32).
   */
  uint32(tag: number, value: number): void {
    if (this.#position + numberFieldBytesMax > this.#bytes.length) this.#grow(numberFieldBytesMax);
    this.#bytes[this.#position++] = tag;
    if (value >>> 7 === 0) this.#bytes[this.#position++] = value;
    else this.#position = writeVarint(this.#bytes, this.#position, value >>> 0, 0);
  }

  /**
   * Writes an int32, int64 or uint64 field, which are encoded alike.
   * @param tag undefined for an item of a packed field.
   * @param value a safe integer.
   */
  int64(tag: number | undefined, value: number): void {
    if (!Number.isSafeInteger(value))
      throw new InvariantError(`${value} is not a safe integer, as an int64 field requires`);
    if (this.#position + numberFieldBytesMax > this.#bytes.length) this.#grow(numberFieldBytesMax);
    if (tag !== undefined) this.#bytes[this.#position++] = tag;
    if (value >= 0 && value < 0x80) this.#bytes[this.#position++] = value;
    // Two's complement: for a negative value the upper word is rounded down.
    else this.#position = writeVarint(this.#bytes, this.#position, value >>> 0, Math.floor(value / twoTo32) >>> 0);
  }

  /** Writes a bytes field, or an encoded nested message, by copying it. */
  bytes(tag: number, bytes: Uint8Array): void {
    this.uint32(tag, bytes.length);
    this.raw(bytes);
  }

  text(tag: number, text: string): void {
    this.bytes(tag, utf8.encode(text));
  }

  /** Writes a bytes field from its parts. It references large ones, which must not change until the message is sent. */
  attach(tag: number, parts: readonly Uint8Array[]): void {
    this.uint32(tag, byteLengthOf(parts));
    for (const bytes of parts) {
      if (bytes.length < attachedBytesMin) this.raw(bytes);
      else this.#attachments = appended(this.#attachments, { position: this.#position, bytes });
    }
  }

  /** Copies fields that are encoded already. */
  raw(bytes: Uint8Array): void {
    if (this.#position + bytes.length > this.#bytes.length) this.#grow(bytes.length);
    this.#bytes.set(bytes, this.#position);
    this.#position += bytes.length;
  }

  /**
   * Starts a nested message or a packed field, with one byte for its length.
   * @returns the position of its content, to pass to `leave`.
   */
  enter(tag: number): number {
    this.uint32(tag, 0);
    return this.#position;
  }

  /** Ends a nested message by filling in its length. If that needs several bytes, the content moves up. */
  leave(start: number): void {
    const attachments = this.#attachments;
    let length = this.#position - start;
    let first = attachments.length;
    for (; first > 0 && attachments[first - 1]!.position >= start; first -= 1)
      length += attachments[first - 1]!.bytes.length;
    this.#bytes[start - 1] = length;
    if (length < 0x80) return;
    const shift = uint32Size(length) - 1;
    if (this.#position + shift > this.#bytes.length) this.#grow(shift);
    this.#bytes.copyWithin(start + shift, start, this.#position);
    this.#position += shift;
    for (let at = first; at < attachments.length; at += 1) attachments[at]!.position += shift;
    writeVarint(this.#bytes, start - 1, length, 0);
  }

  /** Returns the message. The writer must not be used afterwards. */
  finish(): EncodedMessage {
    const copied = this.#bytes.slice(0, this.#position);
    if (this.#bytes.length <= spareBytesMax) spare = this.#bytes;
    if (this.#attachments.length === 0) return { message: copied, byteLength: copied.length };
    const parts: Uint8Array[] = [];
    let start = 0;
    for (const { position, bytes } of this.#attachments) {
      if (position > start) parts.push(copied.subarray(start, position));
      parts.push(bytes);
      start = position;
    }
    if (start < copied.length) parts.push(copied.subarray(start));
    return { message: parts, byteLength: byteLengthOf(parts) };
  }

  #grow(missingBytes: number): void {
    const grown = new Uint8Array(Math.max(2 * this.#bytes.length, this.#position + missingBytes));
    grown.set(this.#bytes.subarray(0, this.#position));
    this.#bytes = grown;
  }
}

/** Writes the 64 bits of two unsigned words as a varint. @returns the position after it. */
function writeVarint(bytes: Uint8Array, position: number, lowWord: number, highWord: number): number {
  let at = position;
  let low = lowWord;
  for (let high = highWord; high !== 0 || low > 127; high >>>= 7) {
    bytes[at++] = (low & 127) | 128;
    low = ((low >>> 7) | (high << 25)) >>> 0;
  }
  bytes[at] = low;
  return at + 1;
}
