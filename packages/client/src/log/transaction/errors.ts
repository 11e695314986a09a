// The errors that end a transaction.

import { brandClass, ClusterError, type ErrorCode, toFailure } from "@varve/model";
import { DeliveryError } from "../../base/errors/errors.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import { isTooLarge } from "../producer/rejections.ts";

/**
 * The errors after which a transaction may be run again. The request cannot be retried, but the next transaction
 * has a new epoch.
 */
const repeatableCodes: ReadonlySet<ErrorCode> = new Set([
  "TRANSACTION_ABORTABLE",
  "PRODUCER_FENCED",
  "INVALID_PRODUCER_ID_MAPPING",
  "INVALID_TXN_STATE",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_PRODUCER_ID",
]);

/** Thrown when a transaction has committed or will abort as a whole, but the client could not learn which. */
export class CommitUnknownError extends Error {
  static {
    brandClass(CommitUnknownError, "CommitUnknownError");
  }

  override readonly name = "CommitUnknownError";
  readonly transactionalId: string;

  constructor(transactionalId: string, cause: unknown) {
    super(
      `transaction ${transactionalId} may have committed; check before you repeat it: ${toFailure(cause).message}`,
      { cause },
    );
    this.transactionalId = transactionalId;
  }
}

export class TransactionTimeoutError extends ClusterError {
  static {
    brandClass(TransactionTimeoutError, "TransactionTimeoutError");
  }

  /**
   * Whether the transaction's callback was waiting for the cluster when the transaction timed out. If so, an
   * outage is to blame rather than a slow callback.
   */
  isOutage = false;

  constructor(transactionalId: string, timeoutMs: number) {
    super("TRANSACTION_ABORTABLE", `transaction ${transactionalId} took longer than timeoutMs (${timeoutMs} ms)`);
  }
}

const remediedErrors = new WeakSet<ClusterError>();

/**
 * Marks a transaction's error as one after which the transaction may be run again, because running it again will
 * remove the cause.
 */
export function markRepeatable(error: ClusterError): void {
  remediedErrors.add(error);
}

/**
 * Whether a transaction that has failed with this error may succeed if it is run again. A fenced producer needs a
 * new transactional id for that.
 */
export function isRepeatable(error: unknown): boolean {
  if (error instanceof CommitUnknownError) return true;
  if (!(error instanceof ClusterError)) return false;
  if (remediedErrors.has(error)) return true;
  if (error instanceof DeliveryError) {
    // The output topic does not exist, or one handler call has sent more than the buffer can queue.
    if (error.code === "UNKNOWN_TOPIC_OR_PARTITION") return false;
    if (error.code === "THROTTLING_QUOTA_EXCEEDED" && error.partition === undefined) return false;
    // A batch that may be in the log cannot be split to fit a lower limit, but its repetition can.
    if (isTooLarge(error) && error.outcome === "unknown") return true;
  }
  return repeatableCodes.has(error.code) || isTransient(error);
}

/**
 * The error for a transaction that its coordinator has aborted. Replaces INVALID_PRODUCER_EPOCH, whose help text
 * would blame a newer producer.
 */
export function abortedByCoordinatorError(transactionalId: string, cause: unknown): ClusterError {
  const message = `the coordinator aborted transaction ${transactionalId}: it timed out, or an operator aborted it`;
  return new ClusterError("TRANSACTION_ABORTABLE", message, { cause });
}
