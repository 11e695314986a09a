// Counts the adds in progress on a client's queue objects, so that its `close` can wait for them.

import { closedError } from "../../connection/brokers/brokers.ts";

/**
 * Counts the `add` calls in progress, so that closing the client does not cut them off. It is open until
 * `drain`, and then rejects new adds, which could keep the client from ever closing.
 */
export class PendingAdds {
  #count = 0;
  #drained: PromiseWithResolvers<void> | undefined;

  /**
   * Registers an `add` call in progress; `end` must follow.
   * @throws {ClusterError} if the client is closing.
   */
  begin(): void {
    if (this.#drained !== undefined) throw closedError();
    this.#count += 1;
  }

  end(): void {
    this.#count -= 1;
    if (this.#count === 0) this.#drained?.resolve();
  }

  /** Rejects further `add` calls, and resolves when those in progress have ended. */
  drain(): Promise<void> {
    this.#drained ??= Promise.withResolvers();
    if (this.#count === 0) this.#drained.resolve();
    return this.#drained.promise;
  }
}
