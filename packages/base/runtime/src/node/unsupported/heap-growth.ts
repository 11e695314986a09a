// Sizes a broker's heap by its load. V8's own rules suit neither generation:
//
// - Under a light load it allows the old generation about 12 MB of growth, and marks it every few
//   seconds, which delays requests by 10 to 30 ms. Here it may double between full collections.
// - It enlarges the young generation whenever enough has survived, however long that took, so every
//   broker ends up with up to 64 MB of it. Here it grows only while young collections are frequent.

import { maySetFlags, setFlag } from "./v8-flags.ts";

/** A changed flag invalidates the compile cache, so it waits for the code that the first requests load. */
const delayMs = 2_000;
const pollMs = 500;
/** The young generation may always grow to this capacity. */
const youngBytesMin = 4_000_000;
const youngCollectionsPerSecondMax = 16;

/** @param capacityBytes what can be allocated between two young collections. */
export function mayGrowYoung(capacityBytes: number, allocatedBytesPerSecond: number): boolean {
  return capacityBytes < youngBytesMin || allocatedBytesPerSecond > youngCollectionsPerSecondMax * capacityBytes;
}

/** Only an entry point may call this. It yields to Node's flags, and does not keep the process alive. */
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
  setInterval(() => {
    const now = allocatedBytes()!;
    const young = v8.getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space")!;
    const should = mayGrowYoung(young.space_used_size + young.space_available_size, ((now - before!) * 1_000) / pollMs);
    if (should !== mayGrow) setFlag(should ? "growYoungGeneration" : "freezeYoungGeneration");
    [before, mayGrow] = [now, should];
  }, pollMs).unref();
}
