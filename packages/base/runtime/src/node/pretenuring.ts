// Keeps per-message objects in V8's young generation. During a burst they outlive a few collections, and V8 then
// allocates all later ones in the old generation, where each keeps its young neighbours alive until a full collection.

import { createRequire } from "node:module";
import { isNode } from "./engine.ts";

/** Only an entry point may call this, after it has loaded its code: a changed flag invalidates the compile cache. */
export function stopPretenuring(): void {
  if (!isNode()) return;
  const v8 = createRequire(import.meta.url)("node:v8") as typeof import("node:v8");
  v8.setFlagsFromString("--no-allocation-site-pretenuring");
}
