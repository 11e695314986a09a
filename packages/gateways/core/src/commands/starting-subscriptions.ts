// Subscriptions that are looking up their position in the log. A matching message that reaches this node after
// their command waits for them, since clients of a single broker rely on that order without a confirmation.

import type { Subject } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { SubjectFilter } from "../subjects/subject-filter.ts";
import { SubjectTrie } from "../subjects/subject-trie.ts";

export interface WaitLimits {
  /**
   * The longest that a publish waits for a starting subscription. A filter may span an unavailable topic, which
   * must not stop publishers to the others.
   */
  readonly waitMsMax: number;
  /** The fraction of their time that publishers may spend waiting, if subscriptions start repeatedly. */
  readonly waitShare: number;
  /** How much waiting is allowed in one burst, before `waitShare` applies. */
  readonly burstMs: number;
}

/**
 * The limits on how long publishes wait, for protocols whose clients often subscribe without awaiting a
 * confirmation.
 */
const defaultLimits: WaitLimits = { waitMsMax: 5_000, waitShare: 0.5, burstMs: 5_000 };

/**
 * The subscriptions with one filter that were requested and are not active yet. Grouping them keeps the cost of
 * checking a published message independent of their number.
 */
interface Starting {
  count: number;
  started: Promise<unknown>;
}

export class StartingSubscriptions {
  readonly #clock: Clock;
  readonly #limits: WaitLimits;
  readonly #trie: SubjectTrie<Starting>;
  readonly #byFilter = new Map<unknown, Starting>();
  /**
   * The monotonic time at which a publish last stopped waiting for a starting subscription. It makes overlapping
   * waits count once.
   */
  #waitedUntilMs = Number.NEGATIVE_INFINITY;
  /**
   * The monotonic time from which the publishers' total wait for starting subscriptions is again within the
   * allowed fraction of time (`waitShare`).
   */
  #repaidAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, separator: string, limits: WaitLimits = defaultLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#trie = new SubjectTrie(separator);
  }

  get isEmpty(): boolean {
    return this.#trie.isEmpty;
  }

  /**
   * Registers subscriptions that are starting.
   * @returns a function to call once they have started or failed.
   */
  add(filters: readonly SubjectFilter[]): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    const removals = filters.map((filter) => this.#add(filter, promise));
    const end = () => {
      timer.cancel();
      for (const remove of removals.splice(0)) remove();
      resolve();
    };
    const timer = this.#clock.setTimer(this.#limits.waitMsMax, end);
    return end;
  }

  /**
   * Resolves once the starting subscriptions that match a subject have started. Undefined if there is nothing to
   * wait for.
   */
  whenStarted(topic: Subject): Promise<unknown> | undefined {
    if (this.#trie.isEmpty) return undefined;
    const nowMs = this.#clock.monotonicMs();
    if ((this.#repaidAtMs - nowMs) * this.#limits.waitShare > this.#limits.burstMs) return undefined;
    const matches = this.#trie.match(topic);
    if (matches.length === 0) return undefined;
    return Promise.all(matches.map(({ started }) => started)).then(() => this.#charge(nowMs));
  }

  /**
   * Registers one starting filter.
   * @returns a function that removes it.
   */
  #add(filter: SubjectFilter, started: Promise<void>): () => void {
    const key = filter.test ?? JSON.stringify([filter.levels, filter.rest, filter.partial]);
    const starting = this.#byFilter.get(key) ?? { count: 0, started };
    if (starting.count === 0) {
      this.#byFilter.set(key, starting);
      this.#trie.add(filter, starting);
    } else {
      starting.started = starting.started.then(() => started);
    }
    starting.count += 1;
    return () => {
      starting.count -= 1;
      if (starting.count > 0) return;
      this.#byFilter.delete(key);
      this.#trie.remove(filter, starting);
    };
  }

  #charge(sinceMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const fromMs = Math.max(sinceMs, this.#waitedUntilMs);
    this.#repaidAtMs = Math.max(this.#repaidAtMs, fromMs) + (nowMs - fromMs) / this.#limits.waitShare;
    this.#waitedUntilMs = nowMs;
  }
}
