// Runs the connections' deferred work after each turn's I/O, in order of arrival and in short steps.

import { type Clock, stepBudgetMs } from "@varve/runtime";

export interface ScheduledConnection {
  /** Handles waiting input and makes deferred calls to the handler. */
  advance(): void;
  flush(): void;
}

export class ConnectionScheduler {
  readonly #clock: Clock;
  readonly #afterTurn: () => void;
  #advancing: ScheduledConnection[] = [];
  #flushing: ScheduledConnection[] = [];
  #isScheduled = false;

  constructor(clock: Clock, afterTurn: () => void) {
    this.#clock = clock;
    this.#afterTurn = afterTurn;
  }

  advanceSoon(connection: ScheduledConnection): void {
    this.#advancing.push(connection);
    this.#schedule();
  }

  flushSoon(connection: ScheduledConnection): void {
    this.#flushing.push(connection);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(this.#run);
  }

  readonly #run = (): void => {
    this.#advancing = this.#step(this.#advancing, advance);
    this.#flushing = this.#step(this.#flushing, flush);
    this.#isScheduled = false;
    this.#afterTurn();
    if (this.#advancing.length + this.#flushing.length > 0) this.#schedule();
  };

  /**
   * Visits queued connections for one time slice.
   * @returns those that did not get their turn, and those that were added meanwhile.
   */
  #step(queue: ScheduledConnection[], visit: (connection: ScheduledConnection) => void): ScheduledConnection[] {
    const count = queue.length;
    if (count === 0) return queue;
    const endMs = this.#clock.monotonicMs() + stepBudgetMs;
    let at = 0;
    do visit(queue[at++] as ScheduledConnection);
    while (at < count && this.#clock.monotonicMs() < endMs);
    return queue.slice(at);
  }
}

const advance = (connection: ScheduledConnection): void => connection.advance();
const flush = (connection: ScheduledConnection): void => connection.flush();
