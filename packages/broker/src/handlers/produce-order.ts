// Keeps produce requests in call order while one of them waits for its batches to be decompressed.

import type { Partition } from "@varve/partition";

/** The last delayed request of each partition. */
const lastDelayed = new WeakMap<Partition, Promise<void>>();

/** Whether a delayed request has yet to write to the partition. */
export function hasDelayedWrite(partition: Partition): boolean {
  return lastDelayed.has(partition);
}

/** Runs `request` after the delayed requests that share a partition with it. */
export function delayWrite(partitions: readonly Partition[], request: () => Promise<void>): void {
  const done = Promise.all(partitions.map((partition) => lastDelayed.get(partition))).then(async () => {
    await request();
    for (const partition of partitions) if (lastDelayed.get(partition) === done) lastDelayed.delete(partition);
  });
  for (const partition of partitions) lastDelayed.set(partition, done);
}
