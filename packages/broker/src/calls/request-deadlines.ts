// Expires pending requests in one periodic check. Most writes finish in about a millisecond, so a timer per
// request would be wasteful.

import { type Failure, renewedSet } from "@varve/model";
import { alignedDelayMs, type Clock, type Timer } from "@varve/runtime";

export interface PendingRequest {
  readonly startedMs: number;
  readonly deadlineMs: number;
  /** Called once if the request is still pending after its deadline, or with the `failure` that ends it sooner. */
  expire(failure?: Failure): void;
  /** Called at each periodic check of the deadlines, once the request has been pending for a second. */
  onLate?(): void;
}

/** How often the deadlines of pending requests are checked. A request may expire up to this much late. */
export const sweepIntervalMs = 100;
const lateMs = 1_000;

export class RequestDeadlines {
  readonly #clock: Clock;
  #pending = new Set<PendingRequest>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#pending.size;
  }

  add(request: PendingRequest): void {
    this.#pending.add(request);
    if (this.#timer === undefined) this.#scheduleSweep();
  }

  remove(request: PendingRequest): void {
    this.#pending.delete(request);
    this.#pending = renewedSet(this.#pending);
  }

  /** Fails the requests that have been pending for `ageMs`. @returns whether there were any. */
  failOverdue(ageMs: number, failure: Failure): boolean {
    const nowMs = this.#clock.monotonicMs();
    const overdue = [...this.#pending].filter(({ startedMs }) => nowMs - startedMs >= ageMs);
    for (const request of overdue) if (this.#pending.delete(request)) request.expire(failure);
    return overdue.length > 0;
  }

  /** Expires all pending requests. */
  close(): void {
    this.#timer?.cancel();
    for (const request of [...this.#pending]) request.expire();
    this.#pending.clear();
  }

  #scheduleSweep(): void {
    this.#timer = this.#clock.setTimer(alignedDelayMs(this.#clock, sweepIntervalMs), () => this.#sweep());
  }

  #sweep(): void {
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    for (const request of [...this.#pending]) {
      if (request.deadlineMs <= nowMs) {
        this.#pending.delete(request);
        request.expire();
      } else if (nowMs - request.startedMs >= lateMs) request.onLate?.();
    }
    if (this.#pending.size > 0) this.#scheduleSweep();
  }
}
