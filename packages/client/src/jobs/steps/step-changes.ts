// Lets the loop of one delivery wait until its handler, a step or the job's log has news.

import type { StepDelivery } from "./step-delivery.ts";

/** How long a step runs before its worker also watches for the events that the job waits for. */
const followAfterMs = 20;
const timeoutMsMax = 60_000;

export class StepChanges {
  /** Whether something has changed since `clear`. */
  isPending = false;
  #wake: (() => void) | undefined;

  clear(): void {
    this.isPending = false;
  }

  note(): void {
    this.isPending = true;
    this.#wake?.();
  }

  /** Waits for the next `note`, until an awaited event may have come, or until the time is up. It may return early. */
  async next({ context, log }: StepDelivery, awaitsEvent: boolean, timeoutMs: number = Infinity): Promise<void> {
    const { clock } = context.ports;
    const { promise, resolve } = Promise.withResolvers<void>();
    let poll: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;
    const follow = () => {
      const stop = new AbortController();
      // After a failed poll, the next append finds the event.
      poll = { stop, ended: log.follow(stop.signal).then(resolve, () => {}) };
    };
    const timers = [
      awaitsEvent ? clock.setTimer(followAfterMs, follow) : undefined,
      timeoutMs < Infinity ? clock.setTimer(Math.min(Math.max(0, timeoutMs), timeoutMsMax), resolve) : undefined,
    ];
    this.#wake = resolve;
    await promise;
    this.#wake = undefined;
    for (const timer of timers) timer?.cancel();
    poll?.stop.abort();
    await poll?.ended;
  }
}
