// The clock that a server's components get. Its wall time is the machine's plus a correction, and it
// ignores a leap of the machine's clock until `ClockWatch` has judged it. majority.ts explains origins.

import type { Clock } from "@varve/runtime";
import { toleranceMs } from "./majority.ts";

/**
 * How far the wall time may advance after the last check for a clock jump before it is checked again. Most reads
 * of the time thus skip the monotonic clock.
 */
const uncheckedMsMax = 100;

export interface ClockListener {
  /**
   * Called when the machine's wall clock is found to have jumped. The call runs inside the clock read that found
   * the jump, so that read already returns any correction made here.
   */
  onLeap(): void;
  /** The latest wall time that deletions by age may assume; infinite unless the clock is in doubt. */
  deletionLimitMs(): number;
}

export class CheckedClock implements Clock {
  readonly monotonicMs: Clock["monotonicMs"];
  readonly setTimer: Clock["setTimer"];
  readonly defer: Clock["defer"];
  readonly #machine: Clock;
  readonly #listener: ClockListener;
  #checkedAtMs: number;
  #machineOriginMs: number;
  #correctionMs = 0;
  #hasPendingLeap = false;

  constructor(machine: Clock, listener: ClockListener) {
    this.monotonicMs = machine.monotonicMs.bind(machine);
    this.setTimer = machine.setTimer.bind(machine);
    this.defer = machine.defer.bind(machine);
    this.#machine = machine;
    this.#listener = listener;
    this.#checkedAtMs = machine.wallMs();
    this.#machineOriginMs = this.#checkedAtMs - machine.monotonicMs();
  }

  /**
   * The machine's wall time minus its monotonic time, as of the last check. It changes only if the wall clock
   * steps or drifts.
   */
  get machineOriginMs(): number {
    return this.#machineOriginMs;
  }

  /** The corrected wall time minus the monotonic time, as of the last check. */
  get originMs(): number {
    return this.#machineOriginMs + this.#correctionMs;
  }

  /** The correction that `wallMs` adds to the machine's wall time, in whole milliseconds. */
  get correctionMs(): number {
    return this.#correctionMs;
  }

  get hasPendingLeap(): boolean {
    return this.#hasPendingLeap;
  }

  wallMs(): number {
    const machineMs = this.machineMs();
    return machineMs + this.#correctionMs;
  }

  machineMs(): number {
    const machineMs = this.#machine.wallMs();
    const elapsedMs = machineMs - this.#checkedAtMs;
    return elapsedMs >= 0 && elapsedMs < uncheckedMsMax ? machineMs : this.check();
  }

  deletionMs(): number {
    return Math.min(this.wallMs(), this.#listener.deletionLimitMs());
  }

  /** Sets the correction to the machine's wall time, which also resolves a pending clock jump. */
  correct(byMs: number): void {
    this.#correctionMs = Math.round(byMs);
    this.#hasPendingLeap = false;
  }

  /**
   * Detects a jump of the machine's wall clock, by comparing it with the monotonic clock.
   * @returns the machine's wall time.
   */
  check(): number {
    const beforeMs = this.#machineOriginMs;
    const readLeapMs = () => {
      this.#checkedAtMs = this.#machine.wallMs();
      this.#machineOriginMs = this.#checkedAtMs - this.#machine.monotonicMs();
      return Math.round(this.#machineOriginMs - beforeMs);
    };
    // A pause of the process between the two reads looks like a leap, but does not repeat.
    const leapMs = Math.abs(readLeapMs()) > uncheckedMsMax ? readLeapMs() : 0;
    if (Math.abs(leapMs) > toleranceMs) {
      this.#correctionMs -= leapMs;
      this.#hasPendingLeap = true;
      this.#listener.onLeap();
    }
    return this.#checkedAtMs;
  }
}
