// Group commit: one write at a time, shared by all callers that asked before it began.

import type { Clock } from "@varve/runtime";

export class GroupCommit {
  readonly #clock: Clock;
  readonly #write: () => Promise<void>;
  #next: PromiseWithResolvers<void> | undefined;
  #isWriting = false;

  /** @param write stores the changes made so far. After it has failed, it must fail every time. */
  constructor(clock: Clock, write: () => Promise<void>) {
    this.#clock = clock;
    this.#write = write;
  }

  /** Resolves when a write that began after this call is done. */
  commit(): Promise<void> {
    if (this.#next === undefined) {
      this.#next = Promise.withResolvers();
      if (!this.#isWriting) this.#startSoon();
    }
    return this.#next.promise;
  }

  /** Requests that arrived together join the same write. */
  #startSoon(): void {
    this.#clock.defer(() => {
      const { resolve, reject } = this.#next!;
      const ending =
        <Value>(settle: (value: Value) => void) =>
        (value: Value) => {
          this.#isWriting = false;
          if (this.#next !== undefined) this.#startSoon();
          settle(value);
        };
      this.#next = undefined;
      this.#isWriting = true;
      this.#write().then(ending(resolve), ending(reject));
    });
  }
}
