// Decides when topics are looked up. One request serves all topics that are due, and each topic
// backs off on its own, so that polling for one topic does not delay the first lookup of another.

import { type Clock, type Entropy, withJitter } from "@varve/runtime";
import { Alarm } from "../../base/retries/alarm.ts";

/** The minimum delay before a retry, which avoids a busy loop during an election. */
const lookupBackoffMs = 100;
/** The longest delay before a retry. The delay grows with the caller's waiting time. */
export const lookupBackoffMsMax = 1_000;
const backoffShare = 0.05;

/** What a lookup did to a topic's cache entry. It "loaded" a topic that had none, and "failed" if it found no topic. */
export type LookupResult = "loaded" | "changed" | "unchanged" | "failed";

/** A "poll" waits for a change, while a "fresh" lookup only wants the current state. */
export type Urgency = "poll" | "fresh" | "at-once";

/** The results of a topic's previous lookup that make the next one a retry. */
const retriedResults: Readonly<Record<Urgency, readonly LookupResult[]>> = {
  poll: ["unchanged", "failed"],
  fresh: ["failed"],
  "at-once": [],
};

export interface LookupOwner {
  /** Never rejects. The lookup of a topic without a result has failed. */
  lookUp(names: readonly string[]): Promise<ReadonlyMap<string, LookupResult>>;
  /** Called after each lookup, before the callers that wait for it resume. */
  ended(names: readonly string[]): void;
}

/** The callers that wait for a topic's next lookup, with the urgency and backoff of the least patient. */
interface PendingLookup {
  readonly done: PromiseWithResolvers<void>;
  urgency: Urgency;
  backoffMs: number;
}

export class LookupScheduler {
  readonly #clock: Clock;
  readonly #entropy: Entropy;
  readonly #closed: AbortSignal;
  readonly #owner: LookupOwner;
  readonly #alarm: Alarm;
  readonly #pending = new Map<string, PendingLookup>();
  /** Each topic's last lookup, oldest first, while it may still cause a backoff. */
  readonly #previous = new Map<string, { readonly result: LookupResult; readonly endMs: number }>();
  /** Spreads out the retries of clients that lost the same broker. */
  #jitter = 1;
  #isInFlight = false;

  constructor(clock: Clock, entropy: Entropy, closed: AbortSignal, owner: LookupOwner) {
    this.#clock = clock;
    this.#entropy = entropy;
    this.#closed = closed;
    this.#owner = owner;
    this.#alarm = new Alarm(clock, () => this.#schedule(this.#pending.keys()));
    // On close, release waiters and cancel the timer.
    closed.addEventListener("abort", () => this.#schedule(this.#pending.keys()), { once: true });
  }

  /** Resolves when a lookup of the topic that starts after this call has ended. */
  request(name: string, urgency: Urgency, waitedMs: number): Promise<void> {
    const pending = this.#pending.get(name) ?? {
      done: Promise.withResolvers(),
      urgency,
      backoffMs: lookupBackoffMsMax,
    };
    if (retriedResults[urgency].length < retriedResults[pending.urgency].length) pending.urgency = urgency;
    pending.backoffMs = Math.min(pending.backoffMs, Math.max(lookupBackoffMs, waitedMs * backoffShare));
    this.#pending.set(name, pending);
    this.#schedule([name]);
    return pending.done.promise;
  }

  /** Makes a topic's next lookup a first one, because the topic is known to have changed. */
  resetBackoff(name: string): void {
    this.#previous.delete(name);
    if (this.#pending.has(name)) this.#schedule([name]);
  }

  /** When a pending topic's backoff ends (monotonic). Undefined if its lookup is not a retry. */
  #retryAtMs(name: string): number | undefined {
    const { urgency, backoffMs } = this.#pending.get(name)!;
    const previous = this.#previous.get(name);
    const isRetry = previous !== undefined && retriedResults[urgency].includes(previous.result);
    return isRetry && !this.#closed.aborted ? previous.endMs + backoffMs * this.#jitter : undefined;
  }

  /** Starts a lookup if one of these pending topics is due and none is in flight. */
  #schedule(names: Iterable<string>): void {
    if (this.#isInFlight) return;
    const nowMs = this.#clock.monotonicMs();
    let dueMs = Number.POSITIVE_INFINITY;
    for (const name of names) dueMs = Math.min(dueMs, this.#retryAtMs(name) ?? nowMs);
    if (dueMs === Number.POSITIVE_INFINITY) return;
    if (dueMs > nowMs) return this.#alarm.at(dueMs);
    this.#alarm.cancel();
    this.#isInFlight = true;
    // Batch the topics requested in this event loop turn.
    this.#clock.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    const waiting = [...this.#pending.keys()];
    const nowMs = this.#clock.monotonicMs();
    // All retries go together, so that an outage costs one request per backoff, however many topics it affects.
    const isRetryDue = waiting.some((name) => (this.#retryAtMs(name) ?? Number.POSITIVE_INFINITY) <= nowMs);
    const names = isRetryDue ? waiting : waiting.filter((name) => this.#retryAtMs(name) === undefined);
    const served = names.map((name) => this.#pending.get(name)!);
    for (const name of names) this.#pending.delete(name);
    this.#jitter = withJitter(this.#entropy, 1);
    this.#remember(names, served, await this.#owner.lookUp(names));
    try {
      // Listeners call the application's delivery callbacks, which may throw.
      this.#owner.ended(names);
    } finally {
      for (const { done } of served) done.resolve();
      this.#isInFlight = false;
      this.#schedule(this.#pending.keys());
    }
  }

  #remember(
    names: readonly string[],
    served: readonly PendingLookup[],
    results: ReadonlyMap<string, LookupResult>,
  ): void {
    const endMs = this.#clock.monotonicMs();
    for (const [name, previous] of this.#previous) {
      if (endMs - previous.endMs < 2 * lookupBackoffMsMax) break;
      this.#previous.delete(name);
    }
    for (const [at, name] of names.entries()) {
      const result = results.get(name) ?? "failed";
      // Reloading an invalidated topic is not a change, or a caller that keeps invalidating it would spin.
      const isReload = this.#previous.delete(name) && result === "loaded";
      // A lookup that awaited no change has succeeded without one, so the next poll is no retry.
      if (result === "failed" || served[at]!.urgency === "poll")
        this.#previous.set(name, { result: isReload ? "unchanged" : result, endMs });
    }
  }
}
