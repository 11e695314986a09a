// Keeps a broker from loading more coordinator shards (the state of one internal topic partition) than its memory
// holds. The budget has space for one failed peer, but after a restart of the whole cluster the first broker up
// can lead every shard. It then loads what fits, and the rest waits until the preferred leaders have their shards
// back.

import type { NodeId, PartitionId } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { LocalFinding } from "../health-sources.ts";
import { bytesOf, type Forecast, fillRatio } from "./forecast.ts";
import type { MemoryBudget } from "./memory-budget.ts";
import { floodedRatio } from "./pressure.ts";

/**
 * A generous estimate of the memory that a coordinator's state takes for each byte of its log. It only limits how
 * many partitions of an internal topic load at once.
 */
const memoryPerLogByte = 8;
/** A load below this fraction of the budget does not wait. */
const smallShare = 0.02;
const pollMs = 100;

export interface ShardLoadsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly budget: Pick<MemoryBudget, "current">;
  readonly preferredLeaderOf: (id: PartitionId) => NodeId | undefined;
}

export class ShardLoads {
  readonly #options: ShardLoadsOptions;
  /** The estimated memory of the coordinator state that is being loaded, which the memory budget does not count yet. */
  #loadingBytes = 0;
  readonly #waiting = new Set<PartitionId>();

  constructor(options: ShardLoadsOptions) {
    this.#options = options;
  }

  /**
   * Waits until there is memory to load a shard (the coordinator state in one partition of an internal topic).
   * @returns the function to call once, when the memory budget counts the shard or its load has failed.
   * @throws the signal's reason.
   */
  async begin(id: PartitionId, logBytes: number, signal: AbortSignal): Promise<() => void> {
    const bytes = memoryPerLogByte * logBytes;
    this.#waiting.add(id);
    try {
      while (!this.#mayLoad(id, bytes)) await sleep(this.#options.clock, pollMs, signal);
    } finally {
      this.#waiting.delete(id);
    }
    this.#loadingBytes += bytes;
    return () => {
      this.#loadingBytes -= bytes;
    };
  }

  findings(): LocalFinding[] {
    const count = [...this.#waiting].filter((id) => this.#isDeferred(id)).length;
    if (count === 0) return [];
    const what = `broker ${this.#options.nodeId} leads shards of other brokers, and has no memory to load ${count} more; their clients wait`;
    const next = "start the brokers that are down and elect the preferred leaders, or give this broker more memory";
    return [{ kind: "deferred-load", severity: "problem", what, next, resources: [] }];
  }

  #mayLoad(id: PartitionId, bytes: number): boolean {
    const present = this.#present();
    if (present.every(({ budgetBytes }) => bytes < smallShare * budgetBytes)) return true;
    if (this.#isDeferred(id)) return false;
    const fits = ({ usedBytes, budgetBytes }: Forecast) => usedBytes + this.#loadingBytes + bytes < budgetBytes;
    return this.#loadingBytes === 0 || present.every(fits);
  }

  /**
   * Whether loading the coordinator state of this partition must wait because the memory budget is exhausted. A
   * broker that leads only partitions for which it is the preferred leader loads them all, since no election would
   * free memory.
   */
  #isDeferred(id: PartitionId): boolean {
    const { nodeId, budget, preferredLeaderOf } = this.#options;
    const fullest = this.#present()[0]!;
    // Growth stops at this ratio, so the failure of one peer defers nothing.
    if (fillRatio(fullest) < floodedRatio) return false;
    if (preferredLeaderOf(id) !== nodeId) return true;
    const inherited = budget.current.report.led.filter((entry) => preferredLeaderOf(entry.id) !== nodeId);
    const inheritedBytes = inherited.reduce((sum, entry) => sum + bytesOf(fullest.bound, entry), 0);
    return inheritedBytes >= smallShare * fullest.budgetBytes;
  }

  /** The memory forecasts that assume no broker's failure, fullest first. */
  #present(): Forecast[] {
    return this.#options.budget.current.forecasts.filter(({ failedId }) => failedId === undefined);
  }
}
