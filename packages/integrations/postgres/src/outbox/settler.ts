// Moves the rows of committed batches to the sent table while the next ones are sent. A move costs the database
// more than a small batch's read does, so batches that follow each other closely share one.

import { sleep } from "../base/signals.ts";
import type { Marker, Stored } from "./markers.ts";
import type { RelayStore } from "./relay-store.ts";

/** The shortest time between the starts of two moves, unless `waitingRowsMax` rows wait. */
export const moveIntervalMs = 50;
/** Each read of pending rows must list the ones that wait for a move. */
export const waitingRowsMax = 250;

type Batch = Marker & Stored;

export class Settler {
  readonly #store: Pick<RelayStore, "settle" | "signal">;
  readonly #failed = Promise.withResolvers<never>();
  #waiting: Batch[] = [];
  #moving: readonly Batch[] = [];
  /** The last move. Moves must not overlap, and none may follow one that has failed. */
  #moved: Promise<void> = Promise.resolve();
  #isPausing = false;

  constructor(store: Pick<RelayStore, "settle" | "signal">) {
    this.#store = store;
  }

  /** Rejects when a move fails. */
  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  /** The ids of the sent rows that may still be in the pending table. */
  get rowIds(): string[] {
    return [...this.#moving, ...this.#waiting].flatMap(({ rows }) => rows.map(([, id]) => id));
  }

  /** Takes a committed batch. If many rows wait, it resolves only once their move has begun. */
  async add(batch: Batch): Promise<void> {
    this.#waiting.push(batch);
    if (this.#waiting.reduce((count, { rows }) => count + rows.length, 0) >= waitingRowsMax) await this.#start();
    else if (!this.#isPausing) this.#moveAtIntervals().catch(this.#failed.reject);
  }

  /** Resolves when all rows are moved. No statement then runs until the next `add`. */
  async flush(): Promise<void> {
    await this.#start();
    await this.#moved;
  }

  async #moveAtIntervals(): Promise<void> {
    this.#isPausing = true;
    while (this.#waiting.length > 0) {
      await this.#start();
      await sleep(moveIntervalMs, this.#store.signal);
    }
    this.#isPausing = false;
  }

  /** Starts moving the waiting rows, once the last move has ended. */
  async #start(): Promise<void> {
    while (this.#moving.length > 0) await this.#moved;
    if (this.#waiting.length === 0) return;
    this.#moving = this.#waiting;
    this.#waiting = [];
    this.#moved = this.#store.settle(this.#moving, false).then(() => {
      this.#moving = [];
    });
    this.#moved.catch(this.#failed.reject);
  }
}
