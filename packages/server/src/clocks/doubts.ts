// The other times that may be the true one while no majority confirms this node's clock. Deletions go by
// the earliest of them. Each doubt ends after an hour, or a laptop that wakes would never delete again.

import { toleranceMs } from "./majority.ts";

export const doubtMs = 3_600_000;
const leapsMax = 16;

interface Doubt {
  /** Another clock that may be the true one, given as its wall time minus this node's monotonic time. */
  readonly originMs: number;
  /** The monotonic time at which the node stops considering that this other clock may be the true one. */
  readonly untilMs: number;
}

export class Doubts {
  /** The clock as it was before each unconfirmed jump, oldest first. */
  #leaps: readonly Doubt[] = [];
  #peers: Doubt | undefined;

  /**
   * Records a jump of the wall clock that no majority of nodes has confirmed, so that the earlier time may still
   * be the true one. A jump back to the time from before an earlier jump instead cancels the jumps recorded since
   * then.
   */
  noteLeap(fromOriginMs: number, toOriginMs: number, nowMs: number): void {
    const leaps = this.leaps(nowMs);
    const undone = leaps.findIndex(({ originMs }) => Math.abs(originMs - toOriginMs) <= toleranceMs);
    const leap = { originMs: fromOriginMs, untilMs: nowMs + doubtMs };
    this.#leaps = undone >= 0 ? leaps.slice(0, undone) : [...leaps.slice(0, leapsMax - 1), leap];
  }

  /**
   * Records the earliest clock among the peers that disagree with this node, as its wall time minus this node's
   * monotonic time; undefined if all agree. A repeated call does not extend how long that clock counts as possibly
   * true.
   */
  notePeers(originMs: number | undefined, nowMs: number): void {
    this.#peers = originMs === undefined ? undefined : { originMs, untilMs: this.#peers?.untilMs ?? nowMs + doubtMs };
  }

  clear(): void {
    this.#leaps = [];
    this.#peers = undefined;
  }

  leaps(nowMs: number): readonly Doubt[] {
    return this.#leaps.filter(({ untilMs }) => nowMs < untilMs);
  }

  /** The earliest wall time that may be the true one. Infinite if the clock is not in doubt. */
  earliestMs(nowMs: number): number {
    const doubts = this.#leaps.concat(this.#peers ?? []).filter(({ untilMs }) => nowMs < untilMs);
    return Math.max(0, Math.floor(nowMs + Math.min(...doubts.map(({ originMs }) => originMs))));
  }
}
