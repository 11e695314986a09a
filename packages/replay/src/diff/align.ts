// Lines up two streams of fingerprints with bounded lookahead, and hands out what does not match.

import type { Fingerprint } from "./fingerprints.ts";
import type { Unmatched } from "./report.ts";

/** One side of a topic comparison: a stream of the records' hashes and locations, with lookahead. */
export class Lookahead implements AsyncDisposable {
  readonly #chunks: AsyncGenerator<readonly Fingerprint[]>;
  #buffer: Fingerprint[] = [];
  #at = 0;
  #isDrained = false;
  /** The number of records not yet taken, whether buffered or not. */
  remaining: number;

  constructor(chunks: AsyncGenerator<readonly Fingerprint[]>, count: number) {
    this.#chunks = chunks;
    this.remaining = count;
  }

  lacks(count: number): boolean {
    return !this.#isDrained && this.#buffer.length - this.#at < count;
  }

  async fill(count: number): Promise<void> {
    this.#buffer = this.#buffer.slice(this.#at);
    this.#at = 0;
    while (this.lacks(count)) {
      const { done, value } = await this.#chunks.next();
      if (done) this.#isDrained = true;
      else for (const record of value) this.#buffer.push(record);
    }
  }

  /** Returns the hash of the record that is `distance` records after the next one, if it is buffered. */
  peek(distance: number): number | undefined {
    return this.#buffer[this.#at + distance]?.hash;
  }

  /** Takes up to `count` buffered records. */
  take(count: number): readonly Fingerprint[] {
    const taken = this.#buffer.slice(this.#at, this.#at + count);
    this.#at += taken.length;
    this.remaining -= taken.length;
    return taken;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#chunks.return(undefined);
  }
}

/**
 * Lines up two topics' records, and yields those without a match whenever either side has more than `window`, and
 * at the end.
 */
export async function* align(
  source: Lookahead,
  target: Lookahead,
  window: number,
): AsyncGenerator<[Unmatched[], Unmatched[]]> {
  const sides = [source, target];
  let unmatched: [Unmatched[], Unmatched[]] = [[], []];
  let gap = 0;
  for (;;) {
    for (const side of sides) if (side.lacks(1)) await side.fill(1);
    if (source.peek(0) === target.peek(0)) {
      if (source.peek(0) === undefined) break;
      for (const side of sides) side.take(1);
      gap += 1;
      continue;
    }
    for (const side of sides) if (side.lacks(window)) await side.fill(1.25 * window);
    const skips = nearestMatch(source, target, window) ?? blindSkip(source, target, window);
    for (const [at, side] of sides.entries())
      for (const record of side.take(skips[at]!)) unmatched[at]!.push({ record, gap });
    if (unmatched.some(({ length }) => length > window)) {
      yield unmatched;
      unmatched = [[], []];
    }
  }
  yield unmatched;
}

/** How many records to skip on each side to reach the closest pair of equal records. */
function nearestMatch(source: Lookahead, target: Lookahead, window: number): [number, number] | undefined {
  const [inSource, inTarget] = [new Map<number | undefined, number>(), new Map<number | undefined, number>()];
  for (let distance = 0; distance < window; distance += 1) {
    const [left, right] = [source.peek(distance), target.peek(distance)];
    if (left === undefined && right === undefined) break;
    if (left !== undefined && !inSource.has(left)) inSource.set(left, distance);
    if (right !== undefined && !inTarget.has(right)) inTarget.set(right, distance);
    const matches: [number, number][] = [];
    if (left === right) matches.push([distance, distance]);
    if (inTarget.has(left)) matches.push([distance, inTarget.get(left)!]);
    if (inSource.has(right)) matches.push([inSource.get(right)!, distance]);
    // Repeated records match in several ways; prefer the one that evens out the sides' lengths.
    const imbalance = ([one, other]: [number, number]) => Math.abs(source.remaining - one - (target.remaining - other));
    if (matches.length > 0) return matches.sort((one, other) => imbalance(one) - imbalance(other))[0];
  }
  return undefined;
}

/**
 * Chooses how many records to skip on each side when no match is in sight. A side that is much longer probably has
 * a run that the other lacks.
 */
function blindSkip(source: Lookahead, target: Lookahead, window: number): [number, number] {
  const surplus = source.remaining - target.remaining;
  if (surplus >= window && source.peek(0) !== undefined) return [window, 0];
  if (-surplus >= window && target.peek(0) !== undefined) return [0, window];
  return [window, window];
}
