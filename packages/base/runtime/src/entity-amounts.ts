// Tracks how much each entity, such as a topic or a group, uses of a limit, so that a metrics scrape finds the
// fullest one without visiting them all.

import { SortedList } from "@varve/model";
import { type LimitUse, type PerEntityLimitName, stateLimits } from "./state-limits.ts";
import type { Holder } from "./state-memory.ts";

export class EntityAmounts {
  /**
   * For each entity, such as a topic or a group, how much it uses of a limit that applies to each one separately.
   * Entities whose amount is 0 are left out.
   */
  readonly #amounts = new Map<string, number>();
  /** For each amount of use, the number of entities (such as topics or groups) that use exactly that much. */
  readonly #counts = new Map<number, number>();
  /** The distinct amounts that entities use, largest first. */
  readonly #distinct = new SortedList<number>((one, other) => one > other);

  get size(): number {
    return this.#amounts.size;
  }

  /** Sets how much an entity, such as a topic or a group, uses of its limit. An amount of 0 forgets the entity. */
  set(entity: string, amount: number): void {
    const before = this.#amounts.get(entity) ?? 0;
    if (amount === before) return;
    if (before !== 0) this.#count(before, -1);
    if (amount === 0) return void this.#amounts.delete(entity);
    this.#amounts.set(entity, amount);
    this.#count(amount, 1);
  }

  add(entity: string, amount: number): void {
    this.set(entity, (this.#amounts.get(entity) ?? 0) + amount);
  }

  /**
   * Reports the limit's use by the entity that is closest to it. Only the result's `holders` names that entity,
   * since a caller may lack the right to see the name.
   */
  limitUse(limit: PerEntityLimitName, max: number, holderOf: (entity: string, amount: number) => Holder): LimitUse {
    const holders = () => this.#holders(holderOf);
    return { place: `the fullest ${stateLimits[limit].per}`, used: this.#distinct.first ?? 0, max, holders };
  }

  *#holders(holderOf: (entity: string, amount: number) => Holder): Iterable<Holder> {
    for (const [entity, amount] of this.#amounts) yield holderOf(entity, amount);
  }

  #count(amount: number, change: 1 | -1): void {
    const before = this.#counts.get(amount) ?? 0;
    if (before === 0) this.#distinct.add(amount);
    if (before + change > 0) return void this.#counts.set(amount, before + change);
    this.#counts.delete(amount);
    this.#distinct.delete(amount);
  }
}
