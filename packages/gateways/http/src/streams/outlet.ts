// Counts what each stream has written but its socket has not taken, and bounds the total.

import type { Allowance } from "@varve/runtime";
import { streamUnsentBytesMax } from "./limits.ts";

export interface OutletTransport {
  /** @param done is called when the text has left the process, or cannot. */
  write(text: string, done: () => void): void;
  /** The outlet is writable again. */
  drained(): void;
  /** Closes the connection at once. */
  destroy(): void;
}

/** The outlets of one listener. */
export class Outlets {
  /** In bytes. */
  readonly unsent: Allowance;
  /** Those with unsent data, in the order of their last progress. */
  readonly backlogged: Set<Outlet> = new Set();
  readonly #onEvicted: () => void;

  constructor(unsent: Allowance, onEvicted: () => void) {
    this.unsent = unsent;
    this.#onEvicted = onEvicted;
  }

  /** An evicted client misses nothing, since it resumes from its cursor. */
  enforce(): void {
    while (this.unsent.held > this.unsent.max) {
      this.backlogged.values().next().value!.destroy();
      this.#onEvicted();
    }
  }
}

export class Outlet {
  /** In characters, which is how a string takes memory. */
  unsentBytes = 0;
  readonly #outlets: Outlets;
  readonly #transport: OutletTransport;
  #isDestroyed = false;

  constructor(outlets: Outlets, transport: OutletTransport) {
    this.#outlets = outlets;
    this.#transport = transport;
  }

  get isWritable(): boolean {
    return !this.#isDestroyed && this.unsentBytes < streamUnsentBytesMax;
  }

  write(text: string): void {
    if (this.#isDestroyed) return;
    const { length } = text;
    this.unsentBytes += length;
    this.#outlets.unsent.held += length;
    this.#outlets.backlogged.add(this);
    this.#transport.write(text, () => this.#written(length));
    this.#outlets.enforce();
  }

  /** Also call it when the connection has closed. Idempotent. */
  destroy(): void {
    if (this.#isDestroyed) return;
    this.#isDestroyed = true;
    this.#outlets.unsent.held -= this.unsentBytes;
    this.#outlets.backlogged.delete(this);
    this.#transport.destroy();
  }

  #written(length: number): void {
    if (this.#isDestroyed) return;
    const wasWritable = this.isWritable;
    this.unsentBytes -= length;
    this.#outlets.unsent.held -= length;
    this.#outlets.backlogged.delete(this);
    if (this.unsentBytes > 0) this.#outlets.backlogged.add(this);
    if (!wasWritable && this.isWritable) this.#transport.drained();
  }
}
