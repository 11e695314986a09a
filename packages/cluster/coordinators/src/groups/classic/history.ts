// The rebalance history of a classic group. An entry is opened when its cause occurs, but the
// number of moved partitions is known only when the leader has assigned them.

import type { Rebalance } from "@varve/api";
import { withRebalance } from "../decide/rebalance.ts";

export class RebalanceHistory {
  readonly #onFinished: (rebalance: Rebalance) => void;
  #entries: readonly Rebalance[];
  #isOpen: boolean;

  constructor(entries: readonly Rebalance[], isOpen: boolean, onFinished: (rebalance: Rebalance) => void) {
    this.#entries = entries;
    this.#isOpen = isOpen && entries.length > 0;
    this.#onFinished = onFinished;
  }

  get entries(): readonly Rebalance[] {
    return this.#entries;
  }

  open(entry: Omit<Rebalance, "movedPartitions">): void {
    this.finish(0);
    this.#entries = withRebalance(this.#entries, { ...entry, movedPartitions: 0 });
    this.#isOpen = true;
  }

  finish(movedPartitions: number): void {
    if (!this.#isOpen) return;
    const entry = { ...this.#entries.at(-1)!, movedPartitions };
    this.#entries = this.#entries.with(-1, entry);
    this.#isOpen = false;
    this.#onFinished(entry);
  }
}
