// Chooses the error codes of transaction responses. Old clients lack the newer codes.

import type { Outcome } from "@varve/api";
import { errorCodeOf, type Replacements } from "../groups/errors.ts";

/**
 * The first version of a transaction API that may return PRODUCER_FENCED (KIP-588), and TRANSACTION_ABORTABLE
 * (KIP-890).
 */
export interface ErrorVersions {
  readonly producerFenced: number;
  readonly abortable: number;
}

export function transactionError(
  outcome: Outcome<unknown>,
  version: number,
  since: ErrorVersions,
  others: Replacements = {},
): number {
  return errorCodeOf(outcome, {
    ...(version < since.producerFenced && { PRODUCER_FENCED: "INVALID_PRODUCER_EPOCH" }),
    ...(version < since.abortable && { TRANSACTION_ABORTABLE: "INVALID_TXN_STATE" }),
    // The coordinator could not get a producer id from the controller.
    NOT_CONTROLLER: "COORDINATOR_LOAD_IN_PROGRESS",
    BROKER_NOT_AVAILABLE: "COORDINATOR_NOT_AVAILABLE",
    ...others,
  });
}
