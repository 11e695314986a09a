// Sizes a broker's heap by its load. V8's own rules suit neither generation:
//
// - Under a light load it allows the old generation about 12 MB of growth, and marks it every few
//   seconds, which delays requests by 10 to 30 ms. Here it may double between full collections.
// - It enlarges the young generation whenever enough has survived, however long that took, so every
//   broker ends up with up to 64 MB of it. Here it grows only while young collections are frequent,
//   and only as far as the old generation has space for it.

import { repeatInBackground } from "../clock.ts";
import { processMemoryLimits } from "../memory-capacity.ts";
import { maySetFlags, setFlag } from "./v8-flags.ts";

/**
 * How long heap tuning waits, so that the first requests load their code before a changed V8 flag invalidates the
 * compile cache.
 */
const delayMs = 2_000;
const pollMs = 500;
/** The young generation may always grow to this capacity. */
const youngBytesMin = 4_000_000;
const youngCollectionsPerSecondMax = 16;
/**
 * The young generation's largest capacity, as a fraction of the old one's limit. V8 lets the old generation grow
 * halfway to its limit, and runs full collections back to back if the young one does not fit into that. A full
 * memory budget leaves a fifth of the limit free.
 */
const youngShareMax = 0.1;

/**
 * Whether V8's young generation may grow, which it may while it is small, or is collected often and may double.
 * @param capacityBytes what can be allocated between two young collections.
 */
export function mayGrowYoung(capacityBytes: number, allocatedBytesPerSecond: number, oldLimitBytes: number): boolean {
  if (capacityBytes < youngBytesMin) return true;
  const isBusy = allocatedBytesPerSecond > youngCollectionsPerSecondMax * capacityBytes;
  return isBusy && 2 * capacityBytes <= youngShareMax * oldLimitBytes;
}

/**
 * Sets V8's flags so that the heap grows with the load. Flags that Node was started with take precedence. Only an
 * entry point may call this. It does not keep the process alive.
 */
export function tuneHeapGrowth(): void {
  if (!maySetFlags("heap-growth")) return;
  const v8 = process.getBuiltinModule("node:v8");
  const flags = `${process.execArgv} ${process.env.NODE_OPTIONS}`;
  if (!/heap.growing.percent/.test(flags)) setTimeout(() => setFlag("doubleOldGeneration"), delayMs).unref();
  if (!/semi.space/.test(flags)) limitYoungGrowth(v8);
}

function limitYoungGrowth(v8: typeof import("node:v8")): void {
  const allocatedBytes = () => (v8.getHeapStatistics() as { total_allocated_bytes?: number }).total_allocated_bytes;
  // Older versions of Node do not count allocation.
  if (allocatedBytes() === undefined) return;
  const oldLimitBytes = processMemoryLimits().heapBytes;
  let bytesPerSecond = Number.POSITIVE_INFINITY;
  let mayGrow = true;
  function adjust(): void {
    const young = v8.getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space")!;
    const should = mayGrowYoung(young.space_used_size + young.space_available_size, bytesPerSecond, oldLimitBytes);
    if (should !== mayGrow) setFlag(should ? "growYoungGeneration" : "freezeYoungGeneration");
    mayGrow = should;
  }
  // While a node loads its state, each collection doubles the young generation, so a poll would come too late.
  const { PerformanceObserver } = process.getBuiltinModule("node:perf_hooks");
  new PerformanceObserver(() => mayGrow && adjust()).observe({ type: "gc" });
  setTimeout(() => {
    let before = allocatedBytes()!;
    repeatInBackground(pollMs, () => {
      const now = allocatedBytes()!;
      [before, bytesPerSecond] = [now, ((now - before) * 1_000) / pollMs];
      adjust();
    });
  }, delayMs).unref();
}
