// Converts and validates the values that several transaction messages share.

import type { ProducerIdentity, TransactionOutcome, TransactionProtocol, TransactionState, TransactionSummary } from "@varve/api";
import { validateTransactionalId } from "@varve/model";
import type { contract } from "@varve/proto";
import { invalidRequest, toSafeInteger } from "../admin/values.ts";
import { atLeast } from "../groups/values.ts";

/** A record batch stores the epoch as an int16. */
const producerEpochMax = 32_767;

const producerKeyLengthMax = 64;

export function toTransactionalId(id: string): string {
  validateTransactionalId(id);
  return id;
}

export function toProducer(message: contract.ProducerIdentity | null): ProducerIdentity {
  if (message === null) throw invalidRequest("producer is required");
  const { producerId, producerEpoch } = message;
  if (producerEpoch < 0 || producerEpoch > producerEpochMax) throw invalidRequest(`producer_epoch is not in [0, ${producerEpochMax}]`);
  return { producerId: atLeast(0, producerId, "producer_id"), producerEpoch };
}

export function toProtocol(protocol: number): TransactionProtocol {
  if (protocol !== 1 && protocol !== 2) throw invalidRequest(`the transaction protocol must be 1 or 2, not ${protocol}`);
  return protocol;
}

export function toTransactionOutcome(outcome: string): TransactionOutcome {
  if (outcome === "commit" || outcome === "abort") return outcome;
  throw invalidRequest(`outcome must be commit or abort, not ${JSON.stringify(outcome.slice(0, 100))}`);
}

/** States are only displayed, so names from a newer broker pass through. */
export function toSummary(message: contract.TransactionSummary | null): TransactionSummary {
  if (message === null) throw invalidRequest("summary is required");
  const { transactionalId, producerId, state, startTimeMs } = message;
  return {
    transactionalId,
    producerId: toSafeInteger(producerId, "producer_id"),
    state: state as TransactionState,
    startTimeMs: startTimeMs === undefined ? undefined : toSafeInteger(startTimeMs, "start_time_ms"),
  };
}

export function toProducerKey(key: string): string | undefined {
  if (key.length > producerKeyLengthMax) throw invalidRequest(`a producer key has at most ${producerKeyLengthMax} characters`);
  return key === "" ? undefined : key;
}
