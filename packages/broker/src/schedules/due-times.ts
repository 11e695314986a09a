// Names, ordered by the time at which each is due. Most schedules share their times with others.

import { SortedMap } from "@varve/metadata";

export class DueTimes {
  #namesByTime = SortedMap.empty<number, Set<string>>();
  readonly #times = new Map<string, number>();
  #firstMs = Number.POSITIVE_INFINITY;

  /** Infinite if no name is due at any time. */
  get firstMs(): number {
    return this.#firstMs;
  }

  /** Replaces the name's time. */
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

  /** Removes each name that is due at `nowMs` as it yields it, earliest first. */
  *take(nowMs: number): Generator<string> {
    while (this.#firstMs <= nowMs) {
      for (const name of this.#namesByTime.get(this.#firstMs)!) {
        this.delete(name);
        yield name;
      }
    }
  }
}
