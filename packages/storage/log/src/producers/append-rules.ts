// What a leader checks before it appends a marker or a transactional batch, besides the sequence.

import { ClusterError, type Compression, type Failure } from "@varve/model";
import { producerEpochOf, readControlBatch, type TransactionOutcome } from "@varve/record";
import type { ProducerState } from "../log.ts";
import { hasLocalMarker, isOnlyInherited, type Promotion } from "./inherited-producers.ts";
import type { Producer } from "./producer.ts";
import type { ProducerBudget } from "./producer-eviction.ts";

/** The most open transactions per partition: half of `producersMax`, since their producers cannot be evicted. */
export const openTransactionsMax = 5000;

/** Rejects a marker from an older producer or coordinator of this cluster. */
export function checkMarker(
  batch: Uint8Array,
  producer: Producer | undefined,
  compression: Compression,
  promotion: Promotion | undefined,
): Failure | undefined {
  if (producer === undefined || (promotion !== undefined && isOnlyInherited(producer, promotion))) return undefined;
  const { id } = producer;
  const epoch = producerEpochOf(batch, 0);
  if (epoch < producer.epoch) {
    const message = `a marker for producer ${id} has epoch ${epoch}, but its current epoch is ${producer.epoch}`;
    return { code: "INVALID_PRODUCER_EPOCH", message };
  }
  if (promotion !== undefined && !hasLocalMarker(producer, promotion)) return undefined;
  const coordinatorEpoch = readMarker(batch, 0, compression)?.coordinatorEpoch ?? -1;
  if (coordinatorEpoch >= producer.coordinatorEpoch) return undefined;
  const message = `a marker for producer ${id} has coordinator epoch ${coordinatorEpoch}, but epoch ${producer.coordinatorEpoch} has written here`;
  return { code: "TRANSACTION_COORDINATOR_FENCED", message };
}

/**
 * Rejects a batch that would join an older epoch's transaction, or open one too many.
 * @param openCount the partition's open transactions.
 */
export function checkTransactionalBatch(
  batch: Uint8Array,
  producer: Pick<ProducerState, "id" | "epoch" | "transactionStart"> | undefined,
  openCount: number,
  budget: ProducerBudget,
): Failure | undefined {
  if (producer !== undefined && producer.transactionStart >= 0) {
    if (producerEpochOf(batch, 0) <= producer.epoch) return undefined;
    const message = `the transaction of producer ${producer.id} in epoch ${producer.epoch} has no marker in this partition yet`;
    return { code: "CONCURRENT_TRANSACTIONS", message };
  }
  if (openCount >= openTransactionsMax) return tooManyOpen("partition", openTransactionsMax);
  return budget.openTransactions >= budget.openTransactionsMax
    ? tooManyOpen("broker", budget.openTransactionsMax)
    : undefined;
}

/** Decodes the batch at `at` as a transaction marker. Undefined unless it is a readable one. */
export function readMarker(
  bytes: Uint8Array,
  at: number,
  compression: Compression,
): { readonly type: TransactionOutcome; readonly coordinatorEpoch: number } | undefined {
  try {
    const record = readControlBatch(bytes, at, compression)[0];
    return record !== undefined && "coordinatorEpoch" in record ? record : undefined;
  } catch (error) {
    if (error instanceof ClusterError) return undefined;
    throw error;
  }
}

function tooManyOpen(scope: "partition" | "broker", limit: number): Failure {
  return {
    code: "POLICY_VIOLATION",
    message: `this ${scope} has reached its limit of ${limit} open transactions; abort, and retry later`,
  };
}
