// Frees dead I/O buffers early, for the paths that allocate them, such as those of the gateways.
// V8 schedules young collections by heap use, and a broker allocates little besides buffers, so it
// would mark the whole heap after every 64 MB. Paths that use slabs leave it nothing to collect.

import { Buffer } from "node:buffer";
import { alignedTimeoutMs } from "../clock.ts";
import { maySetFlags, setFlag } from "./v8-flags.ts";

/** Buffer growth that triggers a young collection, which takes about half a millisecond. */
export const deadBufferBytesMax = 12_582_912;
const pollMsMin = 2;
const pollMsMax = 250;

export interface BufferHeap {
  /** Bytes in buffers, dead or alive. */
  bytes(): number;
  collectYoung(): void;
}

export class BufferCollector {
  readonly #heap: BufferHeap;
  /** The fewest bytes seen in buffers since the last collection, which frees its buffers in the background. */
  #lowBytes = Number.POSITIVE_INFINITY;
  #lastBytes = 0;
  #pollMs = pollMsMax;

  constructor(heap: BufferHeap) {
    this.#heap = heap;
  }

  /**
   * Runs a young garbage collection if buffers have grown by `deadBufferBytesMax`.
   * @returns the milliseconds until the next call, which are few only while buffers are allocated fast.
   */
  poll(): number {
    const bytes = this.#heap.bytes();
    const isBusy = Math.abs(bytes - this.#lastBytes) > deadBufferBytesMax / 8;
    this.#pollMs = isBusy ? Math.max(pollMsMin, this.#pollMs / 4) : Math.min(pollMsMax, this.#pollMs * 2);
    this.#lastBytes = bytes;
    this.#lowBytes = Math.min(this.#lowBytes, bytes);
    if (bytes - this.#lowBytes >= deadBufferBytesMax) {
      this.#heap.collectYoung();
      this.#lowBytes = bytes;
    }
    return this.#pollMs;
  }
}

/**
 * Starts a timer that frees dead buffers by forcing young garbage collections. Only an entry point may call this,
 * never a library. It does not keep the process alive.
 */
export function startBufferCollector(): void {
  if (!maySetFlags("buffer-collector")) return;
  const v8 = process.getBuiltinModule("node:v8");
  let gc: NodeJS.GCFunction | undefined;
  function loadGc(): NodeJS.GCFunction {
    // After freeing a block of this size, glibc keeps twice as much free memory for reuse, instead
    // of returning it to the kernel and faulting it in again. See M_MMAP_THRESHOLD in mallopt(3).
    Buffer.allocUnsafeSlow(deadBufferBytesMax);
    setFlag("exposeGc");
    // If V8 ignores the flag, its own collections free the buffers.
    return process.getBuiltinModule("node:vm").runInNewContext("globalThis.gc") ?? (() => {});
  }
  const collector = new BufferCollector({
    bytes: () => v8.getHeapStatistics().external_memory,
    collectYoung() {
      gc ??= loadGc();
      gc({ type: "minor" });
    },
  });
  const poll = (): void => void setTimeout(poll, alignedTimeoutMs(collector.poll())).unref();
  poll();
}
