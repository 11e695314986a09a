// Byte-based backpressure for one stream's writes.

import { Fifo } from "@varve/runtime";
import { unsentBytesMax } from "../limits.ts";

export class UnsentBytes {
  bytesMax: number = unsentBytesMax;
  readonly #onWritable: () => void;
  /** Lengths of unsent messages, oldest first, so that all writes can share one callback. */
  readonly #lengths = new Fifo<number>();
  #byteLength = 0;
  #isFull = false;
  #waitsSinceMs = 0;

  /**
   * Creates the counter of a stream's unsent bytes.
   * @param onWritable called when the buffer has drained after `add` returned false.
   */
  constructor(onWritable: () => void) {
    this.#onWritable = onWritable;
  }

  /** Monotonic time since which the queue has made no progress; undefined if it is empty. */
  get waitsSinceMs(): number | undefined {
    return this.#lengths.size === 0 ? undefined : this.#waitsSinceMs;
  }

  /**
   * Counts a message that was written.
   * @returns false if the writer should pause.
   */
  add(byteLength: number): boolean {
    if (this.#lengths.size === 0) this.#waitsSinceMs = performance.now();
    this.#lengths.push(byteLength);
    this.#byteLength += byteLength;
    if (this.#byteLength >= this.bytesMax) this.#isFull = true;
    return !this.#isFull;
  }

  /**
   * Counts the oldest message as sent, and calls `onWritable` once a full buffer is half empty. Pass it as the
   * callback of every write.
   */
  readonly sent = (): void => {
    this.#byteLength -= this.#lengths.shift() ?? 0;
    if (this.#lengths.size > 0) this.#waitsSinceMs = performance.now();
    if (!this.#isFull || this.#byteLength > this.bytesMax / 2) return;
    this.#isFull = false;
    this.#onWritable();
  };
}
