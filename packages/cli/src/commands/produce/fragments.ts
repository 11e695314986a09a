// Holds the start of a record whose end is in a later chunk.

import { Buffer } from "node:buffer";

export class Fragments {
  #parts: Buffer[] = [];
  #byteLength = 0;

  get byteLength(): number {
    return this.#byteLength;
  }

  add(part: Buffer): void {
    if (part.length > 0) this.#parts.push(part);
    this.#byteLength += part.length;
  }

  /**
   * Joins the collected pieces of an input record with its `last` piece, and starts a new record. A record within
   * one chunk is not copied.
   */
  finish(last: Buffer = Buffer.alloc(0)): Buffer {
    if (this.#byteLength === 0) return last;
    const whole = Buffer.concat([...this.#parts, last]);
    this.#parts = [];
    this.#byteLength = 0;
    return whole;
  }
}
