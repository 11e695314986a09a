// Runs a step of startup for many logs, a few at a time.

import type { Disk } from "@varve/runtime";
import { isCorruption } from "./read-retries.ts";

const [logsAtOnceMin, logsAtOnceMax] = [8, 32];
/**
 * How many descriptors of `ulimit -n` are set aside for each log that startup or shutdown works on concurrently.
 * Each such log briefly opens a few files outside the descriptor pools.
 */
const descriptorsPerLog = 64;

/**
 * How many logs are listed, opened, synced or closed concurrently. With more calls than threads, the pool's threads
 * do not sleep between calls, and waking one costs more than most calls do.
 */
export function logsAtOnce(disk: Disk, logCount: number): number {
  if (logCount <= logsAtOnceMin) return logCount;
  const affordable = Math.floor((disk.descriptorLimit?.() ?? 0) / descriptorsPerLog);
  return Math.min(logsAtOnceMax, Math.max(logsAtOnceMin, affordable));
}

/** Maps items with an asynchronous function, at most `logsAtOnce` at a time. The results keep the items' order. */
export async function mapConcurrently<Item, Result>(
  disk: Disk,
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<readonly Result[]> {
  const results: Result[] = new Array(items.length);
  let next = 0;
  let failure: { readonly error: unknown } | undefined;
  const worker = async () => {
    while (next < items.length && failure === undefined) {
      const at = next++;
      try {
        results[at] = await work(items[at]!);
      } catch (error) {
        // A fatal error must not wait for other workers, which may hang.
        if (!isCorruption(error)) throw error;
        failure ??= { error };
      }
    }
  };
  // Startup continues after corruption, so all workers must be done with the files first.
  await Promise.all(Array.from({ length: logsAtOnce(disk, items.length) }, worker));
  if (failure !== undefined) throw failure.error;
  return results;
}
