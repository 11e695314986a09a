// Decides when each record is due under a rate cap, the original timing, or both.

import type { ReplaySpec } from "./spec.ts";

/** After a stall, a rate-capped replay makes up for at most this much lost time. */
const burstMs = 250;

export class Pacer {
  readonly #intervalMs: number;
  readonly #speed: number | undefined;
  #nextSlotMs: number | undefined;
  /** The monotonic time at which timestamp 0 would be due. */
  #originMs: number | undefined;

  constructor({ rate, speed }: ReplaySpec) {
    this.#intervalMs = rate === undefined ? 0 : 1000 / rate;
    this.#speed = speed;
  }

  /** Schedules the next record. @returns the monotonic time at which it is due. */
  schedule(timestamp: number, nowMs: number): number {
    let dueMs = Math.max(this.#nextSlotMs ?? nowMs, nowMs - burstMs);
    if (this.#speed !== undefined && timestamp >= 0) {
      this.#originMs ??= nowMs - timestamp / this.#speed;
      dueMs = Math.max(dueMs, this.#originMs + timestamp / this.#speed);
    }
    this.#nextSlotMs = dueMs + this.#intervalMs;
    return dueMs;
  }
}
