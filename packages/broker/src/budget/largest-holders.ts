// Finds the entities that hold the most of a budget or a limit, for health.

import type { AclResource } from "@varve/model";
import { type Clock, forEachInSlices, type Holder, TopList } from "@varve/runtime";
import { type LocalFinding, sourceMsMax } from "../health-sources.ts";

const namedHoldersMax = 3;
/**
 * How many of the largest users of a memory budget or limit are kept and merged by name. An entity may hold memory
 * in several places, as a queue does at its leaders and its coordinator.
 */
const mergedHoldersMax = 64;

/**
 * Finds the entities that use the most of a memory budget or a limit, for one health check. All its searches share
 * a deadline, since a late health source contributes nothing.
 */
export class HolderSearch {
  readonly #clock: Clock;
  readonly #endMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + sourceMsMax / 3;
  }

  /**
   * Returns a health finding that names the entities (such as topics or queues) that use the most of a memory
   * budget or limit. The finding is separate from the warning about the limit, since a caller who may not describe
   * these entities must still see that the limit is near.
   */
  async findings(
    subject: { readonly text: string; readonly remedy: string; readonly resources?: readonly AclResource[] },
    holders: Iterable<Holder>,
    amountText: (amount: number) => string,
  ): Promise<LocalFinding[]> {
    const top = new TopList<Holder>(mergedHoldersMax, largerFirst);
    let count = 0;
    const visit = (holder: Holder) => {
      count += 1;
      if (holder.amount > 0) top.add(holder);
    };
    const isLate = () => this.#clock.monotonicMs() > this.#endMs;
    await forEachInSlices(this.#clock, holders, visit, isLate);
    const parts = top.sorted();
    const merged = Array.from(Map.groupBy(parts, ({ name }) => name).values(), (same) => ({
      ...same[0]!,
      amount: same.reduce((sum, { amount }) => sum + amount, 0),
    }));
    count -= parts.length - merged.length;
    const largest = merged.sort(largerFirst).slice(0, namedHoldersMax);
    if (largest.length === 0) return [];
    const names = largest.map(({ name, amount }) => `${name} (${amountText(amount)})`).join(", ");
    const what = `the largest holders of ${subject.text}, among ${isLate() ? "the first " : ""}${count}: ${names}`;
    const resources = [...(subject.resources ?? []), ...largest.flatMap(({ resource }) => resource ?? [])];
    return [{ kind: "largest-holders", severity: "warning", what, next: subject.remedy, resources }];
  }
}

function largerFirst(one: Holder, other: Holder): number {
  return other.amount - one.amount;
}
