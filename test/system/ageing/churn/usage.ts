// Measures what this process holds, and judges whether a series of such measurements is flat.

import { readdirSync } from "node:fs";
import { getHeapSpaceStatistics, setFlagsFromString, writeHeapSnapshot } from "node:v8";
import { runInNewContext } from "node:vm";

export interface Usage {
  /** Objects and strings after a collection. Compiled code is left out, since V8 goes on optimizing for hours. */
  readonly heapBytes: number;
  readonly bufferBytes: number;
  readonly descriptors: number;
}

/** V8 drops and rebuilds this much of a node's 40 MiB between two rounds. Pooled buffers and connections vary too. */
const tolerances: Usage = { heapBytes: 4_194_304, bufferBytes: 4_194_304, descriptors: 10 };
/** With fewer, a quarter of the series is empty. */
export const samplesMin = 4;

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

/** @param snapshotFile where to write a heap snapshot; empty for none. */
export function measureUsage(snapshotFile: string): Usage {
  if (snapshotFile !== "") writeHeapSnapshot(snapshotFile);
  // The second collection waits until the first has freed its buffers.
  collect();
  collect();
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name));
  return {
    heapBytes: spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0),
    bufferBytes: process.memoryUsage().arrayBuffers,
    descriptors: readdirSync("/dev/fd").length,
  };
}

/** Compares the medians of the second and the last quarter. In the first, modules load and caches fill. */
export function growthOf(samples: readonly Usage[]): readonly { readonly text: string; readonly isFlat: boolean }[] {
  const quarter = Math.floor(samples.length / 4);
  const parts = [samples.slice(-3 * quarter, -2 * quarter), samples.slice(-quarter)];
  return (Object.keys(tolerances) as (keyof Usage)[]).map((measure) => {
    const [before = 0, after = 0] = parts.map((part) => median(part.map((usage) => usage[measure])));
    return { text: `${measure} from ${before} to ${after}`, isFlat: after - before <= tolerances[measure] };
  });
}

function median(values: readonly number[]): number {
  return values.toSorted((one, other) => one - other)[values.length >> 1]!;
}
