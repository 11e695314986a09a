// Notices that a blocked event loop has held up a group member's heartbeats, so that its removal can be explained.

import type { Clock } from "@varve/runtime";

/** The event loop counts as blocked once a heartbeat's timeout is this late. */
const lateMsMin = 1_000;

export class BlockDetector {
  readonly #clock: Clock;
  #outstanding: { readonly sentMs: number; readonly dueMs: number } | undefined;
  #block: { readonly endMs: number; readonly durationMsMax: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The longest that the event loop can have been blocked. Undefined if it was not, or the member outlived that. */
  get blockedMs(): number | undefined {
    return this.#block?.durationMsMax;
  }

  /** Notes a heartbeat that times out at the monotonic time `dueMs`. */
  sent(sentMs: number, dueMs: number): void {
    this.settled();
    this.#outstanding = { sentMs, dueMs };
  }

  /** Notes that the outstanding heartbeat has succeeded, failed or been given up. */
  settled(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#outstanding !== undefined && nowMs - this.#outstanding.dueMs >= lateMsMin)
      this.#block = { endMs: nowMs, durationMsMax: nowMs - this.#outstanding.sentMs };
    this.#outstanding = undefined;
  }

  /** Notes a successful heartbeat. Only one that was sent after a block shows that the member has outlived it. */
  succeeded(sentMs: number): void {
    if (this.#block !== undefined && sentMs >= this.#block.endMs) this.#block = undefined;
  }
}
