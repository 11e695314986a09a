// Sizes a broker's heap by its load. V8's own rules suit neither generation:
//
// - Under a light load it allows the old generation about 12 MB of growth, and marks it every few
//   seconds, which delays requests by 10 to 30 ms. Here it may double between full collections.
// - It enlarges the young generation whenever enough has survived, however long that took, so every
//   broker ends up with up to 64 MB of it. Here it grows only while young collections are frequent.

import { repeatInBackground } from "../clock.ts";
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
 * Whether V8's young generation may grow, which it may while it is small or is collected often.
 * @param capacityBytes what can be allocated between two young collections.
 */
export function mayGrowYoung(capacityBytes: number, allocatedBytesPerSecond: number): boolean {
  return capacityBytes < youngBytesMin || allocatedBytesPerSecond > youngCollectionsPerSecondMax * capacityBytes;
}

/**
 * Sets V8's flags so that the heap grows with the load. Flags that Node was started with take precedence. Only an
 * entry point may call this. It does not keep the process alive.
 */
export function tuneHeapGrowth(): void {
  if (!maySetFlags("heap-growth")) return;
  const v8 = process.getBuiltinModule("node:v8");
  const flags = `${process.execArgv} ${process.env.NODE_OPTIONS}`;
  setTimeout(() => {
    if (!/heap.growing.percent/.test(flags)) setFlag("doubleOldGeneration");
    if (!/semi.space/.test(flags)) limitYoungGrowth(v8);
  }, delayMs).unref();
}

function limitYoungGrowth(v8: typeof import("node:v8")): void {
  const allocatedBytes = () => (v8.getHeapStatistics() as { total_allocated_bytes?: number }).total_allocated_bytes;
  let before = allocatedBytes();
  // Older versions of Node do not count allocation.
  if (before === undefined) return;
  let mayGrow = true;
  repeatInBackground(pollMs, () => {
    const now = allocatedBytes()!;
    const young = v8.getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space")!;
    const should = mayGrowYoung(young.space_used_size + young.space_available_size, ((now - before!) * 1_000) / pollMs);
    if (should !== mayGrow) setFlag(should ? "growYoungGeneration" : "freezeYoungGeneration");
    [before, mayGrow] = [now, should];
  });
}
