// Tracks a session's deliveries until their acks are durable, and applies `x-consumer-timeout`.

import type { DeliveryEnd } from "@varve/gateway";
import type { Timer } from "@varve/runtime";
import type { Delivery } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Queue } from "../topology/contract.ts";
import { describe } from "../topology/names.ts";
import type { Tasks } from "../topology/tasks.ts";

type Stored = (failure: ExchangeError | undefined) => void;

/**
 * Counts the acks that were made between two calls of `Deliveries.settled` and are not durable yet, so that the
 * later call can wait for them.
 */
class Generation {
  pending = 0;
  done: (() => void) | undefined;

  readonly stored = (): void => {
    if (--this.pending === 0) this.done?.();
  };
}

/** A delivery's consumer timeout and its completion callback. Most deliveries have neither. */
interface Watch {
  readonly timer: Timer | undefined;
  readonly ended: (() => void) | undefined;
}

/** A delivery that is linked into its session's list of unacknowledged deliveries. */
class TrackedDelivery implements Delivery {
  readonly owner: Deliveries;
  readonly inner: Delivery;
  readonly watch: Watch | undefined;
  previous: TrackedDelivery | undefined;
  next: TrackedDelivery | undefined;

  constructor(owner: Deliveries, inner: Delivery, watch: Watch | undefined) {
    this.owner = owner;
    this.inner = inner;
    this.watch = watch;
  }

  get count(): number {
    return this.inner.count;
  }

  get isRedelivered(): boolean {
    return this.inner.isRedelivered;
  }

  get streamOffset(): number | undefined {
    return this.inner.streamOffset;
  }

  settle(ackType: DeliveryEnd, stored?: Stored): void {
    this.owner.settle(this, ackType, stored);
  }
}

export class Deliveries {
  readonly #tasks: Tasks;
  #first: TrackedDelivery | undefined;
  #last: TrackedDelivery | undefined;
  #generation = new Generation();
  #earlier: Promise<unknown> | undefined;

  constructor(tasks: Tasks) {
    this.#tasks = tasks;
  }

  get hasUnsettled(): boolean {
    return this.#first !== undefined;
  }

  /**
   * Adds a delivery to the session's unsettled ones.
   * @param ended called once its ack is durable or has failed.
   */
  track(
    delivery: Delivery,
    queue: Queue,
    timeoutMs: number | undefined,
    timedOut: (error: ExchangeError) => void,
    ended?: () => void,
  ): Delivery {
    const timer = timeoutMs === undefined ? undefined : this.#startTimer(queue, timeoutMs, timedOut);
    const tracked = new TrackedDelivery(this, delivery, timer || ended ? { timer, ended } : undefined);
    tracked.previous = this.#last;
    if (this.#last === undefined) this.#first = tracked;
    else this.#last.next = tracked;
    this.#last = tracked;
    return tracked;
  }

  /** Gives up all unsettled messages, in the order of their delivery. */
  abandonAll(): void {
    while (this.#first !== undefined) this.#first.settle("abandon");
  }

  async settled(): Promise<void> {
    const generation = this.#generation;
    if (generation.pending > 0) {
      this.#generation = new Generation();
      const done = new Promise<void>((resolve) => (generation.done = resolve));
      this.#earlier = this.#earlier?.then(() => done) ?? done;
    }
    await this.#earlier;
  }

  /** Acknowledges a tracked delivery, as `Delivery.settle` specifies. */
  settle(tracked: TrackedDelivery, ackType: DeliveryEnd, stored: Stored | undefined): void {
    const { previous, next, watch } = tracked;
    if (previous === undefined && tracked !== this.#first) return;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    tracked.previous = tracked.next = undefined;
    watch?.timer?.cancel();
    const generation = this.#generation;
    generation.pending += 1;
    const ended = (watch?.ended ?? stored) ? inOrder(generation.stored, watch?.ended, stored) : generation.stored;
    tracked.inner.settle(ackType, ended, stored === undefined);
  }

  #startTimer(queue: Queue, timeoutMs: number, timedOut: (error: ExchangeError) => void): Timer | undefined {
    return this.#tasks.after(timeoutMs, () => timedOut(timeoutError(queue, timeoutMs)));
  }
}

function inOrder(...callbacks: (Stored | undefined)[]): Stored {
  return (failure) => {
    for (const callback of callbacks) callback?.(failure);
  };
}

/** Builds the error for a delivery whose ack has timed out. Its text starts with RabbitMQ's words. */
function timeoutError({ virtualHost, name, rules }: Queue, timeoutMs: number): ExchangeError {
  const owner = timeoutMs === rules.consumerTimeoutMs ? "" : "the consumer of ";
  const cause = `${owner}${describe("queue", virtualHost, name)} has an x-consumer-timeout of ${timeoutMs} ms`;
  return new ExchangeError("precondition", `delivery acknowledgement timed out: ${cause}`);
}
