// Lets the heap double between full collections. Under a light load V8 would allow a broker's small heap about 12 MB,
// and mark it every few seconds, which delays requests by 10 to 30 ms.

import { createRequire } from "node:module";

/** A changed flag invalidates the compile cache, so it waits for the code that the first requests load. */
const delayMs = 2_000;

/** Only an entry point may call this. It does not keep the process alive. */
export function widenHeapGrowth(): void {
  if (`${process.execArgv} ${process.env.NODE_OPTIONS}`.match(/heap.growing.percent/)) return;
  const v8 = createRequire(import.meta.url)("node:v8") as typeof import("node:v8");
  setTimeout(() => v8.setFlagsFromString("--heap-growing-percent=100"), delayMs).unref();
}
