// A crash takes a whole process, so the workers of one client take turns to run their suspects, and
// the others acquire nothing meanwhile.

export interface TurnTaker {
  /** Whether a crash now would be blamed on a suspect, or would lose a request or an ack in flight. */
  readonly isUnsettled: boolean;
  /** Whether it has running or prefetched jobs. */
  readonly holdsJobs: boolean;
  wake(): void;
  /** Withdraws its standing credit. */
  interrupt(): void;
}

export class SuspectTurns {
  readonly takers: Set<TurnTaker> = new Set();
  #holder: TurnTaker | undefined;

  /** Whether another worker has the turn. */
  excludes(taker: TurnTaker): boolean {
    return this.#holder !== undefined && this.#holder !== taker;
  }

  /** Call only if `excludes` is false. */
  take(taker: TurnTaker): void {
    this.#holder = taker;
  }

  /** Ends the worker's turn, if it has it. */
  pass(taker: TurnTaker): void {
    if (this.#holder !== taker) return;
    this.#holder = undefined;
    for (const other of this.takers) other.wake();
  }
}
