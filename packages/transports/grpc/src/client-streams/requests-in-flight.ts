// Matches a stream's responses to its pending requests, and detects timeouts with a single timer.

import { ClusterError, renewedMap } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { callerDownloadMsMax, callerResponseGraceMs, uploadBytesPerMsMin } from "../limits.ts";

interface PendingRequest<Done> {
  readonly done: Done;
  readonly entryCount: number;
  readonly requestBytes: number;
  readonly waitMs: number;
  deadlineMs: number;
}

export interface RequestsInFlightOptions {
  /** The server's address, for error messages. */
  readonly address: string;
  /** Called when a response is overdue or matches no request. */
  readonly cancel: (cause: ClusterError) => void;
  /**
   * Whether the server has flow-control credit, which it needs to send a response. Timeouts are suspended while it
   * has none.
   */
  readonly canRespond: () => boolean;
  /** Returns how many bytes the connection has received so far. See `MessageConnection`. */
  readonly receivedBytes: () => number;
}

/**
 * If a connection has received this many bytes between two timeout checks, a response is taken to be downloading.
 * Fewer may be only pings and metadata lookups.
 */
const downloadBytesMin = 32_768;
const correlationMax = 0xffff_ffff;

/** Tracks a stream's pending requests and their timeouts. `Done` is the type of a request's completion callback. */
export class RequestsInFlight<Done> {
  readonly #clock: Clock;
  readonly #options: RequestsInFlightOptions;
  #pending = new Map<number, PendingRequest<Done>>();
  #requestBytes = 0;
  #receivedWhenArmed = 0;
  #nextCorrelation = 1;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, options: RequestsInFlightOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  get size(): number {
    return this.#pending.size;
  }

  get oldestRequestBytes(): number {
    return this.#pending.values().next().value?.requestBytes ?? 0;
  }

  /** The callback of a request that is still pending. */
  get(correlation: number): Done | undefined {
    return this.#pending.get(correlation)?.done;
  }

  /** Returns the next correlation id, wrapping from 2^32 - 1 to 1. */
  nextCorrelation(): number {
    const correlation = this.#nextCorrelation;
    this.#nextCorrelation = correlation === correlationMax ? 1 : correlation + 1;
    return correlation;
  }

  /**
   * Registers a request that was sent.
   * @param waitMs the server-side timeout. The deadline adds a grace period and upload time.
   */
  add(correlation: number, entryCount: number, waitMs: number, done: Done, requestBytes = 0): void {
    this.#requestBytes += requestBytes;
    const deadlineMs =
      this.#clock.monotonicMs() + waitMs + callerResponseGraceMs + Math.floor(this.#requestBytes / uploadBytesPerMsMin);
    this.#pending.set(correlation, { done, entryCount, requestBytes, waitMs, deadlineMs });
    if (deadlineMs < this.#timerMs) this.#arm(deadlineMs);
  }

  /**
   * Removes the request that a response is for, and returns its callback. If the correlation id or the number of
   * results does not match, cancels the stream and returns undefined.
   * @param continues keeps the request instead, and starts its timeout again, since another response will follow.
   */
  take(correlation: number, resultCount: number, continues = false): Done | undefined {
    const pending = this.#pending.get(correlation);
    if (pending !== undefined && resultCount === pending.entryCount) {
      if (continues) {
        pending.deadlineMs = this.#clock.monotonicMs() + pending.waitMs + callerResponseGraceMs;
        return pending.done;
      }
      this.#pending.delete(correlation);
      this.#pending = renewedMap(this.#pending);
      this.#requestBytes -= pending.requestBytes;
      return pending.done;
    }
    const entryCount = pending?.entryCount ?? "no";
    const detail = `received ${resultCount} results for request ${correlation}, which has ${entryCount} entries`;
    this.#options.cancel(new ClusterError("INVALID_REQUEST", `${this.#options.address}: ${detail}`));
    return undefined;
  }

  /** Removes all requests and returns their callbacks. */
  takeAll(): readonly Done[] {
    this.#disarm();
    const callbacks = [...this.#pending.values()].map(({ done }) => done);
    this.#pending.clear();
    return callbacks;
  }

  #arm(deadlineMs: number): void {
    this.#timer?.cancel();
    this.#timerMs = deadlineMs;
    this.#receivedWhenArmed = this.#options.receivedBytes();
    this.#timer = this.#clock.setTimer(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => {
      this.#disarm();
      this.#checkDeadlines();
    });
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerMs = Number.POSITIVE_INFINITY;
  }

  #checkDeadlines(): void {
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#pending.values()) earliestMs = Math.min(earliestMs, deadlineMs);
    if (earliestMs === Number.POSITIVE_INFINITY) return;
    const { address, cancel, canRespond } = this.#options;
    const nowMs = this.#clock.monotonicMs();
    const isDownloading = this.#options.receivedBytes() - this.#receivedWhenArmed >= downloadBytesMin;
    if (!canRespond() || (isDownloading && nowMs < earliestMs + callerDownloadMsMax))
      this.#arm(Math.max(earliestMs, nowMs + callerResponseGraceMs));
    else if (earliestMs <= nowMs)
      cancel(new ClusterError("NETWORK_EXCEPTION", `${address}: no response within the request timeout`));
    // Never a short interval, in which a download could go unnoticed.
    else this.#arm(Math.max(earliestMs, nowMs + downloadBytesMin / uploadBytesPerMsMin));
  }
}
