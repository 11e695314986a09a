// Tracks when a flush completes. Each batch or waiting record belongs to a generation. A flush
// starts a new generation and waits for all earlier ones to drain.

import { renewedMap } from "@varve/model";

interface Flush {
  readonly generation: number;
  readonly done: () => void;
}

export class FlushTracker {
  #generation = 0;
  /**
   * By generation (the period between two `flush` calls), how many of its batches and waiting records have neither
   * been acknowledged nor failed. Entries are removed at zero.
   */
  #counts = new Map<number, number>();
  #flushes: Flush[] = [];

  /**
   * A counter that each flush increments. New batches and records are tagged with it, so that a flush waits only
   * for those that were sent before it.
   */
  get generation(): number {
    return this.#generation;
  }

  enter(generation: number): void {
    this.#counts.set(generation, (this.#counts.get(generation) ?? 0) + 1);
  }

  leave(generation: number): void {
    const left = this.#counts.get(generation)! - 1;
    if (left > 0) {
      this.#counts.set(generation, left);
      return;
    }
    this.#counts.delete(generation);
    this.#counts = renewedMap(this.#counts);
    this.#flushes = this.#flushes.filter((flush) => {
      if (!this.#isDrained(flush.generation)) return true;
      flush.done();
      return false;
    });
  }

  /**
   * Moves a batch to an earlier generation (the period between two `flush` calls), when a record from that period
   * is added to it. Flushes that wait for the record then wait for the batch.
   * @returns the batch's new generation.
   */
  join(generation: number, earlier: number): number {
    if (earlier >= generation) return generation;
    this.enter(earlier);
    this.leave(generation);
    return earlier;
  }

  /**
   * Calls `done` when all records sent so far have been acknowledged or have failed; synchronously if none is
   * pending.
   */
  flush(done: () => void): void {
    const generation = this.#generation;
    this.#generation += 1;
    if (this.#isDrained(generation)) done();
    else this.#flushes.push({ generation, done });
  }

  #isDrained(generation: number): boolean {
    for (const open of this.#counts.keys()) if (open <= generation) return false;
    return true;
  }
}
