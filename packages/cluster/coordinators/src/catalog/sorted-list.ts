// A mutable sorted set, stored as short sorted runs. The metadata's `SortedMap` copies its list of
// runs at each change, which would dominate the load of a large table.

const runLengthMax = 256;

export class SortedList<T> {
  readonly #isBefore: (a: T, b: T) => boolean;
  /** Runs are not empty, and items ascend within and across them. */
  readonly #runs: T[][] = [];

  constructor(isBefore: (a: T, b: T) => boolean) {
    this.#isBefore = isBefore;
  }

  get first(): T | undefined {
    return this.#runs[0]?.[0];
  }

  /** @param item is not in the list. */
  add(item: T): void {
    const [index, at] = this.#find(item);
    const run = this.#runs[index];
    if (run === undefined) return void this.#runs.push([item]);
    run.splice(at, 0, item);
    if (run.length > runLengthMax) this.#runs.splice(index + 1, 0, run.splice(runLengthMax / 2));
  }

  /** @param item is in the list. */
  delete(item: T): void {
    const [index, at] = this.#find(item);
    const run = this.#runs[index]!;
    run.splice(at, 1);
    if (run.length === 0) this.#runs.splice(index, 1);
  }

  /** The items that are not before `start`, in order. The list must not change meanwhile. */
  *from(start: T | undefined = this.first): Generator<T> {
    if (start === undefined) return;
    for (let [index, at] = this.#find(start); index < this.#runs.length; index += 1, at = 0) {
      const run = this.#runs[index]!;
      for (; at < run.length; at += 1) yield run[at]!;
    }
  }

  /** The run and the position in it where `item` is or belongs. */
  #find(item: T): [number, number] {
    const runs = this.#runs;
    const index = firstWhereNot(runs.length - 1, (at) => this.#isBefore(runs[at]!.at(-1)!, item));
    const run = runs[index] ?? [];
    return [index, firstWhereNot(run.length, (at) => this.#isBefore(run[at]!, item))];
  }
}

/** Binary search among the positions below `end`; `end` if `holds` is true for all. */
function firstWhereNot(end: number, holds: (at: number) => boolean): number {
  let low = 0;
  for (let high = end; low < high; ) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
