// Checks that the memory budget's estimates are back where they began, once a generation has expired.

import { type MemoryOwner, memoryOwners } from "@varve/runtime";
import { estimateOf, invalidEstimates } from "../product/memory.ts";
import type { SupervisedServer } from "../supervised-server.ts";

/** The first use of a feature creates its internal topic, and entries such as a counter of ids. Both stay. */
const ownersWithFixedState: readonly MemoryOwner[] = ["metadata", "catalog"];

export class Estimates {
  readonly #servers: readonly SupervisedServer[];
  readonly #baselines = new Map<MemoryOwner, number>();

  /** Call it before the first generation. */
  constructor(servers: readonly SupervisedServer[]) {
    this.#servers = servers;
    for (const owner of memoryOwners)
      if (!ownersWithFixedState.includes(owner)) this.#baselines.set(owner, estimateOf(owner, servers));
  }

  /** Call it after each generation. The first call sets the baselines of the owners with fixed state. */
  check(): readonly string[] {
    const problems = invalidEstimates(this.#servers);
    for (const owner of memoryOwners) {
      // This estimate counts the connections and streams that are open, and the seed's client never closes.
      if (owner === "clients") continue;
      const bytes = estimateOf(owner, this.#servers);
      const baseline = this.#baselines.get(owner) ?? bytes;
      this.#baselines.set(owner, baseline);
      if (bytes !== baseline) problems.push(`the estimate for ${owner} is ${bytes} bytes, and began at ${baseline}`);
    }
    return problems;
  }
}
