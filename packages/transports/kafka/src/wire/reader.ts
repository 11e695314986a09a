// Reads a frame, and bounds the number of elements that it decodes to.

import { ByteReader } from "@varve/model";
import { elementsPerMessageMax } from "../limits.ts";
import { ProtocolError } from "./protocol-error.ts";

/** Reads Kafka's wire types. Every method throws `ProtocolError` on malformed input. */
export class Reader extends ByteReader {
  elementsMax: number = elementsPerMessageMax;
  #elements = 0;

  /** The number of array elements and tagged fields that have counted against the message's limit so far. */
  get elementCount(): number {
    return this.#elements;
  }

  /** Charges array elements or tagged fields to the message's budget before they are decoded. */
  charge(count: number): void {
    if (count > this.remaining) throw this.error(`${count} elements cannot fit in ${this.remaining} bytes`);
    this.#elements += count;
    if (this.#elements > this.elementsMax) throw this.error(`the message has more than ${this.elementsMax} elements`);
  }

  /** A reader of the remaining bytes, with its own position and its own budget of elements. */
  fork(elementsMax: number): Reader {
    const reader = new Reader(this.source, this.position, this.limit);
    reader.elementsMax = Math.min(elementsMax, this.elementsMax - this.#elements);
    return reader;
  }

  /** Moves past the next bytes if they are `text` in ASCII. @returns whether they are. */
  skipAscii(text: string): boolean {
    if (text.length > this.remaining) return false;
    for (let at = 0; at < text.length; at += 1) {
      const byte = this.source[this.position + at]!;
      if (byte > 0x7f || byte !== text.charCodeAt(at)) return false;
    }
    this.position += text.length;
    return true;
  }

  error(problem: string): ProtocolError {
    return new ProtocolError(`malformed at byte ${this.position}: ${problem}`);
  }
}
