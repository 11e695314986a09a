// Collects the results of one call's records, and builds the call's error from them.

import type { Settled } from "../../base/errors/errors.ts";
import { DeliveryError } from "../../base/errors/errors.ts";
import type { Receipt } from "../../base/receipt.ts";

/** Gets a call's error, or else its receipts. */
export type CallEnded = (error: unknown, receipts: Receipt[] | undefined) => void;

export class CallResults {
  readonly #results: (Receipt | DeliveryError)[];
  readonly #ended: CallEnded;
  #pending: number;
  #hasFailed = false;

  /**
   * @param count at least 1.
   * @param ended is called once every record has its result, since only then is the call's outcome known.
   */
  constructor(count: number, ended: CallEnded) {
    // Not `new Array`, for the reason given in pending-batch.ts.
    this.#results = Array.of();
    this.#results.length = count;
    this.#pending = count;
    this.#ended = ended;
  }

  /** Returns the callback for the record at `index`. */
  settledAt(index: number, jobId: string | undefined): Settled {
    return (error, receipt) => {
      this.#hasFailed ||= error !== undefined;
      this.#results[index] = error ?? (jobId === undefined ? receipt! : { ...receipt!, jobId });
      this.#pending -= 1;
      if (this.#pending > 0) return;
      if (this.#hasFailed) this.#ended(callError(this.#results), undefined);
      else this.#ended(undefined, this.#results as Receipt[]);
    };
  }
}

/** Builds the error of a call from its first failed record. The outcome is "refused" only if that holds for all. */
function callError(results: readonly (Receipt | DeliveryError)[]): DeliveryError {
  const counts = { stored: 0, refused: 0, unknown: 0 };
  for (const result of results) counts[result instanceof DeliveryError ? result.outcome : "stored"] += 1;
  const own = results.findIndex((result) => result instanceof DeliveryError && !result.skipped);
  const index = own >= 0 ? own : results.findIndex((result) => result instanceof DeliveryError);
  const { code, message, topic, partition, skipped, cause } = results[index] as DeliveryError;
  const outcome = counts.refused === results.length ? "refused" : "unknown";
  const summary =
    outcome === "refused"
      ? "no record of the list is stored"
      : `${counts.stored} stored, ${counts.refused} not stored, ${counts.unknown} unknown: see the error's results`;
  const text = results.length === 1 ? message : `record ${index} of the list: ${message} (${summary})`;
  return new DeliveryError(code, text, { topic, partition, outcome, skipped, cause, index, results });
}
