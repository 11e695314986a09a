// Divides the memory outside a node's budget between its caches and its requests in progress.

import { Allowance } from "./allowance.ts";
import type { MemoryCapacity } from "./state-memory.ts";

const mebibyte = 1_048_576;

/**
 * The memory for caches and requests, as a fraction of the node's budget for long-lived state. That budget is half
 * of a container's memory, and state may reach 115% of it; this is what remains.
 */
const outsideShare = 0.85;
/** The memory of all caches and fixed buffers: `fixed`, plus `scaled` times `cacheScale`. A test adds them up. */
const cacheBytes = { fixed: 96 * mebibyte, scaled: 380 * mebibyte };
/**
 * The heap budget for long-lived state from which a node gets the full limits on request memory. With less, they
 * shrink in proportion. It is that of a process with a heap of 1 GiB, rounded down.
 */
const largeHeapBytes = 640 * mebibyte;
/** The default for the lowest limit on requests in progress, which is enough for the largest message. */
const messageBytes = 16 * mebibyte;
/**
 * The bytes that each limit on requests in progress always allows, however much memory the other limits have in
 * use, so that small requests go on.
 */
const assuredBytes = mebibyte;

/** The factor for the size of a cache: 1 in a container of 2 GiB or more, and 1/5 in one of 768 MiB. */
export function cacheScale({ totalBytes }: MemoryCapacity): number {
  return Math.min(1, Math.max(1 / 8, (totalBytes / mebibyte - 160) / 800));
}

/**
 * Divides a node's memory between its various limits on the bytes of requests in progress. The limits add up to
 * several GiB, but few are ever reached at once. So they draw on the same memory, and each may use half of what
 * the others leave. That also covers the components that go up to twice their limit before they stop a client.
 */
export class RequestMemory {
  readonly #capacity: MemoryCapacity;
  readonly #spaceBytes: number;
  readonly #allowances: Allowance[] = [];

  constructor(capacity: MemoryCapacity) {
    this.#capacity = capacity;
    this.#spaceBytes = outsideShare * capacity.totalBytes - cacheBytes.fixed - cacheScale(capacity) * cacheBytes.scaled;
  }

  /** The buffers that are not long-lived state: what requests hold now, and about what the caches may hold. */
  get outsideBytes(): number {
    return this.#allowances.reduce((sum, { held }) => sum + held, this.#capacity.totalBytes / 2);
  }

  /**
   * Creates a limit on the bytes of requests in progress, between `bytesMin` and `bytesMax` by the node's size. It
   * shrinks while the node's other such limits have the memory in use.
   */
  allowance(bytesMax: number, bytesMin: number = messageBytes): Allowance {
    const scaledBytes = Math.floor((bytesMax * this.#capacity.heapBytes) / largeHeapBytes);
    const allowance = new Allowance(Math.min(bytesMax, Math.max(bytesMin, scaledBytes)), () => {
      let freeBytes = Math.max(2 * bytesMin, this.#spaceBytes - assuredBytes * this.#allowances.length);
      for (const other of this.#allowances)
        if (other.held > assuredBytes && other !== allowance) freeBytes -= other.held - assuredBytes;
      return Math.max(assuredBytes, Math.floor(freeBytes / 2));
    });
    this.#allowances.push(allowance);
    return allowance;
  }

  /** Scales the size of a cache, which is `bytesMax` on a large node, to this node's memory. */
  cacheBytes(bytesMax: number): number {
    return Math.floor(cacheScale(this.#capacity) * bytesMax);
  }

  /**
   * Scales a bound on state that can be dropped and reloaded, which is `bytesMax` on a large node, to this node's
   * memory.
   */
  sheddableBytes(bytesMax: number): number {
    const scale = Math.min(cacheScale(this.#capacity), this.#capacity.heapBytes / largeHeapBytes);
    return Math.floor(scale * bytesMax);
  }
}
