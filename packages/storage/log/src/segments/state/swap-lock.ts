// Keeps disk reads and segment swaps of one log apart. A swap reuses the segment's file names, so
// a read that straddled it would apply old positions to new bytes.

import { Pins } from "../../io/pins.ts";

export class SwapLock {
  readonly #reads = new Pins();
  #swap: Promise<unknown> | undefined;

  /** Runs a disk read now, or after the segment replacement in progress. Reads must not nest. */
  read<Value>(read: () => Promise<Value>): Promise<Value> {
    return this.#swap === undefined ? this.#reads.hold(read) : this.#swap.then(() => this.read(read));
  }

  /** Runs a segment replacement once the disk reads in progress have ended. Only one may run at a time. */
  async swap(swap: () => Promise<void>): Promise<void> {
    const done = this.#reads.released().then(swap);
    this.#swap = done
      .catch(() => {})
      .then(() => {
        this.#swap = undefined;
      });
    await this.#swap;
    return done;
  }
}
