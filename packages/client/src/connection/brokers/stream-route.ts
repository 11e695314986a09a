// A lazily opened stream to one broker, with reconnect backoff. The backoff is per broker, so its
// partitions share one reconnect attempt, and a partition whose leader moves is not delayed.

import { ClusterError } from "@varve/model";
import type { Backoff } from "@varve/runtime";
import type { Brokers } from "./brokers.ts";

/** Events common to produce and fetch streams. */
export interface StreamEvents {
  ready(): void;
  closed(error: ClusterError | undefined): void;
}

export interface StreamRouteOptions<Call> {
  readonly brokers: Brokers;
  readonly backoff: Backoff;
  readonly now: () => number;
  readonly open: (address: string, events: StreamEvents) => Call;
  /**
   * Whether to check that the broker is up before opening a stream to it. That is needed with acks "none", where
   * lost requests go unnoticed.
   */
  readonly needsProbe?: () => boolean;
  /** Called when the stream can take more requests. */
  readonly ready: () => void;
  /**
   * Called when the stream to the broker has closed or could not be opened, after the callbacks of all its
   * requests have run.
   */
  readonly lost: (error: ClusterError | undefined) => void;
}

/** How long a broker may go without a stream before its reconnect state, including its backoff, can be discarded. */
const idleMs = 10_000;

export class StreamRoute<Call extends { cancel(): void }> {
  readonly address: string;
  readonly #options: StreamRouteOptions<Call>;
  #call: Call | undefined;
  #failures = 0;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #probeState: "none" | "pending" | "passed" = "none";
  #isClosed = false;

  constructor(address: string, options: StreamRouteOptions<Call>) {
    this.address = address;
    this.#options = options;
  }

  /**
   * The monotonic time at which the stream to the broker may be reopened. Infinite while a request checks that the
   * broker is up; that check ends with the `ready` or `lost` callback.
   */
  get retryAtMs(): number {
    return this.#probeState === "pending" ? Number.POSITIVE_INFINITY : this.#retryAtMs;
  }

  /** The open stream, if any. */
  get current(): Call | undefined {
    return this.#call;
  }

  /** Whether the last stream was lost and the broker has not responded since. */
  get isDisconnected(): boolean {
    return this.#failures > 0;
  }

  /**
   * Returns the stream to the broker, and opens it if needed. Undefined during a reconnect backoff or a check that
   * the broker is up; call again on the `ready` or `lost` callback, or at `retryAtMs`.
   */
  call(nowMs: number): Call | undefined {
    if (this.#call !== undefined || nowMs < this.#retryAtMs) return this.#call;
    const { brokers, needsProbe, open, ready } = this.#options;
    if (this.#failures > 0) brokers.onStreamLost(this.address);
    if (needsProbe?.() && this.#probeState !== "passed") {
      void this.#probe();
      return undefined;
    }
    this.#call = open(this.address, { ready, closed: (error) => this.#closed(error) });
    return this.#call;
  }

  isIdle(nowMs: number): boolean {
    return this.#call === undefined && nowMs - this.#retryAtMs >= idleMs;
  }

  onResponse(): void {
    this.#failures = 0;
    if (this.#call !== undefined) this.#options.brokers.onResponse(this.#call, this.address);
  }

  /** Ends the reconnect backoff, when metadata suggests that the broker is back. */
  skipBackoff(): void {
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
  }

  close(): void {
    this.#isClosed = true;
    this.#call?.cancel();
  }

  #closed(error: ClusterError | undefined): void {
    this.#call = undefined;
    this.#probeState = "none";
    if (this.#isClosed) return;
    const { backoff, lost, now } = this.#options;
    // One lost stream is routine; a failed reconnect is an outage.
    if (this.#failures > 0) this.#options.brokers.failed(this.address, error);
    this.#failures += 1;
    this.#retryAtMs = now() + backoff.delayMs(this.#failures);
    lost(error);
  }

  async #probe(): Promise<void> {
    if (this.#probeState === "pending") return;
    this.#probeState = "pending";
    const { brokers, ready } = this.#options;
    try {
      await brokers.call(this.address, ({ admin }) => admin.describeCluster(brokers.signal));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.#closed(error);
      return;
    }
    this.#probeState = "passed";
    this.#failures = 0;
    if (!this.#isClosed) ready();
  }
}
