// Keeps a race's winner the same in each delivery, also if a branch awaits something other than a step.

import type { Clock } from "@varve/runtime";
import { keyOf, type NewEntry, type StepHistory, type StepId } from "./step-history.ts";

/** How much longer than at first a late call may take, before it counts as removed by a deploy. */
const patienceMs = 10_000;
const holdMsMax = 300_000;

/**
 * A call is *late* if the handler makes it while others are open, and not in the turn in which it got an outcome.
 * A later delivery has all outcomes at once, and would pass them on before that call. So the call is stored before
 * it starts, and the outcomes that followed it wait for it.
 */
export class LateCalls {
  readonly #clock: Clock;
  /** The monotonic time of the handler's start. When a branch has begun its await cannot be seen. */
  readonly #startMs: number;
  /** The highest order of an outcome that the handler has got. */
  #passedOrder = -1;
  /** The monotonic time of that, or of the handler's start. */
  #passedAtMs: number;
  /** Whether the calls of this turn are late. Undefined until the turn has a call or an outcome. */
  #isTurnLate: boolean | undefined;
  #unstored: (NewEntry & { readonly type: "called" })[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
    this.#passedAtMs = this.#startMs;
  }

  /** Resolves after the turn in which the handler reacts to this outcome. */
  async noteOutcome(order: number): Promise<void> {
    this.#passedOrder = Math.max(this.#passedOrder, order);
    this.#passedAtMs = this.#clock.monotonicMs();
    await new Promise<void>((resolve) => this.#beginTurn(false, resolve));
  }

  noteCall({ kind, name }: StepId, areOthersOpen: boolean, atMs: number): void {
    if (this.#isTurnLate === undefined) this.#beginTurn(areOthersOpen);
    if (!this.#isTurnLate) return;
    const lateMs = Math.ceil(this.#clock.monotonicMs() - this.#startMs);
    this.#unstored.push({ type: "called", kind, name, after: this.#passedOrder, lateMs, atMs });
  }

  /** The entries of the late calls that the history does not know yet. */
  missingFrom({ called, steps }: StepHistory): readonly NewEntry[] {
    this.#unstored = this.#unstored.filter((entry) => !called.has(keyOf(entry)) && !steps.has(keyOf(entry)));
    return this.#unstored;
  }

  /** How long the outcome with this order must still wait for a late call; 0 if it need not. */
  holdMs({ called }: StepHistory, order: number, madeKeys: ReadonlySet<string>): number {
    let waitMs = 0;
    for (const [key, { after, lateMs }] of called)
      if (after >= this.#passedOrder && after < order && !madeKeys.has(key))
        waitMs = Math.max(waitMs, Math.min(2 * lateMs + patienceMs, holdMsMax));
    return waitMs && Math.max(0, this.#passedAtMs + waitMs - this.#clock.monotonicMs());
  }

  #beginTurn(isLate: boolean, onEnd?: () => void): void {
    this.#isTurnLate = isLate;
    this.#clock.defer(() => {
      this.#isTurnLate = undefined;
      onEnd?.();
    });
  }
}
