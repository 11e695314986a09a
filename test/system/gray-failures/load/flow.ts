// Records when each item of a steady load starts and finishes. Items start on a timer, whether or not
// earlier ones have finished, so the longest wait is also the longest gap in the service.

/** A span of `performance.now()`. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Waits {
  readonly medianMs: number;
  readonly longestMs: number;
}

interface Item {
  readonly startMs: number;
  endMs?: number;
  error?: string;
}

/** Items are numbered from 0, and take turns on the lanes, which are partitions or queues. */
export class Flow {
  readonly name: string;
  readonly laneCount: number;
  readonly #items: Item[] = [];

  constructor(name: string, laneCount: number) {
    this.name = name;
    this.laneCount = laneCount;
  }

  /** @returns the new item's number. */
  start(): number {
    return this.#items.push({ startMs: performance.now() }) - 1;
  }

  finish(number: number): void {
    this.#items[number]!.endMs ??= performance.now();
  }

  fail(number: number, error: unknown): void {
    this.finish(number);
    this.#items[number]!.error = String(error);
  }

  get errors(): readonly string[] {
    return this.#items.flatMap(({ error }) => error ?? []);
  }

  get pendingCount(): number {
    return this.#items.filter(({ endMs }) => endMs === undefined).length;
  }

  /** The numbers of the successful items that started at or after `fromMs`. */
  succeeded(fromMs = 0): readonly number[] {
    return this.#items.flatMap(({ startMs, endMs, error }, number) =>
      startMs >= fromMs && endMs !== undefined && error === undefined ? number : [],
    );
  }

  /** How many lanes have finished no item that started at or after `fromMs`. */
  stalledLanes(fromMs: number): number {
    return this.laneCount - new Set(this.succeeded(fromMs).map((number) => number % this.laneCount)).size;
  }

  /** The waits of the items that started in the span. A pending item counts with its wait so far. */
  waitsIn({ fromMs, toMs }: Span): Waits {
    const waits = this.#items
      .filter(({ startMs }) => startMs >= fromMs && startMs < toMs)
      .map(({ startMs, endMs = performance.now() }) => endMs - startMs)
      .sort((a, b) => a - b);
    return { medianMs: waits[waits.length >> 1] ?? Number.NaN, longestMs: waits.at(-1) ?? Number.NaN };
  }
}
