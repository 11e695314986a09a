// Orders partitions by size, and prints sizes for the planner's errors.

import type { Layout } from "./layout.ts";

/** An upper bound on partition indexes, so that a size and an index can be packed into one sort key. */
const indexRange = 2 ** 21;

/**
 * Sorts partitions by descending size in KiB, and then by index. It sorts packed numbers, which is many times
 * faster than a comparator.
 */
export function largestFirst(layout: Layout, partitions: readonly number[]): number[] {
  const kibibytes = (partition: number) => Math.min(Math.ceil(layout.sizeOf(partition) / 1024), 2 ** 32 - 1);
  const keys = new Float64Array(partitions.map((partition) => partition - kibibytes(partition) * indexRange)).sort();
  return Array.from(keys, (key) => key - Math.floor(key / indexRange) * indexRange);
}

export function megabytes(bytes: number): string {
  return `${(Math.max(0, bytes) / 1e6).toFixed(1)} MB`;
}
