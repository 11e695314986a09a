// Group commit: one write at a time, shared by all callers that asked before it began.

import { type Clock, turn } from "@varve/runtime";

export class GroupCommit {
  readonly #clock: Clock;
  readonly #write: () => Promise<void>;
  #last: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  /** @param write stores the changes made so far. After it rejects, so does every later commit. */
  constructor(clock: Clock, write: () => Promise<void>) {
    this.#clock = clock;
    this.#write = write;
  }

  /** Resolves when a write that began after this call is done. */
  commit(): Promise<void> {
    if (this.#next === undefined) {
      this.#next = this.#last.then(async () => {
        // Requests that arrived together join the same write.
        await turn(this.#clock);
        this.#next = undefined;
        await this.#write();
      });
      this.#last = this.#next;
    }
    return this.#next;
  }
}
