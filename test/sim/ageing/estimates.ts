// Checks that the memory budget's estimates are back where they began, once a generation has expired.

import type { MetadataImage } from "@varve/metadata";
import { type MemoryOwner, memoryOwners } from "@varve/runtime";
import { estimateOf, invalidEstimates } from "../product/memory.ts";
import type { SupervisedServer } from "../supervised-server.ts";

/** The first use of a feature creates its internal topic, and entries such as a counter of ids. Both stay. */
const ownersWithFixedState: readonly MemoryOwner[] = ["metadata", "catalog"];
/** The numbers in the catalog's fixed entries gain digits. The smallest entry costs more than this. */
const digitBytesMax = 256;

export class Estimates {
  readonly #servers: readonly SupervisedServer[];
  readonly #baselines = new Map<MemoryOwner, number>();
  /** How many more nodes may begin to copy the catalog's fixed entries, which each does at its first use of a table. */
  #lateCopies: number;
  #internalTopicCount = 0;

  /** Call it before the first generation. */
  constructor(servers: readonly SupervisedServer[]) {
    this.#servers = servers;
    this.#lateCopies = servers.length - 1;
    for (const owner of memoryOwners)
      if (!ownersWithFixedState.includes(owner)) this.#baselines.set(owner, estimateOf(owner, servers));
  }

  /** Call it after each generation. The first call sets the baselines of the owners with fixed state. */
  check({ topicIds }: MetadataImage): readonly string[] {
    // A workload may use a feature only by chance, and so for the first time in any generation.
    const internalTopicCount = [...topicIds.keys()].filter((name) => name.startsWith("__")).length;
    if (internalTopicCount > this.#internalTopicCount)
      for (const owner of ownersWithFixedState) this.#baselines.delete(owner);
    this.#internalTopicCount = internalTopicCount;
    const problems = invalidEstimates(this.#servers);
    for (const owner of memoryOwners) {
      // This estimate counts the connections and streams that are open, and the seed's client never closes.
      if (owner === "clients") continue;
      const bytes = estimateOf(owner, this.#servers);
      const baseline = this.#baselines.get(owner) ?? bytes;
      this.#baselines.set(owner, baseline);
      if (Math.abs(bytes - baseline) <= (owner === "catalog" ? digitBytesMax : 0)) continue;
      if (owner === "catalog" && bytes > baseline && this.#lateCopies-- > 0) this.#baselines.set(owner, bytes);
      else problems.push(`the estimate for ${owner} is ${bytes} bytes, and began at ${baseline}`);
    }
    return problems;
  }
}
