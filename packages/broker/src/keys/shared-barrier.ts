// One read barrier for all callers that arrive while the previous one is in flight.

import type { Failure } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { awaitCurrentMetadata, type BarrierContext } from "../metadata/read-barrier.ts";

/** A barrier has its own time limit, and outlives a caller that gives up. */
const never = new AbortController().signal;

export class SharedBarrier {
  readonly #context: BarrierContext;
  #running: Promise<unknown> | undefined;
  #next: Promise<Failure | undefined> | undefined;

  constructor(context: BarrierContext) {
    this.#context = context;
  }

  /** Waits as `awaitCurrentMetadata` does. A barrier that began before the call would prove nothing. */
  pass(signal: AbortSignal): Promise<Failure | undefined> {
    if (this.#running !== undefined) this.#next ??= this.#running.then(() => this.#start());
    return untilAborted(this.#next ?? this.#start(), signal);
  }

  #start(): Promise<Failure | undefined> {
    this.#next = undefined;
    const barrier = awaitCurrentMetadata(this.#context, never).finally(() => {
      this.#running = undefined;
    });
    this.#running = barrier;
    return barrier;
  }
}
