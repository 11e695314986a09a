// Zero-copy reader of the protobuf wire format (protobuf.dev/programming-guides/encoding). Every
// length is checked against the remaining bytes.

import { ClusterError, decodeUtf8, type TopicId, type TopicIds } from "@varve/model";

/** Maximum nesting depth of unknown groups. */
const groupDepthMax = 32;

const varintBytesMax = 10;
const twoTo28 = 0x1000_0000;
const twoTo36 = 0x10_0000_0000;

/** Wire types. Groups are read only to be skipped. */
const wireVarint = 0;
const wireFixed64 = 1;
const wireLength = 2;
const wireGroup = 3;
const wireGroupEnd = 4;
const wireFixed32 = 5;

/**
 * Reads protobuf fields. On malformed input, every method throws `ClusterError` INVALID_REQUEST with the byte
 * position.
 */
export class WireReader {
  readonly #bytes: Uint8Array;
  #position = 0;
  #end: number;
  // The last varint: bits 0–27, 28–55, 56–63.
  #low = 0;
  #middle = 0;
  #high = 0;

  constructor(message: Uint8Array) {
    this.#bytes = message;
    this.#end = message.length;
  }

  /** Whether the current (possibly nested) message has more fields. */
  get more(): boolean {
    return this.#position < this.#end;
  }

  /** Reads the next tag: field number * 8 + wire type. */
  tag(): number {
    const byte = this.#bytes[this.#position]!;
    if (byte >= 8 && byte < 128 && this.#position < this.#end) {
      this.#position += 1;
      return byte;
    }
    this.#varint();
    const tag = this.#low + this.#middle * twoTo28;
    if (tag < 8 || tag > 0xffff_ffff || this.#high !== 0) this.#malformed("a field without a number");
    return tag;
  }

  /** Reads a varint, truncated to its low 32 bits as protobuf specifies. */
  uint32(): number {
    const byte = this.#bytes[this.#position]!;
    // Most are one byte: lengths, counts and small numbers.
    if (byte < 128 && this.#position < this.#end) {
      this.#position += 1;
      return byte;
    }
    this.#varint();
    return (this.#low | (this.#middle << 28)) >>> 0;
  }

  int32(): number {
    this.#varint();
    return this.#low | (this.#middle << 28);
  }

  /** Reads an int64. Returns NaN beyond ±(2^53 - 1), so that the caller can name the field in its error. */
  int64(): number {
    this.#varint();
    if (this.#middle === 0 && this.#high === 0) return this.#low;
    const upper = this.#high * twoTo28 + this.#middle;
    return safeOrNaN((this.#high >= 128 ? upper - twoTo36 : upper) * twoTo28 + this.#low);
  }

  /** Reads a uint64. Returns NaN beyond 2^53 - 1. */
  uint64(): number {
    this.#varint();
    return safeOrNaN((this.#high * twoTo28 + this.#middle) * twoTo28 + this.#low);
  }

  /** Reads a bytes field, as a view into the message. */
  bytes(): Uint8Array {
    const end = this.#lengthEnd();
    const view = this.#bytes.subarray(this.#position, end);
    this.#position = end;
    return view;
  }

  /** Reads a topic id without allocating a view. Returns undefined unless it has 16 bytes. */
  topicId(topicIds: TopicIds): TopicId | undefined {
    const end = this.#lengthEnd();
    const begin = this.#position;
    this.#position = end;
    return topicIds.text(this.#bytes, begin, end);
  }

  /** Reads a string field. Ill-formed UTF-8 becomes U+FFFD. */
  text(): string {
    return decodeUtf8(this.bytes());
  }

  /**
   * Enters a nested message.
   * @returns the outer message's end, to pass to `leave`.
   */
  enter(): number {
    const outer = this.#end;
    this.#end = this.#lengthEnd();
    return outer;
  }

  /** Returns to the outer message. Call it once `more` is false. */
  leave(outer: number): void {
    this.#end = outer;
  }

  /** Skips an unknown field. */
  skip(tag: number): void {
    let depth = 0;
    let next = tag;
    for (;;) {
      switch (next & 7) {
        case wireVarint:
          this.#varint();
          break;
        case wireFixed64:
          this.#skipBytes(8);
          break;
        case wireLength:
          this.#position = this.#lengthEnd();
          break;
        case wireGroup:
          depth += 1;
          if (depth > groupDepthMax) this.#malformed(`groups nested more than ${groupDepthMax} deep`);
          break;
        case wireGroupEnd:
          if (depth === 0) this.#malformed("an unmatched end-group tag");
          depth -= 1;
          break;
        case wireFixed32:
          this.#skipBytes(4);
          break;
        default:
          this.#malformed(`wire type ${next & 7}`);
      }
      if (depth === 0) return;
      next = this.tag();
    }
  }

  #skipBytes(length: number): void {
    if (length > this.#end - this.#position)
      this.#malformed(`${length} bytes where ${this.#end - this.#position} are left`);
    this.#position += length;
  }

  #lengthEnd(): number {
    const length = this.uint32();
    if (length > this.#end - this.#position)
      this.#malformed(`a length of ${length} where ${this.#end - this.#position} bytes are left`);
    return this.#position + length;
  }

  #varint(): void {
    const bytes = this.#bytes;
    const begin = this.#position;
    const end = this.#end;
    this.#middle = 0;
    this.#high = 0;
    let low = 0;
    for (let index = 0; index < varintBytesMax; index += 1) {
      const at = begin + index;
      if (at >= end) this.#malformed("a truncated varint");
      const byte = bytes[at]!;
      const bits = byte & 127;
      if (index < 4) low |= bits << (7 * index);
      else if (index < 8) this.#middle |= bits << (7 * (index - 4));
      else if (index === 8) this.#high = bits;
      else this.#high |= (bits & 1) << 7;
      if (byte < 128) {
        this.#low = low;
        this.#position = at + 1;
        return;
      }
    }
    this.#malformed(`a varint longer than ${varintBytesMax} bytes`);
  }

  #malformed(detail: string): never {
    throw new ClusterError(
      "INVALID_REQUEST",
      `not a protobuf message: ${detail}, at byte ${this.#position} of ${this.#bytes.length}`,
    );
  }
}

function safeOrNaN(value: number): number {
  return Number.isSafeInteger(value) ? value : Number.NaN;
}
