// Reads a frame, and bounds the number of elements that it decodes to.

import { ByteReader } from "@varve/model";
import { elementsPerMessageMax } from "../limits.ts";
import { ProtocolError } from "./protocol-error.ts";

/** Every method throws `ProtocolError` on malformed input. */
export class Reader extends ByteReader {
  elementsMax: number = elementsPerMessageMax;
  #elements = 0;

  /** The elements that have been charged so far. */
  get elementCount(): number {
    return this.#elements;
  }

  /** Charges array elements or tagged fields to the message's budget before they are decoded. */
  charge(count: number): void {
    if (count > this.remaining) throw this.error(`${count} elements cannot fit in ${this.remaining} bytes`);
    this.#elements += count;
    if (this.#elements > this.elementsMax) throw this.error(`the message has more than ${this.elementsMax} elements`);
  }

  error(problem: string): ProtocolError {
    return new ProtocolError(`malformed at byte ${this.position}: ${problem}`);
  }
}
