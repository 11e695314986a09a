// Mutes a connection while its user is above a byte rate (KIP-219). A connection waits only for the
// debt at the time of its own last request, so the user's other connections cannot starve it.

import type { Clock, Timer } from "@varve/runtime";
import type { RateQuota, RateQuotas, Session } from "@varve/security";
import { throttleMsMax } from "./limits.ts";

/** A quota that is raised or removed takes effect on a muted connection within this time. */
const recheckMs = 1_000;

export class ConnectionThrottle {
  readonly #clock: Clock;
  readonly #onUnmuted: () => void;
  readonly #used = new WeakSet<RateQuota>();
  #timer: Timer | undefined;
  #wake: (() => void) | undefined;
  #isClosed = false;
  #last: { readonly session: Session<unknown>; readonly clientId: string; readonly quotas: RateQuotas } | undefined;

  constructor(clock: Clock, onUnmuted: () => void) {
    this.#clock = clock;
    this.#onUnmuted = onUnmuted;
  }

  get isMuted(): boolean {
    return this.#timer !== undefined;
  }

  /**
   * Returns the connection's quotas. They are the same objects for as long as it keeps its login and client id, as
   * `inheritDebt` needs.
   */
  quotasOf(session: Session<unknown>, clientId: string): RateQuotas {
    if (this.#last?.session !== session || this.#last.clientId !== clientId)
      this.#last = { session, clientId, quotas: session.quotasOf(clientId) };
    return this.#last.quotas;
  }

  /**
   * On the connection's first use of a quota, mutes it if other connections have already exceeded that quota.
   * @returns the throttle time in ms.
   */
  inheritDebt(quota: RateQuota): number {
    if (this.#used.has(quota)) return 0;
    this.#used.add(quota);
    return this.#mute(quota);
  }

  /**
   * Charges bytes to a quota, and mutes the connection if it is exceeded.
   * @returns the throttle time in ms.
   */
  charge(quota: RateQuota, bytes: number): number {
    if (quota.bytesPerSecond === Number.POSITIVE_INFINITY) return 0;
    quota.charge(bytes);
    return this.#mute(quota);
  }

  /** Resolves once the connection is no longer muted. Only one caller may wait at a time. */
  async unmuted(): Promise<void> {
    if (this.isMuted) await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  /** Unmutes for good, without calling `onUnmuted`. */
  close(): void {
    this.#isClosed = true;
    this.#unmute();
  }

  #mute(quota: RateQuota): number {
    const delayMs = quota.delayMs();
    if (delayMs > 0 && !this.#isClosed) this.#wait(quota, delayMs);
    return Math.min(delayMs, throttleMsMax);
  }

  #wait(quota: RateQuota, delayMs: number): void {
    const untilMs = this.#clock.monotonicMs() + delayMs;
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(Math.min(delayMs, recheckMs), () => {
      const leftMs = Math.min(untilMs - this.#clock.monotonicMs(), quota.delayMs());
      if (leftMs >= 1) return this.#wait(quota, leftMs);
      this.#unmute();
      this.#onUnmuted();
    });
  }

  #unmute(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#wake?.();
  }
}
