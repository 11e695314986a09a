// Checks on every connection once per ping interval, with one timer for all.

import type { Clock, Timer } from "@varve/runtime";
import { pingIntervalMs } from "./limits.ts";

export interface Pinged {
  pingIsDue(): void;
}

/** How many connections are checked for a due PING before yielding to the event loop. */
const checksPerTurn = 200;

export class Pinger {
  readonly #clock: Clock;
  /** The monotonic time at which each connection's next PING is due, in that order. */
  readonly #dueMs = new Map<Pinged, number>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(pinged: Pinged): void {
    this.#dueMs.set(pinged, this.#clock.monotonicMs() + pingIntervalMs);
    this.#timer ??= this.#clock.setTimer(pingIntervalMs, () => this.#check());
  }

  remove(pinged: Pinged): void {
    this.#dueMs.delete(pinged);
    if (this.#dueMs.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    let checks = 0;
    for (const [pinged, dueMs] of this.#dueMs) {
      if (dueMs > nowMs || checks === checksPerTurn) {
        this.#timer = this.#clock.setTimer(Math.max(dueMs - nowMs, 1), () => this.#check());
        return;
      }
      checks += 1;
      this.#dueMs.delete(pinged);
      this.#dueMs.set(pinged, nowMs + pingIntervalMs);
      pinged.pingIsDue();
    }
  }
}
