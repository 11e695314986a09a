// A binary min-heap of keys by due time.

export class DueHeap {
  readonly #times: number[] = [];
  readonly #keys: string[] = [];

  get size(): number {
    return this.#keys.length;
  }

  /** The earliest due time in the heap, or infinity if the heap is empty. */
  get firstMs(): number {
    return this.#times[0] ?? Number.POSITIVE_INFINITY;
  }

  get firstKey(): string {
    return this.#keys[0]!;
  }

  push(timeMs: number, key: string): void {
    let at = this.size;
    for (let parent = (at - 1) >> 1; at > 0 && this.#times[parent]! > timeMs; parent = (at - 1) >> 1) {
      this.#put(at, this.#times[parent]!, this.#keys[parent]!);
      at = parent;
    }
    this.#put(at, timeMs, key);
  }

  removeFirst(): void {
    const times = this.#times;
    const timeMs = times.pop()!;
    const key = this.#keys.pop()!;
    if (times.length === 0) return;
    let at = 0;
    for (let child = 1; child < times.length; child = 2 * at + 1) {
      if (child + 1 < times.length && times[child + 1]! < times[child]!) child += 1;
      if (times[child]! >= timeMs) break;
      this.#put(at, times[child]!, this.#keys[child]!);
      at = child;
    }
    this.#put(at, timeMs, key);
  }

  #put(at: number, timeMs: number, key: string): void {
    this.#times[at] = timeMs;
    this.#keys[at] = key;
  }
}
