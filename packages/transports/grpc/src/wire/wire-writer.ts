// Writes the protobuf wire format into one buffer, presized with the `…Size` functions. Large byte
// fields are not copied; they become separate parts of the outgoing message.

import { InvariantError } from "@varve/model";
import type { OutgoingMessage } from "@varve/runtime";

/** Smallest size attached by reference. Below it, a copy is cheaper than a separate part. */
export const attachedBytesMin = 2_048;

const twoTo32 = 0x1_0000_0000;
const utf8 = new TextEncoder();

/** Returns the size in bytes of a uint32 as a Protobuf varint. */
export function uint32Size(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : value < 0x1000_0000 ? 4 : 5;
}

/** Returns the size in bytes of an int32 as a Protobuf varint: ten for a negative number. */
export function int32Size(value: number): number {
  return value < 0 ? 10 : uint32Size(value);
}

/** Returns the size in bytes of an int64 as a Protobuf varint. */
export function int64Size(value: number): number {
  if (value < 0) return 10;
  let size = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) size += 1;
  return size;
}

/** Size of a length-delimited field without its tag. */
export function lengthSize(length: number): number {
  return uint32Size(length) + length;
}

export function utf8Bytes(text: string): Uint8Array {
  return utf8.encode(text);
}

/** Returns how many bytes `WireWriter.attach` copies of an input of this length. It copies none of a large one. */
export function copiedSize(length: number): number {
  return length < attachedBytesMin ? length : 0;
}

export interface EncodedMessage {
  readonly message: OutgoingMessage;
  readonly byteLength: number;
}

/** Writes a protobuf message of known size. It supports only one-byte tags (field number * 8 + wire type below 128). */
export class WireWriter {
  readonly #bytes: Uint8Array;
  readonly #parts: Uint8Array[] = [];
  /** Start of the part being written. */
  #partStart = 0;
  #position = 0;

  /**
   * Allocates the message's buffer.
   * @param length the message size, excluding bytes attached by reference.
   */
  constructor(length: number) {
    this.#bytes = new Uint8Array(length);
  }

  tag(tag: number): void {
    this.#bytes[this.#position] = tag;
    this.#position += 1;
  }

  /**
   * Writes a varint.
   * @param value an integer in [0, 2^32).
   */
  uint32(value: number): void {
    let rest = value;
    while (rest > 127) {
      this.#bytes[this.#position] = (rest & 127) | 128;
      this.#position += 1;
      rest >>>= 7;
    }
    this.#bytes[this.#position] = rest;
    this.#position += 1;
  }

  /**
   * Writes an int32.
   * @param value an integer in [-2^31, 2^31).
   */
  int32(value: number): void {
    if (value < 0) this.int64(value);
    else this.uint32(value);
  }

  /**
   * Writes an int64.
   * @param value a safe integer.
   */
  int64(value: number): void {
    if (!Number.isSafeInteger(value))
      throw new InvariantError(`${value} is not a safe integer, as an int64 field requires`);
    let low = (value % twoTo32) >>> 0;
    // Two's complement: for a negative value the upper word is rounded down, and `low` above is already its lower word.
    let high = Math.floor(value / twoTo32) >>> 0;
    while (high !== 0 || low > 127) {
      this.#bytes[this.#position] = (low & 127) | 128;
      this.#position += 1;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    this.#bytes[this.#position] = low;
    this.#position += 1;
  }

  /** Copies bytes without a length prefix. */
  raw(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#position);
    this.#position += bytes.length;
  }

  /** Writes a length prefix and the bytes. */
  bytes(bytes: Uint8Array): void {
    this.uint32(bytes.length);
    this.raw(bytes);
  }

  /** Like `raw`, but references large inputs, which must not change until the message is sent. */
  attach(bytes: Uint8Array): void {
    if (bytes.length < attachedBytesMin) {
      this.raw(bytes);
      return;
    }
    this.#endPart();
    this.#parts.push(bytes);
  }

  /** Returns the message. The buffer must be exactly full. */
  finish(): OutgoingMessage {
    if (this.#position !== this.#bytes.length)
      throw new InvariantError(`a message of ${this.#bytes.length} bytes was written with ${this.#position}`);
    if (this.#parts.length === 0) return this.#bytes;
    this.#endPart();
    return this.#parts;
  }

  #endPart(): void {
    if (this.#position > this.#partStart) this.#parts.push(this.#bytes.subarray(this.#partStart, this.#position));
    this.#partStart = this.#position;
  }
}
