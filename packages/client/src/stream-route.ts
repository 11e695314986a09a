// The way to one broker: a stream that is opened when it is needed, and a pause after each that was lost. The pause is the way's, not that
// of the partitions on it: one that has got another leader goes on there at once, and a thousand that have not are one attempt.

import { ClusterError } from "@varve/model";
import type { Backoff } from "./backoff.ts";
import type { Brokers } from "./brokers.ts";

/** What the streams of both kinds are told alike. */
export interface StreamEvents {
  ready(): void;
  closed(error: ClusterError | undefined): void;
}

export interface StreamRouteOptions<Call> {
  readonly brokers: Brokers;
  readonly backoff: Backoff;
  readonly now: () => number;
  readonly open: (address: string, events: StreamEvents) => Call;
  /** Nothing will say what became of what is sent, so a stream is opened only to a broker that has just answered. */
  readonly isBlind: boolean;
  /** More may be sent. */
  readonly ready: () => void;
  /** The stream is gone, and everything that was under way on it has had its outcome. */
  readonly lost: () => void;
}

/** Failures that lie so far back count no more. */
const restMs = 10_000;

export class StreamRoute<Call extends { cancel(): void }> {
  readonly address: string;
  readonly #options: StreamRouteOptions<Call>;
  #call: Call | undefined;
  #failures = 0;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #proof: "missing" | "asked" | "there" = "missing";
  #isClosed = false;

  constructor(address: string, options: StreamRouteOptions<Call>) {
    this.address = address;
    this.#options = options;
  }

  /** Monotonic: when it is worth trying again, if nobody says so before. */
  get retryAtMs(): number {
    return this.#proof === "asked" ? Number.POSITIVE_INFINITY : this.#retryAtMs;
  }

  /** The open stream, if any. */
  get current(): Call | undefined {
    return this.#call;
  }

  /** Whether the last stream was lost, and no answer has come since. */
  get isAway(): boolean {
    return this.#failures > 0;
  }

  /** The stream; undefined while there can be none. `ready` or `lost` follows, or the time has come at `retryAtMs`. */
  call(nowMs: number): Call | undefined {
    if (this.#call !== undefined || nowMs < this.#retryAtMs) return this.#call;
    const { brokers, isBlind, open, ready } = this.#options;
    if (this.#failures > 0) brokers.lost(this.address);
    if (isBlind && this.#proof !== "there") {
      void this.#prove();
      return undefined;
    }
    this.#call = open(this.address, { ready, closed: (error) => this.#closed(error) });
    return this.#call;
  }

  /** Whether there is no stream, and has not been for long. */
  isAtRest(nowMs: number): boolean {
    return this.#call === undefined && nowMs - this.#retryAtMs >= restMs;
  }

  /** An answer has come. */
  heard(): void {
    this.#failures = 0;
    if (this.#call !== undefined) this.#options.brokers.heard(this.#call, this.address);
  }

  /** An answer is missing that was asked for, or due, at `sinceMs`. */
  missed(sinceMs: number): void {
    if (this.#call !== undefined) this.#options.brokers.missed(this.#call, sinceMs);
  }

  /** Something says that the broker is there again. */
  revive(): void {
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
  }

  close(): void {
    this.#isClosed = true;
    this.#call?.cancel();
  }

  #closed(error?: ClusterError): void {
    this.#call = undefined;
    this.#proof = "missing";
    if (this.#isClosed) return;
    const { backoff, lost, now } = this.#options;
    // One lost stream is routine; a failed reconnect is an outage.
    if (this.#failures > 0) this.#options.brokers.failed(this.address, error);
    this.#failures += 1;
    this.#retryAtMs = now() + backoff.delayMs(this.#failures);
    lost();
  }

  async #prove(): Promise<void> {
    if (this.#proof === "asked") return;
    this.#proof = "asked";
    const { brokers, ready } = this.#options;
    try {
      await brokers.call(this.address, ({ admin }) => admin.describeCluster(brokers.signal));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#closed();
      return;
    }
    this.#proof = "there";
    this.#failures = 0;
    if (!this.#isClosed) ready();
  }
}
