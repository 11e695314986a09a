// Runs the copies of one backup, check or restore: a few at a time, within a rate, and counted.

import { type Clock, forEachConcurrently, sleep } from "@varve/runtime";
import { chunkBytes } from "./chunk.ts";

export interface TransferProgress {
  readonly step: "copying" | "verifying" | "restoring";
  /** The bytes transferred so far in the current step, including those of an interrupted restore. */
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

/**
 * The most memory that the transfer of one partition holds: the backup object that it writes, and the one that it
 * reads.
 */
const copyBytesMax = 2 * chunkBytes;
/**
 * The memory limit for all partitions being transferred at once: enough for four large ones. Small partitions
 * mostly wait for fsyncs and round trips, so more of them run at once.
 */
const runningBytesMax = 4 * copyBytesMax;
const copiesMax = 32;
/**
 * The most bytes of records in one backup or restore request. With its other fields, the message still fits a 4
 * MiB buffer and one flow control window.
 */
const requestBytesMax = 4_100_000;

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

  /** How many bytes one request should carry. A rate limit makes it smaller, to avoid bursts. */
  get requestBytes(): number {
    return Math.min(requestBytesMax, Math.max(16_384, Math.floor((this.#options.bytesPerSecond ?? Infinity) / 16)));
  }

  /** Counts transferred bytes, and waits until the rate limit allows more. */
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
   * @param sizeOf the bytes that an item's copy transfers, if they are known.
   * @throws the first error, once the running copies have ended.
   */
  each<Item>(
    items: Iterable<Item>,
    copy: (item: Item) => Promise<void>,
    sizeOf?: (item: Item) => number,
  ): Promise<void> {
    // Each copy transfers before it waits for the rate limit, so many copies would be a burst.
    const isSized = sizeOf !== undefined && this.#options.bytesPerSecond === undefined;
    // A copy holds its bytes twice at most, as when a restore leaves out transactions.
    const bytesOf = (item: Item) => (isSized ? Math.min(2 * sizeOf(item), copyBytesMax) : copyBytesMax);
    return forEachConcurrently(items, copy, { tasksMax: copiesMax, memory: { bytesMax: runningBytesMax, bytesOf } });
  }
}
