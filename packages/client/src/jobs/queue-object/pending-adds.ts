// Counts the adds in progress on a client's queue objects, so that its `close` can wait for them.

import { closedError } from "../../connection/brokers/brokers.ts";

export class PendingAdds {
  #count = 0;
  #drained: PromiseWithResolvers<void> | undefined;

  /** @throws {ClusterError} once `drain` has been called. */
  begin(): void {
    if (this.#drained !== undefined) throw closedError();
    this.#count += 1;
  }

  end(): void {
    this.#count -= 1;
    if (this.#count === 0) this.#drained?.resolve();
  }

  /** Resolves when the adds in progress have ended. */
  drain(): Promise<void> {
    this.#drained ??= Promise.withResolvers();
    if (this.#count === 0) this.#drained.resolve();
    return this.#drained.promise;
  }
}
