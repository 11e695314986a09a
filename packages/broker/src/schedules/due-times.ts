// Names, ordered by the time at which each is due. Most schedules share their times with others.

import { SortedMap } from "@varve/metadata";

export class DueTimes {
  #namesByTime = SortedMap.empty<number, Set<string>>();
  readonly #times = new Map<string, number>();
  #firstMs = Number.POSITIVE_INFINITY;

  /** The earliest time at which a schedule is due; Infinity if none is. */
  get firstMs(): number {
    return this.#firstMs;
  }

  /** Sets when the named schedule is next due, replacing any earlier entry. */
  set(name: string, timeMs: number): void {
    this.delete(name);
    this.#times.set(name, timeMs);
    const names = this.#namesByTime.get(timeMs);
    if (names === undefined) this.#namesByTime = this.#namesByTime.set(timeMs, new Set([name]));
    else names.add(name);
    this.#firstMs = Math.min(this.#firstMs, timeMs);
  }

  delete(name: string): void {
    const timeMs = this.#times.get(name);
    if (timeMs === undefined) return;
    this.#times.delete(name);
    const names = this.#namesByTime.get(timeMs)!;
    names.delete(name);
    if (names.size > 0) return;
    this.#namesByTime = this.#namesByTime.delete(timeMs);
    this.#firstMs = this.#namesByTime.keys().next().value ?? Number.POSITIVE_INFINITY;
  }

  /** Yields and removes the names of the schedules that are due at `nowMs`, earliest first. */
  *take(nowMs: number): Generator<string> {
    while (this.#firstMs <= nowMs) {
      for (const name of this.#namesByTime.get(this.#firstMs)!) {
        this.delete(name);
        yield name;
      }
    }
  }
}
