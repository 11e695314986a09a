// Looks for a new active controller while a request to the known one is overdue, so that a
// controller that hangs holds requests up only until the next election.

import { ClusterError } from "@varve/model";
import { anySignal, type Clock, retryUntilAborted } from "@varve/runtime";
import type { AttemptWatcher } from "../calls/attempt.ts";
import type { KnownController } from "../cluster.ts";

/**
 * How long a controller request waits before the broker looks for a new active controller. A healthy commit takes
 * far less.
 */
const overdueMs = 200;
const pollIntervalMs = 50;

interface Search {
  /** One function per overdue controller request, which fails that request. */
  readonly requests: Set<(error: ClusterError) => void>;
  stop(): void;
}

export class SuccessorSearch {
  readonly #clock: Clock;
  readonly #controllers: () => readonly KnownController[];
  readonly #onFound: (successor: KnownController) => void;
  /** The searches for a new active controller, by the controller that is overdue. Its requests share one search. */
  readonly #searches = new Map<KnownController, Search>();

  constructor(
    clock: Clock,
    controllers: () => readonly KnownController[],
    onFound: (successor: KnownController) => void,
  ) {
    this.#clock = clock;
    this.#controllers = controllers;
    this.#onFound = onFound;
  }

  /** Fails a request to `target` with REQUEST_TIMED_OUT once another controller is active. */
  watcher(target: KnownController): AttemptWatcher {
    return (fail) => {
      let search: Search | undefined;
      const timer = this.#clock.setTimer(overdueMs, () => {
        search = this.#searches.get(target) ?? this.#start(target);
        search.requests.add(fail);
      });
      return () => {
        timer.cancel();
        if (search?.requests.delete(fail) && search.requests.size === 0) search.stop();
      };
    };
  }

  #start(target: KnownController): Search {
    const stopped = new AbortController();
    const search: Search = {
      requests: new Set(),
      stop: () => {
        this.#searches.delete(target);
        stopped.abort(new ClusterError("REQUEST_TIMED_OUT", "the search for the active controller has ended"));
      },
    };
    this.#searches.set(target, search);
    for (const other of this.#controllers()) {
      if (other.nodeId === target.nodeId) continue;
      void this.#untilActive(other, anySignal([stopped.signal])).then(() => {
        if (stopped.signal.aborted) return;
        this.#onFound(other);
        const message = `controller ${target.nodeId} does not respond, and ${other.nodeId} has replaced it`;
        for (const fail of [...search.requests]) fail(new ClusterError("REQUEST_TIMED_OUT", message));
      });
    }
    return search;
  }

  /** Resolves when a majority confirms the controller as active, or `signal` aborts. */
  async #untilActive({ api }: KnownController, signal: AbortSignal): Promise<void> {
    const policy = { clock: this.#clock, signal, backoff: pollIntervalMs, shouldRetry: () => true };
    await retryUntilAborted(() => api.committedIndex(signal), policy);
  }
}
