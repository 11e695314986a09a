// Builds the receipts and errors passed to delivery callbacks.

import { type ErrorCode, type Failure, type Offset, toFailure } from "@varve/model";
import { DeliveryError, type DeliveryOutcome } from "../../base/errors/errors.ts";
import { messageWithTopic } from "../../base/errors/topic-name.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { Waiter } from "./pending-batch.ts";

export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

/** Where and when a batch was stored. Undefined if its offset is unknown. */
export type AppendResult = { readonly baseOffset: Offset; readonly appendTimeMs: number | undefined } | undefined;

export function notifyStored(
  waiters: readonly Waiter[],
  { topic, partition }: PartitionName,
  stored: AppendResult,
  leaderEpoch: number | undefined,
): void {
  // The epoch is no field of its own, since applications compare whole receipts.
  const toJson: PropertyDescriptor = {
    value(this: Receipt) {
      return { ...this, leaderEpoch };
    },
  };
  for (const { index, timestamp, settled } of waiters) {
    const receipt: Receipt = {
      topic,
      partition,
      offset: stored && ((stored.baseOffset + index) as Offset),
      timestamp: stored?.appendTimeMs ?? timestamp,
    };
    settled(undefined, Object.defineProperty(receipt, "toJSON", toJson));
  }
}

/**
 * Builds the error for the records of a failed batch.
 * @param lastFailure the partition's last retriable failure, which becomes the cause.
 */
export function deliveryError(
  { topic, partition }: PartitionName,
  failure: Failure,
  outcome: DeliveryOutcome,
  lastFailure: Failure | undefined,
): DeliveryError {
  const suffix = outcome === "unknown" ? " (the record may be in the log)" : "";
  const message = `${topic}-${partition}: ${messageWithTopic(failure, topic)}${suffix}`;
  return new DeliveryError(failure.code, message, { topic, partition, outcome, cause: lastFailure });
}

/**
 * Builds the error for a record that is not sent because of another's failure: an earlier one's with `stopOnError`,
 * or that of any record of its list.
 */
export function skippedError(
  topic: string,
  partition: number | undefined,
  cause: Failure,
  which: "an earlier" | "another" = "an earlier",
): DeliveryError {
  const message = `topic ${topic}: not sent, because ${which} record failed: ${cause.message}`;
  return new DeliveryError(cause.code, message, { topic, partition, outcome: "refused", skipped: true, cause });
}

/** The error for a record that failed before it had a partition. */
export function unplacedError(topic: string, cause: Failure): DeliveryError {
  if (cause instanceof DeliveryError) return cause;
  return new DeliveryError(cause.code, cause.message, { topic, partition: undefined, outcome: "refused", cause });
}

/**
 * Builds the failure for a partition whose next batch needs a new producer epoch, when none is available: the
 * epochs are exhausted, or a transaction fixes the epoch.
 */
export function noEpochFailure({ topic, partition }: PartitionName, isTransactional: boolean): Failure {
  return isTransactional
    ? {
        code: "TRANSACTION_ABORTABLE",
        message: `${topic}-${partition}: the transaction's earlier records may be missing from the log`,
      }
    : {
        code: "INVALID_PRODUCER_EPOCH",
        message: `${topic}-${partition}: producer epochs are exhausted; create a new producer`,
      };
}

const noResponseCodes: ReadonlySet<ErrorCode> = new Set(["NETWORK_EXCEPTION", "REQUEST_TIMED_OUT"]);

/**
 * The failure for an expired batch. It keeps the broker's last error code, which explains the
 * timeout.
 */
export function timeoutFailure(timeoutMs: number, lastFailure: Failure | undefined): Failure {
  const late = `not acknowledged in ${timeoutMs} ms`;
  if (lastFailure === undefined) return { code: "REQUEST_TIMED_OUT", message: late };
  const { code, message } = lastFailure;
  if (noResponseCodes.has(code))
    return { code: "REQUEST_TIMED_OUT", message: `${late}; the last attempt ended with ${code}: ${message}` };
  return { code, message: `${late}: ${message}` };
}

/** Returns the error for the callback of a posted record that has failed before it was sent. */
export function deliveryErrorOf(topic: string, cause: unknown): DeliveryError {
  if (cause instanceof DeliveryError) return cause;
  const { code, message } = toFailure(cause);
  return new DeliveryError(code, message, { topic, partition: undefined, outcome: "refused", cause });
}
