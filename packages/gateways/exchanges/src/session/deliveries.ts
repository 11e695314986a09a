// Tracks a session's deliveries until their verdicts are durable, and applies `x-consumer-timeout`.

import type { DeliveryEnd } from "@varve/gateway";
import type { Timer } from "@varve/runtime";
import type { Delivery } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Queue } from "../topology/contract.ts";
import { describe } from "../topology/names.ts";
import type { Tasks } from "../topology/tasks.ts";

type Stored = (failure: ExchangeError | undefined) => void;

/** The verdicts between two calls of `settled`. */
interface Generation {
  pending: number;
  done: (() => void) | undefined;
}

/** Most deliveries need neither. */
interface Watch {
  readonly timer: Timer | undefined;
  readonly ended: (() => void) | undefined;
}

export class Deliveries {
  readonly #tasks: Tasks;
  readonly #unsettled = new Map<Delivery, Watch | undefined>();
  #generation: Generation = { pending: 0, done: undefined };
  #earlier: Promise<unknown> | undefined;

  constructor(tasks: Tasks) {
    this.#tasks = tasks;
  }

  get hasUnsettled(): boolean {
    return this.#unsettled.size > 0;
  }

  /** @param ended called once its verdict is durable or has failed. */
  track(delivery: Delivery, queue: Queue, timedOut: (error: ExchangeError) => void, ended?: () => void): Delivery {
    const timeoutMs = queue.rules.consumerTimeoutMs;
    const timer =
      timeoutMs === undefined ? undefined : this.#tasks.after(timeoutMs, () => timedOut(timeoutError(queue)));
    this.#unsettled.set(delivery, timer || ended ? { timer, ended } : undefined);
    const { count, isRedelivered } = delivery;
    return { count, isRedelivered, settle: (verdict, stored) => this.#settle(delivery, verdict, stored) };
  }

  /** In the order of their delivery. */
  abandonAll(): void {
    for (const delivery of this.#unsettled.keys()) this.#settle(delivery, "abandon", undefined);
  }

  async settled(): Promise<void> {
    const generation = this.#generation;
    if (generation.pending > 0) {
      this.#generation = { pending: 0, done: undefined };
      const done = new Promise<void>((resolve) => (generation.done = resolve));
      this.#earlier = this.#earlier?.then(() => done) ?? done;
    }
    await this.#earlier;
  }

  #settle(delivery: Delivery, verdict: DeliveryEnd, stored: Stored | undefined): void {
    const watch = this.#unsettled.get(delivery);
    watch?.timer?.cancel();
    if (!this.#unsettled.delete(delivery)) return;
    const generation = this.#generation;
    generation.pending += 1;
    const ended: Stored = (failure) => {
      generation.pending -= 1;
      if (generation.pending === 0) generation.done?.();
      watch?.ended?.();
      stored?.(failure);
    };
    delivery.settle(verdict, ended, stored === undefined);
  }
}

/** It starts with RabbitMQ's words. */
function timeoutError({ virtualHost, name, rules }: Queue): ExchangeError {
  const cause = `${describe("queue", virtualHost, name)} has an x-consumer-timeout of ${rules.consumerTimeoutMs} ms`;
  return new ExchangeError("precondition", `delivery acknowledgement timed out: ${cause}`);
}
