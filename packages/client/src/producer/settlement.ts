// What those who wait for a batch are told: where each of its records stands, or why it does not, and whether that is certain.

import type { ErrorCode, Failure, Offset } from "@varve/model";
import { DeliveryError, type DeliveryOutcome } from "../errors.ts";
import type { Receipt, Waiter } from "./pending-batch.ts";

export interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

/** What the log said of the batch; undefined when it cannot say where it stands. */
export type StoredPlace = { readonly baseOffset: Offset; readonly appendTimeMs: number | undefined } | undefined;

export function tellStored(waiters: readonly Waiter[], { topic, partition }: PartitionName, stored: StoredPlace): void {
  for (const { index, timestamp, settled } of waiters) {
    const receipt: Receipt = {
      topic,
      partition,
      offset: stored && ((stored.baseOffset + index) as Offset),
      timestamp: stored?.appendTimeMs ?? timestamp,
    };
    settled(undefined, receipt);
  }
}

/** @param hindrance what kept the partition's batches from being stored, if anything did. */
export function deliveryError(
  { topic, partition }: PartitionName,
  failure: Failure,
  outcome: DeliveryOutcome,
  hindrance: Failure | undefined,
): DeliveryError {
  const said = outcome === "unknown" ? " (the record may be in the log)" : "";
  const message = `${topic}-${partition}: ${failure.message}${said}`;
  return new DeliveryError(failure.code, message, { topic, partition, outcome, cause: hindrance });
}

/** The error for a record that `stopOnError` keeps out of the log. */
export function skippedError(topic: string, partition: number | undefined, cause: Failure): DeliveryError {
  const message = `topic ${topic}: not sent, because an earlier record failed: ${cause.message}`;
  return new DeliveryError(cause.code, message, { topic, partition, outcome: "refused", skipped: true, cause });
}

/** The error for a record that failed before it had a partition. */
export function unplacedError(topic: string, cause: Failure): DeliveryError {
  if (cause instanceof DeliveryError) return cause;
  return new DeliveryError(cause.code, cause.message, { topic, partition: undefined, outcome: "refused", cause });
}

/** Codes that say no more than that no answer came. */
const unansweredCodes: ReadonlySet<ErrorCode> = new Set(["NETWORK_EXCEPTION", "REQUEST_TIMED_OUT"]);

/** Why a batch was not acknowledged in its time: what the cluster said last tells more than that the time was up. */
export function lateness(timeoutMs: number, hindrance: Failure | undefined): Failure {
  const late = `not acknowledged in ${timeoutMs} ms`;
  if (hindrance === undefined) return { code: "REQUEST_TIMED_OUT", message: late };
  const { code, message } = hindrance;
  if (unansweredCodes.has(code)) return { code: "REQUEST_TIMED_OUT", message: `${late}; the last attempt ended with ${code}: ${message}` };
  return { code, message: `${late}: ${message}` };
}
