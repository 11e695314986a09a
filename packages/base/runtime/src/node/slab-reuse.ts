// Makes the process reuse its slabs.

import { type SlabPool, slabs } from "../slab-pool.ts";

/** Unused slabs are held weakly, so a full garbage collection frees those that the load no longer needs. */
export function reuseSlabs(pool: SlabPool = slabs): void {
  pool.reuse((slab) => new WeakRef(slab));
}
