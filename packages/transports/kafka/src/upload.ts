// A request that is still arriving: the memory that it holds, and how long it may hold it.

import type { MemoryPool } from "@varve/runtime";
import { contendedStallMsMax, contendedUploadMsMax, stallMsMax, transferBytesPerMsMin } from "./limits.ts";

/**
 * The factor by which an arriving request's buffer grows. Each step copies the request so far, so a larger factor
 * copies less and reserves more.
 */
const growthFactor = 4;

export class Upload {
  readonly sizeBytes: number;
  /** The size of the buffer for the arriving request. */
  capacityBytes = 0;
  pooledBytes = 0;
  #deadlineMs = 0;
  #contendedDeadlineMs = 0;

  constructor(sizeBytes: number, nowMs: number) {
    this.sizeBytes = sizeBytes;
    this.restartDeadlines(nowMs);
  }

  /**
   * The capacity that holds `arrivedBytes`. While half of the pool stays free that is the whole
   * request, which saves copies. Otherwise a size prefix alone reserves nothing.
   */
  capacityFor(arrivedBytes: number, { heldBytes, limits }: MemoryPool): number {
    const isPlentiful = heldBytes - this.pooledBytes + this.sizeBytes <= limits.poolBytesMax / 2;
    return isPlentiful ? this.sizeBytes : Math.min(this.sizeBytes, arrivedBytes * growthFactor);
  }

  /** Records that bytes have arrived, which extends the request's deadlines. */
  received(bytes: number, nowMs: number): void {
    const contendedMs = (contendedUploadMsMax * bytes) / Math.max(1, this.pooledBytes);
    this.#deadlineMs = Math.min(this.#deadlineMs + bytes / transferBytesPerMsMin, nowMs + stallMsMax);
    this.#contendedDeadlineMs = Math.min(
      Math.max(this.#contendedDeadlineMs, nowMs - contendedStallMsMax) + contendedMs,
      nowMs + contendedStallMsMax,
    );
  }

  /** Restarts the request's deadlines, while the broker and not the client holds it up. */
  restartDeadlines(nowMs: number): void {
    this.#deadlineMs = nowMs + stallMsMax;
    this.#contendedDeadlineMs = nowMs + contendedStallMsMax;
  }

  isStalled(nowMs: number): boolean {
    return nowMs > this.#deadlineMs;
  }

  /** Whether the request arrives too slowly to keep memory that another request needs. */
  mustYield(nowMs: number): boolean {
    return this.pooledBytes > 0 && nowMs > this.#contendedDeadlineMs;
  }
}
