// A node's simulated clock, with offset, drift and jumps. Correctness must not depend on clocks.

import type { Clock, Timer } from "@varve/runtime";
import type { Incarnation } from "./incarnation.ts";
import { quiet, type ScheduledEvent, type Scheduler } from "./scheduler.ts";

/** 2026-01-01T00:00:00Z: when every simulation begins. */
export const simulationStartMs = 1_767_225_600_000;

/** The minimum timer delay, as in Node. */
const timerDelayMsMin = 1;
/** The simulated duration of one event loop iteration. */
const deferDelayMs = 0.002;

/** A machine's hardware clock. It keeps running across process restarts. */
export class MachineClock {
  readonly #scheduler: Scheduler;
  #rate = 1;
  #anchorMs = 0;
  #anchorLocalMs = 0;
  #wallOffsetMs = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** The speed of the machine's clock, in local milliseconds per simulated millisecond. */
  get rate(): number {
    return this.#rate;
  }

  /** Sets the drift from now on: 1.1 runs 10% fast. */
  setRate(rate: number): void {
    this.#anchorLocalMs = this.localMs;
    this.#anchorMs = this.#scheduler.nowMs;
    this.#rate = rate;
  }

  /** Steps the wall clock; a negative value steps it back. */
  jump(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** The machine's monotonic time, which drifts with `rate` but is unaffected by `jump`. */
  get localMs(): number {
    return this.#anchorLocalMs + (this.#scheduler.nowMs - this.#anchorMs) * this.#rate;
  }

  get wallMs(): number {
    return Math.floor(simulationStartMs + this.localMs + this.#wallOffsetMs);
  }
}

/** The simulated clock and timers of one process. */
export class SimClock implements Clock {
  readonly #incarnation: Incarnation;
  readonly #machine: MachineClock;
  readonly #readCostMs: number;
  readonly #startMs: number;
  #lastMs = 0;

  /**
   * Creates the clock of one process on a simulated machine.
   * @param readCostMs added by each monotonic read, so that time-sliced loops exhaust their budget.
   */
  constructor(incarnation: Incarnation, machine: MachineClock, readCostMs: number) {
    this.#incarnation = incarnation;
    this.#machine = machine;
    this.#readCostMs = readCostMs;
    this.#startMs = machine.localMs;
  }

  wallMs(): number {
    return this.#machine.wallMs;
  }

  monotonicMs(): number {
    this.#lastMs = Math.max(this.#lastMs + this.#readCostMs, this.#machine.localMs - this.#startMs);
    return this.#lastMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const nowMs = Math.max(this.#lastMs, this.#machine.localMs - this.#startMs);
    return new SimTimer(
      this.#incarnation,
      this.#machine,
      this.#startMs + nowMs + Math.max(timerDelayMsMin, delayMs),
      callback,
    );
  }

  defer(callback: () => void): void {
    this.#incarnation.scheduler.afterInOrder(deferDelayMs, () => this.#incarnation.deliver(callback));
  }
}

/** A simulated timer, which fires when the machine's drifting clock reaches its deadline. */
class SimTimer implements Timer {
  readonly #incarnation: Incarnation;
  readonly #machine: MachineClock;
  readonly #deadlineLocalMs: number;
  readonly #callback: () => void;
  #event: ScheduledEvent | undefined;

  constructor(incarnation: Incarnation, machine: MachineClock, deadlineLocalMs: number, callback: () => void) {
    this.#incarnation = incarnation;
    this.#machine = machine;
    this.#deadlineLocalMs = deadlineLocalMs;
    this.#callback = callback;
    this.#event = this.#schedule();
    incarnation.pendingTimers += 1;
  }

  cancel(): void {
    this.#event?.cancel();
    this.#end();
  }

  #end(): void {
    if (this.#event !== undefined) this.#incarnation.pendingTimers -= 1;
    this.#event = undefined;
  }

  #schedule(): ScheduledEvent {
    const delayMs = (this.#deadlineLocalMs - this.#machine.localMs) / this.#machine.rate;
    return this.#incarnation.scheduler.after(Math.max(deferDelayMs, delayMs), () => this.#due());
  }

  #due(): typeof quiet | undefined {
    if (!this.#incarnation.alive) return quiet;
    if (this.#deadlineLocalMs - this.#machine.localMs > deferDelayMs) {
      // The clock was slowed down while the timer ran.
      this.#event = this.#schedule();
      return quiet;
    }
    // A stalled process can still cancel the timer before delivery.
    return this.#incarnation.deliver(() => {
      if (this.#event === undefined) return;
      const { scheduler, node } = this.#incarnation;
      scheduler.trace.event(scheduler.nowMs, "clock.timer", node);
      this.#end();
      this.#callback();
    });
  }
}
