// Runs the background work of all queue registries: one task per key, repeated until it succeeds.

import { invariant } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";

export interface CleanerOptions {
  readonly clock: Clock;
  /** Stops the cleaner: no task starts after this signal has aborted. */
  readonly signal: AbortSignal;
  /** The most tasks that run at once; by default unlimited. A failed task does not count during its backoff. */
  readonly inFlightMax?: number;
  /**
   * Handles a task's failure. It must rethrow an error that indicates a bug.
   * @param failures how often the task has failed, including this time.
   * @returns the backoff in milliseconds.
   */
  failed(error: unknown, failures: number, key: string): number;
}

interface CleanupTask {
  readonly run: () => Promise<unknown>;
  failures: number;
  timer?: Timer;
}

/**
 * Runs one background task per key, and retries it until it succeeds. A task is delayed, due or running. Two
 * tasks of one key never run at once, so a replaced task cannot undo its successor's work.
 */
export class Cleaner {
  readonly #options: CleanerOptions;
  readonly #tasks = new Map<string, CleanupTask>();
  /** The keys whose tasks are ready to start. Invariant: each still has its task, so cancelled work never starts. */
  readonly #due = new Set<string>();
  readonly #running = new Set<string>();

  constructor(options: CleanerOptions) {
    this.#options = options;
    options.signal.addEventListener("abort", () => {
      for (const key of this.#tasks.keys()) this.cancel(key);
    });
  }

  /**
   * Schedules a task, in place of the key's previous task. It never starts within this call, or while that
   * task still runs.
   */
  schedule(key: string, run: () => Promise<unknown>, delayMs = 0): void {
    this.#set(key, { run, failures: 0 }, delayMs);
  }

  /** Cancels the key's task. An attempt that is already running continues, but is not retried. */
  cancel(key: string): void {
    this.#tasks.get(key)?.timer?.cancel();
    this.#tasks.delete(key);
    this.#due.delete(key);
  }

  #set(key: string, task: CleanupTask, delayMs: number): void {
    this.cancel(key);
    if (this.#options.signal.aborted) return;
    this.#tasks.set(key, task);
    const enqueue = () => {
      if (this.#tasks.get(key) === task) this.#due.add(key);
      this.#startDue();
    };
    if (delayMs > 0) task.timer = this.#options.clock.setTimer(delayMs, enqueue);
    else void Promise.resolve().then(enqueue);
  }

  #startDue(): void {
    for (const key of this.#due) {
      if (this.#running.size === this.#options.inFlightMax) return;
      invariant(this.#tasks.has(key), "a cancelled task is not due");
      if (!this.#running.has(key)) void this.#attempt(key, this.#tasks.get(key)!);
    }
  }

  async #attempt(key: string, task: CleanupTask): Promise<void> {
    this.#due.delete(key);
    this.#running.add(key);
    try {
      await task.run();
      if (this.#tasks.get(key) === task) this.#tasks.delete(key);
    } catch (error) {
      if (this.#options.signal.aborted) return;
      const backoffMs = this.#options.failed(error, ++task.failures, key);
      if (this.#tasks.get(key) === task) this.#set(key, task, backoffMs);
    }
    this.#running.delete(key);
    this.#startDue();
  }
}
