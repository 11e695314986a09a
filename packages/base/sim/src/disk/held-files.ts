// Windows' sharing rules: an open file cannot be renamed, replaced or removed, nor can a directory above it.
// Other programs, such as a virus scanner, briefly hold the files that the process has closed.

import { DiskError } from "@varve/runtime";
import type { Random } from "../random.ts";
import type { Scheduler } from "../scheduler.ts";
import { Directory, type Entry } from "./directory.ts";

/**
 * The name of the trace counter for operations that failed because a file stayed open on simulated Windows. No
 * injected fault excuses one.
 */
export const heldTooLongCounter = "disk.held-too-long";

/**
 * The limits on retrying an operation while its file is held open. They equal those of the real disk's
 * `retryWhileHeld`.
 */
const retries = { totalMsMax: 30_000, backoffMsMin: 10, backoffMsMax: 500 };

class SharingViolation extends DiskError {}

export class HeldFiles {
  /** The probability that another program, such as a virus scanner, opens a file when the process closes it. */
  scanChance = 0.05;
  /**
   * The longest time for which another program, such as a virus scanner, keeps a file open. Most times are far
   * shorter.
   */
  scanMsMax = 2_000;
  readonly #random: Random;
  readonly #scheduler: Scheduler;
  readonly #handleCounts = new Map<Entry, number>();
  readonly #heldUntilMs = new WeakMap<Entry, number>();

  constructor(random: Random, scheduler: Scheduler) {
    this.#random = random;
    this.#scheduler = scheduler;
  }

  /** Records that the process has opened a file, or the directory of a key-value store. */
  opened(entry: Entry): void {
    this.#handleCounts.set(entry, (this.#handleCounts.get(entry) ?? 0) + 1);
  }

  closed(entry: Entry): void {
    const count = this.#handleCounts.get(entry) ?? 0;
    if (count > 1) this.#handleCounts.set(entry, count - 1);
    else this.#handleCounts.delete(entry);
    if (this.#random.chance(this.scanChance)) this.hold(entry, this.scanMsMax ** this.#random.fraction());
  }

  processDied(): void {
    this.#handleCounts.clear();
  }

  /** Lets another program hold a file. The process cannot open it meanwhile, but its open handles still work. */
  hold(entry: Entry, durationMs: number): void {
    this.#heldUntilMs.set(entry, this.#scheduler.nowMs + durationMs);
  }

  /**
   * Checks that no other program has the file open.
   * @throws {DiskError} if one has; `retry` repeats the operation until it closes the file.
   */
  requireOpenable(path: string, entry: Entry): void {
    if ((this.#heldUntilMs.get(entry) ?? 0) <= this.#scheduler.nowMs) return;
    this.#scheduler.trace.count("disk.fault.held");
    throw new SharingViolation("io", path, "another program holds the file");
  }

  /**
   * Checks that no program has the file or directory, or a file below it, open.
   * @throws {DiskError} if one has; `retry` repeats the operation until it closes the file.
   */
  requireClosed(path: string, entry: Entry): void {
    if (this.#handleCounts.has(entry)) throw new SharingViolation("io", path, "this process holds the file open");
    this.requireOpenable(path, entry);
    if (entry instanceof Directory)
      for (const name of entry.names()) this.requireClosed(`${path}/${name}`, entry.get(name)!);
  }

  /**
   * Repeats an operation while another program has its file open, as the real disk does on Windows. Time in a
   * stalled disk does not count.
   */
  async retry<Value>(operation: () => Promise<Value>): Promise<Value> {
    let waitedMs = 0;
    for (let backoffMs = retries.backoffMsMin; ; backoffMs = Math.min(2 * backoffMs, retries.backoffMsMax)) {
      try {
        return await operation();
      } catch (error) {
        if (!(error instanceof SharingViolation)) throw error;
        if (waitedMs >= retries.totalMsMax) {
          this.#scheduler.trace.count(heldTooLongCounter);
          throw error;
        }
      }
      await new Promise<void>((resolve) => this.#scheduler.after(backoffMs, resolve));
      waitedMs += backoffMs;
    }
  }
}
