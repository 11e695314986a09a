// Spills a coordinator's blocks of queue state and of job ids to disk, as its records make them grow.

import { queueLimits, spilledBytesPerStep, spilledEntriesPerStep } from "../limits.ts";
import type { Scratch, ScratchPages } from "../spill/scratch.ts";
import { Spiller, type SpillPorts } from "../spill/spiller.ts";
import type { ShardState } from "./state.ts";

/** The growth between two checks of the memory budget, as a fraction of the size below which nothing is spilled. */
const uncheckedShare = 1 / 64;

export class ShardSpiller {
  readonly spiller: Spiller;
  readonly #state: ShardState;
  #pages: ScratchPages | undefined;
  /** The maps that have not had their turn in the current round of steps. */
  #maps: Iterator<{ spill(pages: ScratchPages): number }, undefined> | undefined;
  /** The lowest that `#residentBytes` has been since the last check. Growth is counted from there. */
  #checkedBytes = 0;

  constructor(state: ShardState, ports: SpillPorts) {
    this.#state = state;
    this.spiller = new Spiller(ports, {
      spillableBytes: () => this.#residentBytes,
      spill: (scratch) => this.#spill(scratch),
      resume: () => this.spiller.check(),
    });
  }

  /** Call after each record that the state has applied. @throws {ClusterError} see `Spiller.requireSpaceToLoad`. */
  replayed(): void {
    const bytes = this.#residentBytes;
    this.#checkedBytes = Math.min(this.#checkedBytes, bytes);
    const uncheckedBytesMax = uncheckedShare * Math.min(queueLimits.smallQueueBytesMax, queueLimits.residentBytesMax);
    if (bytes - this.#checkedBytes <= uncheckedBytesMax) return;
    this.spiller.check();
    this.spiller.requireSpaceToLoad();
    this.#checkedBytes = this.#residentBytes;
  }

  get #residentBytes(): number {
    const { bytes, spilled, ledger } = this.#state;
    return bytes - spilled.bytes + ledger.residentEntryBytes;
  }

  #spill(scratch: Scratch): boolean {
    this.#pages ??= scratch.newPages();
    const before = this.#residentBytes;
    let count = this.#state.ledger.spillIndexes(this.#pages);
    const isDone = () => before - this.#residentBytes >= spilledBytesPerStep;
    for (let rounds = 0, blocks = 0; rounds < 2 && blocks < spilledEntriesPerStep && !isDone();) {
      this.#maps ??= this.#allMaps();
      const { value: map } = this.#maps.next();
      if (map === undefined) [this.#maps, rounds] = [undefined, rounds + 1];
      const moved = map?.spill(this.#pages) ?? 0;
      blocks += moved;
      count += moved;
    }
    return count > 0;
  }

  *#allMaps(): Iterator<{ spill(pages: ScratchPages): number }, undefined> {
    const { groups, ledger } = this.#state;
    for (const { topics } of groups.values())
      for (const { partitions } of topics.values()) for (const { blocks } of partitions.values()) yield blocks;
    for (const { partitions } of ledger.groups.values()) for (const { blocks } of partitions.values()) yield blocks;
  }
}
