// One incarnation of a process, from boot to crash. All callbacks go through it, so they are
// dropped after a crash and delayed by a stall, and exceptions are attributed to the right node.

import { quiet, type ScheduledEvent, type Scheduler } from "./scheduler.ts";

/** How a simulated process dies. A process crash keeps the page cache; a power loss can also lose unsynced data. */
export type Death = "process" | "power";

export interface IncarnationEvents {
  /** Called when the process is about to run. Everything until the next event is attributed to it. */
  entered(incarnation: Incarnation): void;
  /** The process threw an uncaught exception. */
  failed(incarnation: Incarnation, error: unknown): void;
}

export class Incarnation {
  /** The node's name. */
  readonly node: string;
  /** Counts the node's process starts, from 1. */
  readonly number: number;
  readonly scheduler: Scheduler;
  /** The number of the process's timers that have neither fired nor been cancelled. */
  pendingTimers = 0;
  readonly #events: IncarnationEvents;
  readonly #queued: (() => void)[] = [];
  #alive = true;
  #stalledUntilMs = 0;
  #stallEnd: ScheduledEvent | undefined;

  constructor(node: string, number: number, scheduler: Scheduler, events: IncarnationEvents) {
    this.node = node;
    this.number = number;
    this.scheduler = scheduler;
    this.#events = events;
  }

  get alive(): boolean {
    return this.#alive;
  }

  get stalled(): boolean {
    return this.#stallEnd !== undefined;
  }

  end(): void {
    this.#alive = false;
    this.#queued.length = 0;
    this.#stallEnd?.cancel();
    this.#stallEnd = undefined;
  }

  /** Stalls the event loop, queueing callbacks in order. Of overlapping stalls, the later end wins. */
  stall(durationMs: number): void {
    const untilMs = this.scheduler.nowMs + durationMs;
    if (!this.#alive || untilMs <= this.#stalledUntilMs) return;
    this.#stalledUntilMs = untilMs;
    this.#stallEnd?.cancel();
    this.#stallEnd = this.scheduler.afterInOrder(durationMs, () => {
      this.#stallEnd = undefined;
      for (const run of this.#queued) this.scheduler.afterInOrder(0, () => this.deliver(run));
      this.#queued.length = 0;
      return quiet;
    });
  }

  /** How long the current stall still lasts. Negative without one. */
  get stallLeftMs(): number {
    return this.#stalledUntilMs - this.scheduler.nowMs;
  }

  /** Runs a callback in this process: now, after the current stall, or never if it has crashed. */
  deliver(run: () => void): typeof quiet | undefined {
    if (!this.#alive) return quiet;
    if (this.stalled) {
      this.#queued.push(run);
      return quiet;
    }
    this.#events.entered(this);
    try {
      run();
    } catch (error) {
      this.#events.failed(this, error);
    }
    return undefined;
  }
}

/** Returns a promise that never settles, as the result of an I/O call by a simulated process that has crashed. */
export function never<Value>(): Promise<Value> {
  return new Promise(() => {});
}
