// Shares a node's time for parsing and comparing schemas among callers, and leaves at least half to the broker.

import { FairQueue } from "@varve/gateway";
import { addCount, ClusterError } from "@varve/model";
import { type Clock, sleep, stepBudgetMs, turn } from "@varve/runtime";
import { parsingAtOnceMax, parsingPerCallerMax } from "./limits.ts";

export class ParsingQueue {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<() => void>();
  readonly #countOfHolder = new Map<string, number>();
  #running = 0;
  #rested: Promise<void> = Promise.resolve();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs an operation that loads and parses schemas. Only a few run at once, and the waiting users are served
   * round-robin.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED if the caller has too many in progress.
   */
  async admit<Result>(holder: string, operation: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
    if ((this.#countOfHolder.get(holder) ?? 0) >= parsingPerCallerMax)
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `${parsingPerCallerMax} of this user's schemas are waiting`);
    addCount(this.#countOfHolder, holder, 1);
    if (this.#running < parsingAtOnceMax) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.add(holder, resolve));
    try {
      signal.throwIfAborted();
      return await operation();
    } finally {
      addCount(this.#countOfHolder, holder, -1);
      this.#passSlot();
    }
  }

  /**
   * Runs one synchronous computation on schemas. The next one waits for as long as this one took, which leaves the
   * event loop time for other work.
   */
  step<Result>(compute: () => Result, signal: AbortSignal): Promise<Result> {
    let tookMs = 0;
    const result = this.#rested.then(() => {
      signal.throwIfAborted();
      const startMs = this.#clock.monotonicMs();
      try {
        return compute();
      } finally {
        tookMs = this.#clock.monotonicMs() - startMs;
      }
    });
    const rest = () => (tookMs > stepBudgetMs ? sleep(this.#clock, tookMs) : turn(this.#clock));
    this.#rested = result.then(rest, rest);
    return result;
  }

  #passSlot(): void {
    const next = this.#waiting.drain().next().value;
    if (next === undefined) this.#running--;
    else next();
  }
}
