// A background step that runs on request, never twice at once, and backs off after a failure.

import { type Failure, failureOf } from "@varve/model";
import { Backoff, type Logger } from "@varve/runtime";
import { StoreThrottledError } from "@varve/tiered";
import type { TieringContext } from "./context.ts";

const backoffMsMin = 250;
const backoffMsMax = 10_000;
/** Health and the log report a task that has failed for this long. */
const reportAfterMs = 5_000;

export interface RetriedTaskOptions extends Pick<TieringContext, "clock" | "entropy"> {
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

export interface TaskFailure extends Failure {
  /** Set if the store has throttled the task: what the store asks for, in words that name no object. */
  readonly throttling: string | undefined;
}

export class RetriedTask {
  /** What the task does, as the words that follow "cannot" in a message, such as "upload segments". */
  readonly action: string;
  readonly #options: RetriedTaskOptions;
  readonly #step: () => Promise<unknown>;
  #isRunning = false;
  #failing: { failure: TaskFailure; count: number; sinceMs: number; retryAtMs: number; isLogged: boolean } | undefined;

  /**
   * Creates a background task that is retried with a backoff.
   * @param step returns "more" to run again at once. It may throw `ClusterError`.
   */
  constructor(action: string, options: RetriedTaskOptions, step: () => Promise<unknown>) {
    this.action = action;
    this.#options = options;
    this.#step = step;
  }

  /** The latest failure, if the task has not succeeded for a while. */
  get failure(): TaskFailure | undefined {
    if (this.#failing === undefined) return undefined;
    const { failure, sinceMs, isLogged } = this.#failing;
    // A burst of throttling is routine, and may have ended during the backoff. So it counts only once an attempt has
    // failed after `reportAfterMs`, which is also when it is logged.
    if (failure.throttling !== undefined && !isLogged) return undefined;
    return this.#options.clock.monotonicMs() - sinceMs >= reportAfterMs ? failure : undefined;
  }

  /** Starts a step, unless one is running or the task is backing off. */
  request(): void {
    const { clock, signal } = this.#options;
    if (this.#isRunning || signal.aborted || clock.monotonicMs() < (this.#failing?.retryAtMs ?? 0)) return;
    void this.#run();
  }

  async #run(): Promise<void> {
    const { clock, signal } = this.#options;
    this.#isRunning = true;
    for (let hasMore = true; hasMore && !signal.aborted;) {
      const startedMs = clock.monotonicMs();
      try {
        hasMore = (await this.#step()) === "more";
        this.#failing = undefined;
      } catch (error) {
        hasMore = false;
        const throttling = error instanceof StoreThrottledError ? error.summary : undefined;
        this.#noteFailure({ ...failureOf(error), throttling }, startedMs);
      }
    }
    this.#isRunning = false;
  }

  #noteFailure(failure: TaskFailure, startedMs: number): void {
    const { clock, entropy, logger, signal } = this.#options;
    if (signal.aborted) return;
    const { count, sinceMs, isLogged } = this.#failing ?? { count: 0, sinceMs: startedMs, isLogged: false };
    const retryAtMs = clock.monotonicMs() + new Backoff(entropy, backoffMsMin, backoffMsMax).delayMs(count + 1);
    this.#failing = { failure, count: count + 1, sinceMs, retryAtMs, isLogged };
    if (isLogged || clock.monotonicMs() - sinceMs < reportAfterMs) return;
    this.#failing.isLogged = true;
    logger.warn(`tiered storage cannot ${this.action}; retrying`, { code: failure.code, reason: failure.message });
  }
}
