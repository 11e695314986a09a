// Strains the key indexes of a product seed: a few records make a run, and files are deleted or corrupted. An index is
// only a hint, so this declares no cost.

import { keyIndexLimits } from "@varve/log";
import type { Random, SimNode } from "@varve/sim";
import { scaled } from "../scaled-limits.ts";
import type { Product } from "./product.ts";

const faultIntervalMsMean = 2_000;

/** Lasts until the result is disposed. It changes nothing in a seed whose workloads have no key index. */
export function strainKeyIndexes({ world, plan, sites, operator }: Product): Disposable | undefined {
  if (!plan.workloads.some(({ hasKeyIndex }) => hasKeyIndex)) return undefined;
  const random = world.random.stream("key indexes");
  const { clock } = operator.ports;
  const inject = () => {
    for (const { servers } of sites) {
      const fault = breakIndexFile(random.pick(servers).node, random);
      if (fault !== undefined) world.trace.count(`fault.${fault}`);
    }
    // A timer of the world would also run through the weeks that a seed skips.
    clock.setTimer(random.exponential(faultIntervalMsMean), inject);
  };
  if (random.chance(0.6)) inject();
  return scaled(keyIndexLimits, { bufferEntriesMax: random.pick([3, 10, 50]) });
}

/** @returns the fault, unless the node has no such file. */
function breakIndexFile({ disk }: SimNode, random: Random): string | undefined {
  const files = disk.root
    .names()
    .filter((name) => /-\d+$/.test(name))
    .flatMap((directory) =>
      disk
        .directory(directory)
        .names()
        .map((name) => ({ directory, name })),
    )
    .filter(({ name }) => name.endsWith(".keyindex"));
  if (files.length === 0) return undefined;
  const { directory, name } = random.pick(files);
  const { size } = disk.file(`${directory}/${name}`);
  if (size > 0 && random.chance(0.6)) {
    disk.flipBit(`${directory}/${name}`, random.below(size), random.below(8));
    return "corrupt-key-index";
  }
  disk.directory(directory).set(disk.nextSequence(), name, undefined);
  return "deleted-key-index";
}
