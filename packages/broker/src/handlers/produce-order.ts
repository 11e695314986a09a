// Keeps produce requests in call order while one of them waits for its batches to be decompressed.

import type { Partition } from "@varve/partition";

/**
 * For each partition, a promise for the end of the last produce request that had to be delayed, for example to
 * decompress and check its batches.
 */
const lastDelayed = new WeakMap<Partition, Promise<void>>();

/**
 * Whether a produce request that was delayed, for example to decompress its batches, has yet to write to the
 * partition.
 */
export function hasDelayedWrite(partition: Partition): boolean {
  return lastDelayed.has(partition);
}

/**
 * Runs a produce request after the delayed requests that share a partition with it, whether those succeed or fail.
 * Settles as `request` does.
 */
export async function delayWrite(partitions: readonly Partition[], request: () => Promise<void>): Promise<void> {
  const earlier = partitions.map((partition) => lastDelayed.get(partition));
  const done = Promise.withResolvers<void>();
  for (const partition of partitions) lastDelayed.set(partition, done.promise);
  try {
    await Promise.all(earlier);
    await request();
  } finally {
    for (const partition of partitions) if (lastDelayed.get(partition) === done.promise) lastDelayed.delete(partition);
    done.resolve();
  }
}
