// Tells whether a sink's other partitions still hold records that a failing one may depend on, as a line on its order.

import type { TopicPartition, Varve } from "@varve/client";
import { Scope, sleep } from "../base/signals.ts";
import { nameOf, type Positions } from "./positions.ts";

/** Partitions that have not advanced for this long are not waited for, since they may be stuck too. */
const quietMs = 5_000;
const lookupMs = 2_000;

/** The records that a sink's other partitions held when one of its records failed. */
export class Backlog {
  /** The end offset of each other partition, by `nameOf`. */
  readonly #ends: ReadonlyMap<string, number>;
  #left = Number.POSITIVE_INFINITY;
  #advancedAtMs = 0;

  private constructor(ends: ReadonlyMap<string, number>) {
    this.#ends = ends;
  }

  /** Looks up the ends of the partitions of `topics` other than `own`. A topic that does not respond is left out. */
  static async beside(own: TopicPartition, varve: Varve, topics: Iterable<string>): Promise<Backlog> {
    const ends = new Map<string, number>();
    using scope = new Scope();
    const { signal } = scope;
    sleep(lookupMs, signal).then(
      () => scope.abort(),
      () => {},
    );
    const lookups = [...topics].map((topic) => varve.admin.listOffsets(topic, "latest", { signal }).catch(() => []));
    for (const end of (await Promise.all(lookups)).flat()) ends.set(nameOf(end), end.offset ?? 0);
    ends.delete(nameOf(own));
    return new Backlog(ends);
  }

  /** Whether some of the records are still to be applied, by any member, and that is making progress. */
  async isShrinking(positions: Positions, signal: AbortSignal): Promise<boolean> {
    const stored = await positions.read(signal);
    let left = 0;
    for (const [name, end] of this.#ends) left += Math.max(0, end - (stored.get(name)?.next ?? 0));
    if (left < this.#left) [this.#left, this.#advancedAtMs] = [left, performance.now()];
    return left > 0 && performance.now() - this.#advancedAtMs < quietMs;
  }
}
