// Converts and validates the values that several transaction messages share.

import type { ProducerIdentity, TransactionOutcome, TransactionProtocol } from "@varve/api";
import { validateTransactionalId } from "@varve/model";
import { atLeast, invalidRequest, required } from "../../admin/values.ts";

/** The highest producer epoch, since a record batch stores it as an int16. */
const producerEpochMax = 32_767;

const producerKeyLengthMax = 64;

export function toTransactionalId(id: string): string {
  validateTransactionalId(id);
  return id;
}

export function toProducer(producer: ProducerIdentity | undefined): ProducerIdentity {
  const { producerId, producerEpoch } = required(producer, "producer");
  if (producerEpoch < 0 || producerEpoch > producerEpochMax)
    throw invalidRequest(`producer_epoch is not in [0, ${producerEpochMax}]`);
  return { producerId: atLeast(0, producerId, "producer_id"), producerEpoch };
}

export function toProtocol(protocol: number): TransactionProtocol {
  if (protocol !== 1 && protocol !== 2)
    throw invalidRequest(`the transaction protocol must be 1 or 2, not ${protocol}`);
  return protocol;
}

export function toTransactionOutcome(outcome: string): TransactionOutcome {
  if (outcome === "commit" || outcome === "abort") return outcome;
  throw invalidRequest(`outcome must be commit or abort, not ${JSON.stringify(outcome.slice(0, 100))}`);
}

export function toProducerKey(key: string): string | undefined {
  if (key.length > producerKeyLengthMax)
    throw invalidRequest(`a producer key has at most ${producerKeyLengthMax} characters`);
  return key === "" ? undefined : key;
}
