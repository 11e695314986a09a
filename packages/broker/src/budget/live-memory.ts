// Tells a process's live memory from its garbage, without waiting for a garbage collection.

import type { MemoryUse } from "@varve/runtime";

type Use = Required<MemoryUse>;

export interface Measurement {
  readonly live: Use;
  /** The memory beyond `live`. Until the next collection, it may also be state that the estimates have missed. */
  readonly garbage: Use;
}

const unknown: Use = { heapBytes: Number.POSITIVE_INFINITY, bufferBytes: Number.POSITIVE_INFINITY };

/**
 * A reading includes garbage, so it is never too low, and it is lowest just after a full collection. The live
 * memory is therefore the lowest recent reading, moved by how the estimates have changed since. A reading counts
 * until the second collection after it, so that a burst of requests during one collection does not pass for state.
 */
export class LiveMemory {
  /** The least by which a reading exceeded the estimates, before and since the latest collection. May be negative. */
  #errors: readonly [before: Use, since: Use] = [unknown, unknown];

  noteCollection(): void {
    this.#errors = [this.#errors[1], unknown];
  }

  /** @param outsideBytes the buffers that caches and requests may hold, which a reading cannot tell from state. */
  measure(reading: Use, estimate: Use, outsideBytes: number): Measurement {
    const stateBuffers = Math.min(
      reading.bufferBytes,
      Math.max(estimate.bufferBytes, reading.bufferBytes - outsideBytes),
    );
    const state = { heapBytes: reading.heapBytes, bufferBytes: stateBuffers };
    const [before, since] = this.#errors;
    this.#errors = [before, combine(since, combine(state, estimate, minus), Math.min)];
    const live = combine(estimate, combine(...this.#errors, Math.min), (bytes, error) => Math.max(0, bytes + error));
    return { live, garbage: combine(state, live, minus) };
  }
}

function minus(one: number, other: number): number {
  return one - other;
}

function combine(one: Use, other: Use, operation: (one: number, other: number) => number): Use {
  return {
    heapBytes: operation(one.heapBytes, other.heapBytes),
    bufferBytes: operation(one.bufferBytes, other.bufferBytes),
  };
}
