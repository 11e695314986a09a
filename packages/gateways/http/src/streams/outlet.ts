// Counts what each stream has written but its socket has not taken, and bounds the total.

import type { Allowance } from "@varve/runtime";
import { streamUnsentBytesMax } from "./limits.ts";

export interface OutletTransport {
  /**
   * Writes text to the client's connection.
   * @param done is called when the text has left the process, or cannot.
   */
  write(text: string, done: () => void): void;
  /** Called when the connection can take more data again. */
  drained(): void;
  /** Closes the connection at once. */
  destroy(): void;
}

/** Limits the unsent data of all streaming connections (outlets) of one listener. */
export class Outlets {
  /** The unsent bytes of all streaming connections, and their limit. */
  readonly unsent: Allowance;
  /** The connections with unsent data, in the order of their last progress. */
  readonly backlogged: Set<Outlet> = new Set();
  readonly #onEvicted: () => void;

  constructor(unsent: Allowance, onEvicted: () => void) {
    this.unsent = unsent;
    this.#onEvicted = onEvicted;
  }

  /**
   * Closes the longest-stalled connections while too much is unsent. An evicted client misses nothing, since it
   * resumes from its cursor.
   */
  enforce(): void {
    while (this.unsent.held > this.unsent.max) {
      this.backlogged.values().next().value!.destroy();
      this.#onEvicted();
    }
  }
}

export class Outlet {
  /** The size of this connection's unsent text. It counts characters, which is how a string takes memory. */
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

  /** Closes the connection and frees its unsent data. Also call it when the connection has closed. Idempotent. */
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
