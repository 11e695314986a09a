// `varve.admin.transactions`: inspects and aborts transactions.

import type { TransactionDescription, TransactionSummary } from "@varve/api";
import { transactionTopicName } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { CoordinatorCalls, transactionCoordinators } from "../../connection/brokers/coordinator-calls.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listShards, type ShardListing } from "../../connection/routing/list-shards.ts";
import { type HeldPartition, heldPartitions } from "./held-partitions.ts";

const listing: ShardListing<TransactionSummary> = {
  what: "listing transactions",
  topic: transactionTopicName,
  idOf: ({ transactionalId }) => transactionalId,
  async page(connection, partition, after, signal) {
    const { transactions, more } = await connection.transactions.listTransactions(partition, after, signal);
    return { items: transactions, more };
  },
};

/**
 * Inspects and aborts transactions, as `varve.admin.transactions`. A call is retried at the new coordinator if the
 * transaction's coordinator moves.
 */
export class TransactionAdmin {
  readonly #context: ClientContext;
  readonly #coordinators: CoordinatorCalls;

  constructor(context: ClientContext) {
    this.#context = context;
    this.#coordinators = new CoordinatorCalls(context.ports.clock, context.brokers, transactionCoordinators);
  }

  /** All transactional ids, sorted. Fails instead of omitting those of an unavailable coordinator. */
  list(options: CallOptions = {}): Promise<readonly TransactionSummary[]> {
    return listShards(this.#context, listing, options.signal);
  }

  /**
   * Returns a transactional id's producer and its latest transaction.
   * @throws {ClusterError} TRANSACTIONAL_ID_NOT_FOUND
   */
  describe(id: string, options: CallOptions = {}): Promise<TransactionDescription> {
    const what = `describing transactional id ${id}`;
    return this.#coordinators.callBroker(
      id,
      what,
      ({ transactions }, signal) => transactions.describeTransaction(id, signal),
      options,
    );
  }

  /**
   * Returns the given partitions in which an open transaction holds back records from queues and
   * read-committed consumers. Needs only permission to describe their topics.
   */
  heldPartitions(partitions: readonly TopicPartition[], options: CallOptions = {}): Promise<readonly HeldPartition[]> {
    return heldPartitions(this.#context, this, partitions, options.signal);
  }

  /**
   * Aborts the open transaction, as its timeout would. The producer may start another.
   * @returns false if none was open, also if an attempt whose response was lost aborted it.
   * @throws {ClusterError} TRANSACTIONAL_ID_NOT_FOUND
   */
  abort(id: string, options: CallOptions = {}): Promise<boolean> {
    const what = `aborting the transaction of ${id}`;
    return this.#coordinators.callBroker(
      id,
      what,
      ({ transactions }, signal) => transactions.abortTransaction(id, signal),
      options,
    );
  }
}
