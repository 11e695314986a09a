// Reads and writes the varints and little-endian numbers of Avro, Protobuf and the message indexes.

import { ByteReader } from "@varve/model";
import { narrowed } from "./scalars.ts";
import { ValueError } from "./value.ts";

/** The longest varint that is read as a number: seven bytes hold 49 bits, which a number keeps exactly. */
const shortVarintBytes = 7;
const varintBytesMax = 10;

const scratch = new DataView(new ArrayBuffer(8));
const scratchBytes = new Uint8Array(scratch.buffer);

/**
 * Reads the primitives of Avro and Protobuf payloads. Every method throws a `ValueError` rather than read past the
 * end.
 */
export class ValueReader extends ByteReader {
  error(problem: string): ValueError {
    return new ValueError(problem);
  }

  protected override truncated(): ValueError {
    return this.error("the bytes end inside a value");
  }

  /** Reads a view of the next `length` bytes. The length may be a bigint, as a varint gives it. */
  take(length: number | bigint): Uint8Array {
    return this.view(Number(length));
  }

  /** Reads 4 or 8 bytes into a shared DataView, which is valid until the next read or write. */
  fixed(length: 4 | 8): DataView {
    const start = this.advance(length);
    for (let index = 0; index < length; index += 1) scratchBytes[index] = this.source[start + index]!;
    return scratch;
  }

  /** Reads an unsigned varint of up to 64 bits. */
  varint(): number | bigint {
    let low = 0;
    for (let count = 0, scale = 1; count < shortVarintBytes; count += 1, scale *= 128) {
      const byte = this.uint8();
      low += (byte & 127) * scale;
      if (byte < 128) return low;
    }
    let whole = BigInt(low);
    for (let count = shortVarintBytes; count < varintBytesMax; count += 1) {
      const byte = this.uint8();
      whole |= BigInt(byte & 127) << BigInt(7 * count);
      if (byte < 128) return narrowed(BigInt.asUintN(64, whole));
    }
    throw new ValueError(`a number is longer than ${varintBytesMax} bytes`);
  }

  zigzag(): number | bigint {
    const coded = this.varint();
    if (typeof coded === "bigint") return narrowed((coded >> 1n) ^ -(coded & 1n));
    return coded % 2 === 0 ? coded / 2 : -(coded + 1) / 2;
  }
}

export class ByteWriter {
  /** The number of bytes written. Lowering it undoes the last writes. */
  length = 0;
  #bytes = new Uint8Array(64);

  byte(byte: number): void {
    this.#reserve(1);
    this.#bytes[this.length++] = byte;
  }

  bytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  fixed(length: 4 | 8, fill: (view: DataView) => void): void {
    fill(scratch);
    this.bytes(scratchBytes.subarray(0, length));
  }

  /** Writes a varint. A negative number is written as its two's complement in 64 bits. */
  varint(value: number | bigint): void {
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest > 127n; rest >>= 7n) this.byte(Number(rest & 127n) | 128);
    this.byte(Number(rest));
  }

  zigzag(value: number | bigint): void {
    const signed = BigInt(value);
    this.varint((signed << 1n) ^ (signed >> 63n));
  }

  isZeroFrom(start: number): boolean {
    return this.#bytes.subarray(start, this.length).every((byte) => byte === 0);
  }

  finish(): Uint8Array {
    return this.#bytes.slice(0, this.length);
  }

  #reserve(count: number): void {
    if (this.length + count <= this.#bytes.length) return;
    const grown = new Uint8Array(2 * (this.length + count));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}
