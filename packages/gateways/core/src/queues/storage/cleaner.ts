// Runs the background work of all queue registries: one chore per key, repeated until it succeeds.

import type { Clock, Timer } from "@varve/runtime";

export interface CleanerOptions {
  readonly clock: Clock;
  /** No chore starts after it has aborted. */
  readonly signal: AbortSignal;
  /** A chore that fails gives up its turn, so that it holds up no other. */
  readonly inFlightMax?: number;
  /** It must rethrow a bug. @param failures counts this one. @returns the backoff. */
  failed(error: unknown, failures: number, key: string): number;
}

interface Chore {
  readonly run: () => Promise<unknown>;
  failures: number;
  timer?: Timer;
}

export class Cleaner {
  readonly #options: CleanerOptions;
  readonly #chores = new Map<string, Chore>();
  readonly #due = new Set<string>();
  readonly #running = new Set<string>();

  constructor(options: CleanerOptions) {
    this.#options = options;
    options.signal.addEventListener("abort", () => {
      for (const key of this.#chores.keys()) this.cancel(key);
    });
  }

  /** Replaces the key's chore. It never starts within this call, or before the previous one has ended. */
  schedule(key: string, run: () => Promise<unknown>, delayMs = 0): void {
    this.#set(key, { run, failures: 0 }, delayMs);
  }

  /** An attempt that has started goes on, and is the last. */
  cancel(key: string): void {
    this.#chores.get(key)?.timer?.cancel();
    this.#chores.delete(key);
    this.#due.delete(key);
  }

  #set(key: string, chore: Chore, delayMs: number): void {
    this.cancel(key);
    if (this.#options.signal.aborted) return;
    this.#chores.set(key, chore);
    const enqueue = () => {
      if (this.#chores.get(key) === chore) this.#due.add(key);
      this.#startDue();
    };
    if (delayMs > 0) chore.timer = this.#options.clock.setTimer(delayMs, enqueue);
    else void Promise.resolve().then(enqueue);
  }

  #startDue(): void {
    for (const key of this.#due) {
      if (this.#running.size === this.#options.inFlightMax) return;
      if (!this.#running.has(key)) void this.#attempt(key, this.#chores.get(key)!);
    }
  }

  async #attempt(key: string, chore: Chore): Promise<void> {
    this.#due.delete(key);
    this.#running.add(key);
    try {
      await chore.run();
      if (this.#chores.get(key) === chore) this.#chores.delete(key);
    } catch (error) {
      if (this.#options.signal.aborted) return;
      const backoffMs = this.#options.failed(error, ++chore.failures, key);
      if (this.#chores.get(key) === chore) this.#set(key, chore, backoffMs);
    }
    this.#running.delete(key);
    this.#startDue();
  }
}
