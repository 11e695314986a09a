// Detects a peer that hangs with its connections open, by probing it while nothing else is heard
// from it. See docs/decisions/0031-hung-nodes.md.

import type { Clock, Timer } from "./clock.ts";

const ticksPerTimeout = 10;
/** A tick that comes after more than this many intervals shows that this process was stalled. */
const stalledTicks = 2.5;
/** A probe is overdue after this many ticks. */
const overdueTicks = 2;
/** The interval between probes of an idle peer. */
const idleTicks = 8;
/** A silence that ends within this many timeouts was only a pause. */
const pauseTimeouts = 3;
/** Earlier pauses are forgotten after this many timeouts without one. */
const calmTimeouts = 60;

/**
 * Calls `onTick` ten times per `timeoutMs`, with the time since the last call. After a stall of this
 * process the time is negative: the peer's response may be unread, or the whole machine overloaded.
 */
export function tickWhileAwake(clock: Clock, timeoutMs: number, onTick: (awakeMs: number) => void): Timer {
  const tickMs = timeoutMs / ticksPerTimeout;
  let lastMs = clock.monotonicMs();
  const tick = () => {
    const nowMs = clock.monotonicMs();
    const elapsedMs = nowMs - lastMs;
    lastMs = nowMs;
    timer = clock.setTimer(tickMs, tick);
    onTick(elapsedMs > stalledTicks * tickMs ? -elapsedMs : elapsedMs);
  };
  let timer = clock.setTimer(tickMs, tick);
  return { cancel: () => timer.cancel() };
}

/**
 * The pauses that one observer has seen lately, of any peer or of itself. They share a history
 * because what pauses one node, such as a CPU quota or a busy host, usually pauses the others too.
 */
export class PauseHistory {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #backoffMs = 0;
  #lastPauseMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** A timeout that outlasts the recent pauses; 0 without any. */
  get backoffMs(): number {
    return this.#clock.monotonicMs() - this.#lastPauseMs < calmTimeouts * this.#timeoutMs ? this.#backoffMs : 0;
  }

  /** Records a silence that has ended. One that was too short for an alarm, or too long for a pause, is ignored. */
  record(silentMs: number): void {
    const { backoffMs } = this;
    if (silentMs < this.#timeoutMs || silentMs >= Math.max(pauseTimeouts * this.#timeoutMs, 2 * backoffMs)) return;
    this.#backoffMs = Math.max(backoffMs, 2 * silentMs);
    this.#lastPauseMs = this.#clock.monotonicMs();
  }
}

export interface SilenceOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly pauses: PauseHistory;
  /** Recent pauses and a slow link extend the timeout up to this. */
  readonly timeoutMsMax: number;
  /** Makes a call that the peer serves from memory. Rejects if no response arrives. */
  readonly probe: () => Promise<unknown>;
}

/**
 * - `awaited`: something waits for the peer, so it is probed as soon as it is quiet.
 * - `watched`: it is probed at a low rate.
 * - `none`: only a silence that has begun is followed to its end.
 */
export type PeerInterest = "awaited" | "watched" | "none";

/** `overdue` is an early warning; `silent` has lasted for the timeout. */
export type PeerSilence = "responsive" | "overdue" | "silent";

export class SilenceDetector {
  readonly #options: SilenceOptions;
  readonly #tickMs: number;
  #isHeard = false;
  #isProbing = false;
  /** Since the peer was last heard. */
  #quietMs = 0;
  /** Since the first probe after that; undefined before it. */
  #silentMs: number | undefined;
  /** The duration of the last probe, if it was overdue; otherwise 0. */
  #latencyMs = 0;

  constructor(options: SilenceOptions) {
    this.#options = options;
    this.#tickMs = options.timeoutMs / ticksPerTimeout;
  }

  get state(): PeerSilence {
    if (this.#isHeard || this.#silentMs === undefined) return "responsive";
    if (this.#silentMs >= this.timeoutMs) return "silent";
    return this.#silentMs >= overdueTicks * this.#tickMs ? "overdue" : "responsive";
  }

  /** The timeout in effect. */
  get timeoutMs(): number {
    const { timeoutMs, timeoutMsMax, pauses } = this.#options;
    return Math.max(timeoutMs, Math.min(timeoutMsMax, Math.max(timeoutMs + 2 * this.#latencyMs, pauses.backoffMs)));
  }

  /** Records any message from the peer. Cheap enough for the data path. */
  heard(): void {
    this.#isHeard = true;
  }

  /** @param awakeMs from `tickWhileAwake`. */
  tick(awakeMs: number, interest: PeerInterest): void {
    if (awakeMs < 0) this.#options.pauses.record(-awakeMs);
    if (this.#isHeard) {
      this.#endSilence();
      // A second probe tells a slow link from a pause that is over.
      if (this.#latencyMs > 0) void this.#probe();
      return;
    }
    this.#quietMs += Math.abs(awakeMs);
    if (this.#silentMs !== undefined) this.#silentMs = Math.max(0, this.#silentMs + awakeMs);
    else if (interest === "awaited" || (interest === "watched" && this.#quietMs >= idleTicks * this.#tickMs))
      this.#silentMs = 0;
    if (this.#silentMs !== undefined) void this.#probe();
  }

  /** Call before discarding the detector, so that a pause that has just ended is recorded. */
  close(): void {
    if (this.#isHeard) this.#endSilence();
  }

  #endSilence(): void {
    this.#options.pauses.record(this.#silentMs ?? 0);
    this.#isHeard = false;
    this.#quietMs = 0;
    this.#silentMs = undefined;
  }

  async #probe(): Promise<void> {
    if (this.#isProbing) return;
    const { clock, probe } = this.#options;
    const sentMs = clock.monotonicMs();
    this.#isProbing = true;
    const hasResponded = await probe().then(
      () => true,
      () => false,
    );
    this.#isProbing = false;
    if (!hasResponded) return;
    const latencyMs = clock.monotonicMs() - sentMs;
    this.#latencyMs = latencyMs >= overdueTicks * this.#tickMs ? latencyMs : 0;
    this.heard();
  }
}
