// The requests of one stream that wait for their answers, and one timer for all of them, which finds an answer that is missing for too long.

import { ClusterError } from "@varve/model";
import type { Clock, Timer } from "@varve/runtime";
import { callerAnswerGraceMs, callerDownloadMsMax, uploadBytesPerMsMin } from "./limits.ts";

interface Waiting<Done> {
  readonly done: Done;
  readonly entryCount: number;
  readonly requestBytes: number;
  readonly deadlineMs: number;
}

export interface RequestsInFlightOptions {
  /** Of the server, for messages. */
  readonly address: string;
  /** An answer is late, or one has come that fits no request. */
  readonly giveUp: (cause: ClusterError) => void;
  /** Whether the server may answer at all: while it may not, no answer is late. */
  readonly mayAnswer: () => boolean;
  /** See `MessageConnection`. */
  readonly receivedBytes: () => number;
}

/** More than pings and lookups bring between two checks. */
const downloadBytesMin = 32_768;
const correlationMax = 0xffff_ffff;

/** `Done`: what is called with the outcome of a request. */
export class RequestsInFlight<Done> {
  readonly #clock: Clock;
  readonly #options: RequestsInFlightOptions;
  readonly #waiting = new Map<number, Waiting<Done>>();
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
    return this.#waiting.size;
  }

  get oldestRequestBytes(): number {
    return this.#waiting.values().next().value?.requestBytes ?? 0;
  }

  /** A number for a request, which no other one in flight has. */
  drawCorrelation(): number {
    const correlation = this.#nextCorrelation;
    this.#nextCorrelation = correlation === correlationMax ? 1 : correlation + 1;
    return correlation;
  }

  /** @param waitMs how long the server may take for it; the way there and back comes on top. */
  add(correlation: number, entryCount: number, waitMs: number, done: Done, requestBytes = 0): void {
    this.#requestBytes += requestBytes;
    const deadlineMs = this.#clock.monotonicMs() + waitMs + callerAnswerGraceMs + Math.floor(this.#requestBytes / uploadBytesPerMsMin);
    this.#waiting.set(correlation, { done, entryCount, requestBytes, deadlineMs });
    if (deadlineMs < this.#timerMs) this.#arm(deadlineMs);
  }

  /** An answer has come. @returns who waits for it; undefined when it fits no request, and the stream is given up. */
  take(correlation: number, resultCount: number): Done | undefined {
    const waiting = this.#waiting.get(correlation);
    if (waiting !== undefined && resultCount === waiting.entryCount) {
      this.#waiting.delete(correlation);
      this.#requestBytes -= waiting.requestBytes;
      return waiting.done;
    }
    const entryCount = waiting?.entryCount ?? "no";
    const what = `${resultCount} results came for request ${correlation}, which has ${entryCount} entries`;
    this.#options.giveUp(new ClusterError("INVALID_REQUEST", `${this.#options.address}: ${what}`));
    return undefined;
  }

  /** No more answers will come. @returns who still waits for one. */
  takeAll(): readonly Done[] {
    this.#disarm();
    const left = [...this.#waiting.values()].map(({ done }) => done);
    this.#waiting.clear();
    return left;
  }

  #arm(deadlineMs: number): void {
    this.#timer?.cancel();
    this.#timerMs = deadlineMs;
    this.#receivedWhenArmed = this.#options.receivedBytes();
    this.#timer = this.#clock.setTimer(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => {
      this.#disarm();
      this.#look();
    });
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerMs = Number.POSITIVE_INFINITY;
  }

  #look(): void {
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#waiting.values()) earliestMs = Math.min(earliestMs, deadlineMs);
    if (earliestMs === Number.POSITIVE_INFINITY) return;
    const { address, giveUp, mayAnswer } = this.#options;
    const nowMs = this.#clock.monotonicMs();
    const isDownloading = this.#options.receivedBytes() - this.#receivedWhenArmed >= downloadBytesMin;
    if (!mayAnswer() || (isDownloading && nowMs < earliestMs + callerDownloadMsMax))
      this.#arm(Math.max(earliestMs, nowMs + callerAnswerGraceMs));
    else if (earliestMs <= nowMs) giveUp(new ClusterError("NETWORK_EXCEPTION", `${address}: no answer within a request's time-out`));
    // Never a short interval, in which a download could go unnoticed.
    else this.#arm(Math.max(earliestMs, nowMs + downloadBytesMin / uploadBytesPerMsMin));
  }
}
