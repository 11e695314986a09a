// Bounds the number and duration of requests that read a whole range before they respond.

import { ClusterError } from "@varve/model";
import { withinDeadline } from "../deadline.ts";
import { HttpError } from "../problem.ts";
import { longRequestMs, longRequestsMax } from "./limits.ts";

export class LongRequests {
  readonly #noun: string;
  readonly #timeoutAdvice: string;
  #running = 0;

  constructor(noun: string, timeoutAdvice: string) {
    this.#noun = noun;
    this.#timeoutAdvice = timeoutAdvice;
  }

  /** @throws {HttpError} 429 if too many run; 504 after `longRequestMs`. */
  async run<Result>(signal: AbortSignal, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    if (this.#running === longRequestsMax) {
      const message = `${longRequestsMax} ${this.#noun}s are running on this node, which is the limit`;
      throw new HttpError(429, "THROTTLING_QUOTA_EXCEEDED", message, { advice: "Retry when one has ended, or use another node." });
    }
    this.#running += 1;
    try {
      return await withinDeadline(longRequestMs, `the ${this.#noun}`, signal, work);
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== "REQUEST_TIMED_OUT") throw error;
      throw new HttpError(504, error.code, error.message, { advice: this.#timeoutAdvice });
    } finally {
      this.#running -= 1;
    }
  }
}
