// Runs the copies of one backup, check or restore: a few at a time, within a rate, and counted.

import { type Clock, sleep } from "@varve/runtime";

export interface TransferProgress {
  readonly step: "copying" | "verifying" | "restoring";
  /** The bytes transferred so far in the current step. */
  readonly bytes: number;
  /**
   * The bytes that the step will transfer in all. Undefined if that is not known in advance, as
   * when creating a backup.
   */
  readonly totalBytes: number | undefined;
}

export interface TransferOptions {
  readonly signal: AbortSignal;
  readonly bytesPerSecond?: number | undefined;
  readonly onProgress?: ((progress: TransferProgress) => void) | undefined;
  /** Called with the reason whenever the backup or restore waits, or is about to retry. */
  readonly onWait?: ((cause: string) => void) | undefined;
}

const concurrentCopies = 4;

export class Transfer {
  bytes = 0;
  readonly #clock: Clock;
  readonly #options: TransferOptions;
  readonly #step: TransferProgress["step"];
  readonly #totalBytes: number | undefined;
  /** The monotonic time until which the transfer must wait to stay within `bytesPerSecond`. */
  #throttledUntilMs: number;

  constructor(clock: Clock, options: TransferOptions, step: TransferProgress["step"], totalBytes?: number) {
    this.#clock = clock;
    this.#options = options;
    this.#step = step;
    this.#totalBytes = totalBytes;
    this.#throttledUntilMs = clock.monotonicMs();
  }

  /**
   * How many bytes one request of a backup or restore should carry, up to `bytesMax`. A rate limit
   * makes it smaller, to avoid bursts.
   */
  stepBytes(bytesMax: number): number {
    return Math.min(bytesMax, Math.max(16_384, Math.floor((this.#options.bytesPerSecond ?? Infinity) / 16)));
  }

  /** Counts bytes, and waits until the rate allows more. */
  async add(bytes: number): Promise<void> {
    const { bytesPerSecond, onProgress, signal } = this.#options;
    this.bytes += bytes;
    onProgress?.({ step: this.#step, bytes: this.bytes, totalBytes: this.#totalBytes });
    if (bytesPerSecond === undefined) return;
    const nowMs = this.#clock.monotonicMs();
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, nowMs - 100) + (1_000 * bytes) / bytesPerSecond;
    if (this.#throttledUntilMs > nowMs) await sleep(this.#clock, this.#throttledUntilMs - nowMs, signal);
  }

  /**
   * Runs `copy` for each item, a few at a time, and starts no more after a failure.
   * @throws the first error, once the running copies have ended.
   */
  async each<Item>(items: Iterable<Item>, copy: (item: Item) => Promise<void>): Promise<void> {
    const pending = [...items].values();
    const errors: unknown[] = [];
    const work = async () => {
      for (const item of pending) {
        if (errors.length > 0) return;
        await copy(item).catch((error: unknown) => errors.push(error));
      }
    };
    await Promise.all(Array.from({ length: concurrentCopies }, work));
    if (errors.length > 0) throw errors[0];
  }
}
