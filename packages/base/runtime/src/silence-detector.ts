// Detects a peer that hangs with its connections open, by probing it while nothing else is heard
// from it. See docs/decisions/0031-hung-nodes.md.

import { type Clock, type Timer, untilTickMs } from "./clock.ts";

const ticksPerTimeout = 10;
/** A timer tick that comes after more than this many intervals shows that this process was stalled. */
const stalledTicks = 2.5;
/** After this many timer ticks without a response, a liveness request to a peer is overdue. */
const overdueTicks = 2;
/** The number of timer ticks between liveness requests to an idle peer. */
const idleTicks = 8;
/** A peer that responds again within this many timeouts counts as having paused, and not as having failed. */
const pauseTimeouts = 3;
/** How long an observed stall of a node extends the timeouts for other nodes, as a multiple of the timeout. */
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
    timer = clock.setTimer(untilTickMs(clock, tickMs), tick);
    onTick(elapsedMs > stalledTicks * tickMs ? -elapsedMs : elapsedMs);
  };
  let timer = clock.setTimer(untilTickMs(clock, tickMs), tick);
  return { cancel: () => timer.cancel() };
}

/**
 * The pauses that one observer has seen lately, of its peers or of itself. What pauses one node, such
 * as a CPU quota or a busy host, usually pauses the others too, so a pause extends their timeouts. It
 * does not extend that of the peer itself: a node that is the only one to pause is degraded.
 */
export class PauseHistory {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /**
   * For each peer that has paused lately: twice its longest pause, and when it last paused. The key is the node
   * id, or undefined for the observing node.
   */
  readonly #pauses = new Map<number | undefined, { readonly backoffMs: number; readonly atMs: number }>();

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** Returns a liveness timeout for `peer` that outlasts the recent stalls of the other nodes; 0 if there were none. */
  backoffMs(peer?: number): number {
    let longestMs = 0;
    for (const [paused, { backoffMs, atMs }] of this.#pauses) {
      if (this.#clock.monotonicMs() - atMs >= calmTimeouts * this.#timeoutMs) this.#pauses.delete(paused);
      else if (paused === undefined || paused !== peer) longestMs = Math.max(longestMs, backoffMs);
    }
    return longestMs;
  }

  /**
   * Records that a node has responded again after `silentMs`. A silence that was too short for an alarm, or too
   * long for a mere pause, is ignored.
   * @param peer omit for a pause of the observing node.
   */
  record(silentMs: number, peer?: number): void {
    if (silentMs < this.#timeoutMs) return;
    if (silentMs >= Math.max(pauseTimeouts * this.#timeoutMs, 2 * this.backoffMs(peer))) return;
    const backoffMs = Math.max(this.#pauses.get(peer)?.backoffMs ?? 0, 2 * silentMs);
    this.#pauses.set(peer, { backoffMs, atMs: this.#clock.monotonicMs() });
  }
}

export interface SilenceOptions {
  readonly clock: Clock;
  /** The id of the watched node. */
  readonly peer: number;
  readonly timeoutMs: number;
  readonly pauses: PauseHistory;
  /** Recent pauses and a slow link extend the timeout up to this. */
  readonly timeoutMsMax: number;
  /** Checks that the peer is alive, with a call that it serves from memory. Rejects if no response arrives. */
  readonly probe: () => Promise<unknown>;
}

/**
 * How closely a peer is watched for hangs. An "awaited" peer has something waiting for it, and gets a liveness
 * request as soon as it is quiet. A "watched" one gets them at a low rate. With "none", only a silence that has
 * begun is followed to its end.
 */
export type PeerInterest = "awaited" | "watched" | "none";

/** Whether a peer responds. "overdue" is an early warning; a "silent" peer has not responded for the whole timeout. */
export type PeerSilence = "responsive" | "overdue" | "silent";

export class SilenceDetector {
  readonly #options: SilenceOptions;
  readonly #tickMs: number;
  #isHeard = false;
  #isProbing = false;
  /** The time since the peer was last heard from. */
  #quietMs = 0;
  /** The time since the first liveness request that the peer has not responded to; undefined if there is none. */
  #silentMs: number | undefined;
  /** How much earlier than this detector another observer noticed the current silence, at least. */
  #missedMs = 0;
  /** The duration of the last liveness request, if it was overdue; otherwise 0. */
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

  /** How long the peer may currently be silent, including extensions for recent pauses and a slow link. */
  get timeoutMs(): number {
    const { timeoutMs, timeoutMsMax, pauses, peer } = this.#options;
    const extendedMs = Math.max(timeoutMs + 2 * this.#latencyMs, pauses.backoffMs(peer));
    return Math.max(timeoutMs, Math.min(timeoutMsMax, extendedMs));
  }

  /** Records any message from the peer. Cheap enough for the data path. */
  heard(): void {
    this.#isHeard = true;
  }

  /**
   * Records that another observer already finds the peer silent. A detector that starts late, like that of a new
   * active controller, would otherwise take the end of a long hang for a short pause, and extend other timeouts.
   */
  noteSilentElsewhere(): void {
    if (this.#silentMs === undefined) return;
    this.#missedMs = Math.max(this.#missedMs, this.#options.timeoutMs - this.#silentMs);
  }

  /**
   * Advances the detector's time, and sends the peer a liveness request if one is due.
   * @param awakeMs from `tickWhileAwake`.
   */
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

  /** Adds the peer's stall to the `PauseHistory`, if one has just ended. Call it before discarding the detector. */
  close(): void {
    if (this.#isHeard) this.#endSilence();
  }

  #endSilence(): void {
    const { pauses, peer, timeoutMs } = this.#options;
    const silentMs = this.#silentMs ?? 0;
    // Another observer's link may be broken, so its report alone proves no pause.
    if (silentMs >= timeoutMs) pauses.record(silentMs + this.#missedMs, peer);
    this.#missedMs = 0;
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
