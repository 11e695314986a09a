// Keeps a call from waiting for the transaction that has made it, which would stall the queue until a timeout.

import { ClusterError, heldBackJobText, parseHeldBackJob } from "@varve/model";
import { FinalError } from "../../connection/brokers/brokers.ts";
import type { ScopedTransaction } from "../../connection/client-context.ts";

/**
 * Stops the retries of a job call that would deadlock: the job cannot be read until an open transaction ends, and
 * the call was made from inside that same transaction.
 * @param tx the transaction whose callback has made the call, if any.
 * @returns a `FinalError` if `error` says that the job is stored after a record of `tx`; otherwise `error`.
 */
export function finalIfHeldBackBy(tx: ScopedTransaction | undefined, error: unknown): unknown {
  if (tx === undefined || !(error instanceof ClusterError) || error.code !== "UNSTABLE_OFFSET_COMMIT") return error;
  const job = parseHeldBackJob(error.message);
  if (job === undefined || !tx.holdsBack(job.topic, job.partition, job.offset)) return error;
  const problem = heldBackJobText(job.topic, job.partition, job.offset);
  const advice = "use cancel({ tx }), or make the call before the transaction adds a job or after its commit";
  const message = `${problem}, the caller's own; ${advice}`;
  tx.abortAndRepeat?.(message);
  return new FinalError(new ClusterError(error.code, message, { cause: error }));
}
