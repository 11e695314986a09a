// Overwrites the journal's files with zeros, so that a record that compaction or retention has deleted
// does not stay in a file that a quiet broker never reuses. Rules: docs/formats/journal.md, "Erasing files".

import { type Clock, type Logger, sleep, syncWriteBytesMax, type Timer } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import { unlessUnreadable } from "../io/partial-read.ts";
import type { JournalTuning } from "../journal-tuning.ts";
import { alignCommit } from "./frame.ts";
import type { Ring } from "./ring.ts";
import type { RingFile } from "./ring-files.ts";

export interface EraserOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly ring: Ring;
  readonly tuning: JournalTuning;
  /** Whether commits are waiting for a free journal file. */
  readonly isStarved: () => boolean;
  /**
   * Called when journal files that are in use must be freed so that they can be overwritten with zeros. Call
   * `Eraser.resume` once one is free.
   */
  readonly onRetired: () => void;
  /** Called when commits may use a journal file again, after its erasure. */
  readonly onReturned: () => void;
  /** Reports a fatal disk error. */
  readonly onFailure: (error: unknown) => void;
}

/** The backoff after a transient disk error, such as a full copy-on-write file system. */
const retryMs = 60_000;

export class Eraser {
  readonly #options: EraserOptions;
  /** The timer that starts the next round of erasing journal files. Unset while the journal is clean. */
  #timer: Timer | undefined;
  /** What the eraser is doing. "waiting" means that the files left to erase are in use or growing. */
  #state: "idle" | "erasing" | "waiting" | "stopped" = "idle";
  /** The current or most recent erasure of a journal file. */
  #running: Promise<void> = Promise.resolve();

  constructor(options: EraserOptions) {
    this.#options = options;
  }

  /**
   * Schedules overwriting the journal files of earlier processes with zeros. Call once a durable checkpoint has
   * made their contents obsolete. This first erasure is early, because their age is unknown, and a broker that
   * restarts often would never see the end of a whole interval.
   */
  start(): void {
    const { ring, tuning } = this.#options;
    if (ring.isInherited) this.#sweepAfter(tuning.firstEraseDelayMs);
  }

  /** Schedules an erasure of the journal's files, unless one is scheduled. Call after each commit. */
  noteCommit(): void {
    if (this.#timer === undefined) this.#sweepAfter(this.#options.tuning.eraseIntervalMs);
  }

  /** Continues erasing. Call when a journal file has become free, before a waiting commit can take it. */
  resume(): void {
    if (this.#state === "waiting") this.#eraseNext();
  }

  /** Stops erasing, and resolves when in-flight I/O has finished. */
  stop(): Promise<void> {
    this.#state = "stopped";
    this.#timer?.cancel();
    return this.#running;
  }

  #sweepAfter(delayMs: number): void {
    if (this.#state === "stopped") return;
    this.#timer?.cancel();
    this.#timer = this.#options.clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      this.#options.ring.expireWritten();
      if (this.#state !== "erasing") this.#eraseNext();
    });
  }

  /**
   * Starts zeroing the next journal file that is due for erasure. Free files come first, so that commits have a
   * clean one when the active file's turn comes.
   */
  #eraseNext(): void {
    const { ring, onRetired, onFailure } = this.#options;
    const file = ring.takeExpired();
    if (file !== undefined) {
      this.#state = "erasing";
      this.#running = this.#erase(file).catch(onFailure);
    } else {
      this.#state = ring.hasExpired ? "waiting" : "idle";
      if (ring.retireExpired()) onRetired();
    }
  }

  async #erase(file: RingFile): Promise<void> {
    const { ring, logger, onReturned } = this.#options;
    let isErased = false;
    try {
      isErased = await this.#overwrite(file);
    } catch (error) {
      if (!isTransient(error)) throw error;
      logger.warn("could not erase a journal file; will retry", { file: file.name, error });
    }
    ring.giveBack(file, isErased);
    if (this.#state === "stopped") return;
    this.#state = "idle";
    onReturned();
    if (isErased) this.#eraseNext();
    else this.#sweepAfter(retryMs);
  }

  /**
   * Durably zeroes the parts of a file that are not zero yet. Recovery ignores the file's frames, so
   * a crash may leave any mix of them and zeros.
   * @returns false if it was stopped first.
   */
  async #overwrite({ file, sizeBytes }: RingFile): Promise<boolean> {
    const { clock, isStarved } = this.#options;
    const buffer = new Uint8Array(Math.min(sizeBytes, syncWriteBytesMax));
    for (let at = 0; at < sizeBytes; at += buffer.length) {
      if (this.#state === "stopped") return false;
      const startedMs = clock.monotonicMs();
      const chunk = buffer.subarray(0, Math.min(buffer.length, sizeBytes - at));
      const read = await unlessUnreadable(file.read(chunk, at));
      const writtenBytes = read === chunk.length ? alignCommit(nonZeroBytes(chunk)) : chunk.length;
      if (writtenBytes > 0) await file.write(chunk.subarray(0, writtenBytes).fill(0), at);
      // Zeros that a killed process has written may exist only in the page cache.
      if (writtenBytes > 0 || at === 0) await file.sync();
      // Leave the disk to commits at least half of the time, unless they are waiting for this file.
      if (!isStarved()) await sleep(clock, clock.monotonicMs() - startedMs);
    }
    return true;
  }
}

/** The length of `chunk` without its trailing zeros, rounded up to 4 bytes. */
function nonZeroBytes(chunk: Uint8Array): number {
  const words = new Int32Array(chunk.buffer, chunk.byteOffset, chunk.length / 4);
  let count = words.length;
  while (count > 0 && words[count - 1] === 0) count--;
  return 4 * count;
}
