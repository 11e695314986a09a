// Bounds a node's reads of retained messages. Users take turns, so one with many subscriptions delays no other.

import type { CatalogApi } from "@varve/api";
import { FairQueue } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { anySignal, untilAborted } from "@varve/runtime";

/**
 * The most concurrent reads of retained messages. It is below the key-value store's limit on calls per table, so
 * that a write never queues behind reads.
 */
export const readsMax = 48;

export type CatalogReads = Pick<CatalogApi, "get" | "list">;

interface Waiter extends PromiseWithResolvers<void> {
  readonly signal: AbortSignal;
  hasTurn: boolean;
}

export class ReadLimiter {
  readonly #catalog: CatalogReads;
  readonly #waiting = new FairQueue<Waiter>();
  /**
   * The iterator that yields the waiting reads in fair order. It is advanced only while one waits, so it never
   * ends.
   */
  readonly #order = this.#waiting.drain();
  #running = 0;

  constructor(catalog: CatalogReads) {
    this.#catalog = catalog;
  }

  of(holder: string): CatalogReads {
    return {
      get: (table, key, signal) => this.#run(holder, signal, () => this.#catalog.get(table, key, signal)),
      list: (table, query, signal) => this.#run(holder, signal, () => this.#catalog.list(table, query, signal)),
    };
  }

  async #run<Result>(holder: string, signal: AbortSignal, read: () => Promise<Result>): Promise<Result> {
    if (this.#running < readsMax) this.#running += 1;
    else await this.#wait(holder, signal);
    try {
      return await read();
    } catch (error) {
      // Each waiting read would otherwise wait out its own retries.
      if (error instanceof ClusterError && error.code === "COORDINATOR_NOT_AVAILABLE" && !signal.aborted)
        for (let next = this.#next(); next !== undefined; next = this.#next()) next.reject(error);
      throw error;
    } finally {
      this.#passTurn();
    }
  }

  async #wait(holder: string, signal: AbortSignal): Promise<void> {
    const waiter: Waiter = { ...Promise.withResolvers<void>(), signal, hasTurn: false };
    this.#waiting.add(holder, waiter);
    try {
      // A new signal, since Node 20 warns of more than 10 listeners.
      await untilAborted(waiter.promise, anySignal([signal]));
    } catch (error) {
      if (waiter.hasTurn) this.#passTurn();
      throw error;
    }
  }

  #passTurn(): void {
    const next = this.#next();
    if (next === undefined) {
      this.#running -= 1;
    } else {
      next.hasTurn = true;
      next.resolve();
    }
  }

  #next(): Waiter | undefined {
    while (this.#waiting.size > 0) {
      const waiter = this.#order.next().value!;
      if (!waiter.signal.aborted) return waiter;
    }
    return undefined;
  }
}
