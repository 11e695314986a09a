// Tracks a session's deliveries until their verdicts are durable.

import { closingVerdicts, type Verdict } from "@varve/gateway";
import type { Delivery } from "../contract.ts";
import type { ExchangeError } from "../errors.ts";

type Stored = (failure: ExchangeError | undefined) => void;

/** The verdicts between two calls of `settled`. */
interface Generation {
  pending: number;
  done: (() => void) | undefined;
}

export class Deliveries {
  readonly #unsettled = new Set<Delivery>();
  #generation: Generation = { pending: 0, done: undefined };
  #earlier: Promise<unknown> | undefined;

  get hasUnsettled(): boolean {
    return this.#unsettled.size > 0;
  }

  track(delivery: Delivery): Delivery {
    this.#unsettled.add(delivery);
    const { count, isRedelivered, isLast } = delivery;
    return { count, isRedelivered, isLast, settle: (verdict, stored) => this.#settle(delivery, verdict, stored) };
  }

  /** In the order of their delivery. */
  releaseAll(): void {
    const verdictOf = closingVerdicts();
    for (const delivery of this.#unsettled) this.#settle(delivery, verdictOf(delivery.isLast), undefined);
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

  #settle(delivery: Delivery, verdict: Verdict, stored: Stored | undefined): void {
    if (!this.#unsettled.delete(delivery)) return;
    const generation = this.#generation;
    generation.pending += 1;
    delivery.settle(verdict, (failure) => {
      generation.pending -= 1;
      if (generation.pending === 0) generation.done?.();
      stored?.(failure);
    });
  }
}
