// The calls of one handler that wait for their outcomes, and the order in which they get them.

import type { StepRequest, WaitRequest } from "./step-calls.ts";
import { keyOf, type NewEntry, outcomeOf, type StepHistory, type StepState } from "./step-history.ts";
import { StepUseError } from "./step-types.ts";

/** A call of the handler that has not got its outcome yet. */
export interface Call extends PromiseWithResolvers<unknown> {
  readonly request: StepRequest | WaitRequest;
  readonly key: string;
  /** The order of the last failure that the handler had got before this call; -1 if none. */
  readonly follows: number;
  isRunning: boolean;
  /** The end of an attempt, until it is stored. */
  attempted: NewEntry | undefined;
}

export interface Outcome {
  readonly call: Call;
  readonly state: StepState;
  readonly order: number;
  /** The outcome's `order`, or for a failure that has waited for other steps, the last of their orders. */
  readonly position: number;
  /** Whether the handler may go on to compensate: this is a failure, or a sleep or wait that has overtaken one. */
  readonly mayCompensate: boolean;
}

/**
 * Outcomes come in the order of the log, except that a step's failure waits until no other step runs or retries.
 * `Promise.all` rejects at the first failure, and a step beside it could otherwise take effect after the `catch` has
 * compensated.
 */
export class OpenCalls implements Iterable<Call> {
  /** The keys of all calls that the handler has made. */
  readonly made: Set<string> = new Set();
  /** The order of the last failure that the handler had got at its last call; -1 if none. */
  handled = -1;
  readonly #open = new Set<Call>();
  /** The order of the last failure that the handler has got, or of a sleep or wait that has overtaken one; or -1. */
  #failure = -1;

  get size(): number {
    return this.#open.size;
  }

  [Symbol.iterator](): Iterator<Call> {
    return this.#open.values();
  }

  /** @throws {StepUseError} if the call repeats another. */
  add(request: Call["request"], resolvers: PromiseWithResolvers<unknown>): void {
    const key = keyOf(request);
    this.#checkIsNew(request, key);
    this.made.add(key);
    this.handled = this.#failure;
    this.#open.add({ ...resolvers, request, key, follows: this.#failure, isRunning: false, attempted: undefined });
  }

  /** The stored outcome that the handler is to get next. */
  next(history: StepHistory): Outcome | undefined {
    let failure: Outcome | undefined;
    let other: Outcome | undefined;
    let stepsEnd = -1;
    for (const call of this.#open) {
      const state = history.steps.get(call.key);
      const outcome = outcomeOf(state);
      const order = outcome?.order ?? Number.POSITIVE_INFINITY;
      if (call.request.kind === "step") stepsEnd = Math.max(stepsEnd, order);
      const isFailure = outcome?.type === "failure";
      if (order >= ((isFailure ? failure : other)?.order ?? Infinity)) continue;
      const found = { call, state: state!, order, position: order, mayCompensate: isFailure };
      if (isFailure) failure = found;
      else other = found;
    }
    if (failure === undefined) return other;
    if (stepsEnd < (other?.order ?? Infinity)) return { ...failure, position: stepsEnd };
    return other && { ...other, mayCompensate: other.call.request.kind !== "step" && failure.order < other.order };
  }

  /** Notes that the handler gets this outcome. */
  close({ call, order, mayCompensate }: Outcome): void {
    this.#open.delete(call);
    if (mayCompensate) this.#failure = Math.max(this.#failure, order);
  }

  #checkIsNew(request: Call["request"], key: string): void {
    const name = JSON.stringify(request.name);
    if (this.made.has(key)) {
      const remedy = request.kind === "wait" ? "give each its own with the option name" : "in a loop, add the index";
      throw new StepUseError(`the job has two ${request.kind}s named ${name}; ${remedy}`);
    }
    if (request.kind !== "wait") return;
    for (const { request: other } of this.#open) {
      if (other.kind !== "wait" || other.event !== request.event) continue;
      const problem = `wait ${name} began while wait ${JSON.stringify(other.name)} was still waiting for the same event`;
      throw new StepUseError(
        `${problem}; give that one a timeoutMs in place of a race, or keep its promise and reuse it`,
      );
    }
  }
}
