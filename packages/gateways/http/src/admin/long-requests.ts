// Bounds the number and duration of requests that read a whole range before they respond.

import { FairPool } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import type { Caller } from "../access/caller.ts";
import { withinDeadline } from "../deadline.ts";
import { HttpError } from "../problem.ts";
import { longRequestMs, longRequestsMax } from "./limits.ts";

export class LongRequests {
  readonly #noun: string;
  readonly #timeoutAdvice: string;
  readonly #running: FairPool;

  constructor(noun: string, timeoutAdvice: string) {
    this.#noun = noun;
    this.#timeoutAdvice = timeoutAdvice;
    this.#running = new FairPool(`${noun}s`, longRequestsMax);
  }

  /**
   * Runs a slow request, such as a diff, under limits on concurrency and time.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED if too many run; REQUEST_TIMED_OUT after `longRequestMs`.
   */
  async run<Result>(
    { holder, signal }: Pick<Caller, "holder" | "signal">,
    work: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    using _lease = this.#running.lease(holder);
    try {
      return await withinDeadline(longRequestMs, `the ${this.#noun}`, signal, work);
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "REQUEST_TIMED_OUT") throw error;
      throw new HttpError(504, error.code, error.message, { advice: this.#timeoutAdvice });
    }
  }
}
