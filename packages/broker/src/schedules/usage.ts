// Counts the schedules of the cluster and of each owner. A marker in the table tells the brokers that one
// of them is at its limit.

import type { CatalogChange } from "@varve/api";
import { scheduleLimits } from "@varve/model";
import type { LimitUse } from "@varve/runtime";
import { fullKey, ownerFullKey } from "./stored.ts";

export class Usage {
  /**
   * The number and size of the schedules of the cluster and of each user, by the key of the entry that marks them
   * as full.
   */
  readonly #totals = new Map<string, { schedules: number; bytes: number }>();
  /**
   * The keys of the stored markers that say that the cluster or a user has too many schedules, if they may be out
   * of date.
   */
  readonly #unchecked = new Set<string>();
  readonly #isMarked: (key: string) => boolean;

  constructor(isMarked: (key: string) => boolean) {
    this.#isMarked = isMarked;
  }

  /**
   * Counts a schedule for its owner and for the cluster.
   * @param schedules 1 for a schedule that was added, and -1 for one that was removed.
   */
  count(owner: string, schedules: 1 | -1, bytes: number): void {
    for (const key of [fullKey, ownerFullKey(owner)]) {
      const total = this.#totals.get(key) ?? { schedules: 0, bytes: 0 };
      total.schedules += schedules;
      total.bytes += schedules * bytes;
      if (total.schedules === 0) this.#totals.delete(key);
      else this.#totals.set(key, total);
      this.#unchecked.add(key);
    }
  }

  /** How much of the limit on the number or the size of schedules the cluster uses. */
  limitUse(unit: "schedules" | "bytes"): LimitUse {
    const totals = this.#totals;
    return {
      place: "the cluster",
      used: totals.get(fullKey)?.[unit] ?? 0,
      max: scheduleLimits[`${unit}Max`],
      *holders() {
        for (const [key, total] of totals)
          if (key !== fullKey) yield { name: `user ${key.slice(ownerFullKey("").length)}`, amount: total[unit] };
      },
    };
  }

  /**
   * Notes that a stored marker, which says that the cluster or a user has too many schedules, may be out of date.
   * Call for each marker found while loading the schedules.
   */
  check(key: string): void {
    this.#unchecked.add(key);
  }

  /**
   * Returns the next write that sets or removes an outdated marker of the cluster or a user having too many
   * schedules. The same write is returned until it is stored.
   */
  nextChange(): CatalogChange | undefined {
    for (const key of this.#unchecked) {
      const share = key === fullKey ? 1 : scheduleLimits.ownerShare;
      const { schedules = 0, bytes = 0 } = this.#totals.get(key) ?? {};
      const isFull = schedules >= share * scheduleLimits.schedulesMax || bytes >= share * scheduleLimits.bytesMax;
      if (isFull !== this.#isMarked(key))
        return isFull ? { kind: "put", key, value: Uint8Array.of(0, 0) } : { kind: "delete", key };
      this.#unchecked.delete(key);
    }
    return undefined;
  }
}
