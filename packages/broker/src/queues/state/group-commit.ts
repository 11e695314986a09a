// Group commit: one write at a time, shared by all callers that asked before it began.

import { invariant } from "@varve/model";
import type { Clock } from "@varve/runtime";

/** Runs one write at a time, and lets all callers that asked before a write began share it. */
export class GroupCommit {
  readonly #clock: Clock;
  readonly #write: () => Promise<void>;
  /** The result of the write that has been requested but has not begun, if any. */
  #next: PromiseWithResolvers<void> | undefined;
  /** The result of the write in flight. Invariant: there is at most one, or older state could overwrite newer. */
  #running: PromiseWithResolvers<void> | undefined;

  /**
   * Creates an idle group commit.
   * @param write stores the changes made so far. After it has failed, it must fail every time.
   */
  constructor(clock: Clock, write: () => Promise<void>) {
    this.#clock = clock;
    this.#write = write;
  }

  get isIdle(): boolean {
    return (this.#next ?? this.#running) === undefined;
  }

  /** Resolves when a write that began after this call is done. */
  commit(): Promise<void> {
    if (this.#next === undefined) {
      this.#next = Promise.withResolvers();
      // Deferred, so that requests that arrived together join the same write.
      if (this.#running === undefined) this.#clock.defer(this.#start);
    }
    return this.#next.promise;
  }

  readonly #start = (): void => {
    invariant(this.#running === undefined, "two state writes of a queue are in flight");
    this.#running = this.#next;
    this.#next = undefined;
    this.#write().then(this.#succeeded, this.#failed);
  };

  readonly #succeeded = (): void => this.#end().resolve();
  readonly #failed = (error: unknown): void => this.#end().reject(error);

  #end(): PromiseWithResolvers<void> {
    const ended = this.#running!;
    this.#running = undefined;
    if (this.#next !== undefined) this.#clock.defer(this.#start);
    return ended;
  }
}
