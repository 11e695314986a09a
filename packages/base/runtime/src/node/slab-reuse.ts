// Makes the process reuse the buffers (slabs) that are released to a `SlabPool`.

import { type SlabPool, type SpareSlab, slabs } from "../slab-pool.ts";

/** After this long without a released buffer, a bulk copy is taken to have ended or stalled. */
const idleMs = 5_000;
/** The buffer pools that `keepSlabs` protects from garbage collection. Later calls of `reuseSlabs` skip them. */
const keeping = new WeakSet<SlabPool>();

/**
 * Makes a pool reuse its released buffers (slabs). They are held weakly, so a full garbage collection frees those
 * that the load no longer needs.
 */
export function reuseSlabs(pool: SlabPool = slabs): void {
  if (!keeping.has(pool)) pool.reuse((slab) => new WeakSlab(slab));
}

/**
 * Keeps about `bytesMax` of a pool's unused buffers from the garbage collector until the pool is idle. In a
 * command with a small heap, each full collection would free them, and their replacements would cause the next.
 * Only an entry point that copies in bulk may call this. It does not keep the process alive.
 */
export function keepSlabs(bytesMax: number, pool: SlabPool = slabs): void {
  const kept = new Set<ArrayBuffer | undefined>();
  const timer = setTimeout(() => kept.clear(), idleMs).unref();
  keeping.add(pool);
  pool.keepUnused(bytesMax);
  pool.reuse((slab) => {
    kept.add(slab);
    timer.refresh();
    return new KeptSlab(slab, kept);
  });
}

class WeakSlab extends WeakRef<ArrayBuffer> implements SpareSlab {
  /** Frees the buffer at once. Node 20 lacks `transfer`, and leaves it to the garbage collector. */
  free(): void {
    (this.deref() as { transfer?(length: number): unknown } | undefined)?.transfer?.(0);
  }
}

/** An unused pooled buffer that a set keeps alive, until the pool takes it for reuse or frees it. */
class KeptSlab extends WeakSlab {
  readonly #kept: Set<ArrayBuffer | undefined>;

  constructor(slab: ArrayBuffer, kept: Set<ArrayBuffer | undefined>) {
    super(slab);
    this.#kept = kept;
  }

  override deref(): ArrayBuffer | undefined {
    const slab = super.deref();
    this.#kept.delete(slab);
    return slab;
  }
}
