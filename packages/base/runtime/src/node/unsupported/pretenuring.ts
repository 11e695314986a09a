// Keeps per-message objects in V8's young generation. During a burst they outlive a few collections, and V8 then
// allocates all later ones in the old generation, where each keeps its young neighbours alive until a full collection.

import { maySetFlags, setFlag } from "./v8-flags.ts";

/**
 * Stops V8 from allocating objects directly in the old generation. Only an entry point may call this, after it has
 * loaded its code: a changed flag invalidates the compile cache.
 */
export function stopPretenuring(): void {
  if (maySetFlags("pretenuring")) setFlag("noPretenuring");
}
