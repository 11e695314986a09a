// The permission that each transaction operation needs. The rules are Kafka's (KIP-98, KIP-664).

import type { BrokerTransactionApi, TransactionSummary } from "@varve/api";
import { type AclOperation, type AclResource, clusterResource, offsetsTopicName, throwIfFailed } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import { auditOne, runAllowed } from "./batches.ts";
import type { TopicAccess } from "./topic-access.ts";
import { visiblePage } from "./visible-page.ts";

export function guardTransactions(
  transactions: BrokerTransactionApi,
  caller: Caller,
  topics: TopicAccess,
): BrokerTransactionApi {
  const resourceOf = (name: string): AclResource => ({ type: "transactional-id", name });
  const isListed = ({ transactionalId }: TransactionSummary) => caller.allows("describe", resourceOf(transactionalId));

  function requireWriter(transactionalId: string, groupId?: string): void {
    caller.require("write", resourceOf(transactionalId));
    if (groupId !== undefined) caller.require("read", { type: "group", name: groupId });
  }

  /**
   * Requires an operation on a transactional id, unless the caller may alter the cluster. Such an operator can
   * find and abort any transaction.
   */
  function requireUnlessOperator(operation: AclOperation, transactionalId: string): void {
    if (!caller.isGranted("alter", clusterResource)) caller.require(operation, resourceOf(transactionalId));
  }

  return {
    async findTransactionCoordinator(transactionalId, signal) {
      requireUnlessOperator("describe", transactionalId);
      return transactions.findTransactionCoordinator(transactionalId, signal);
    },
    async initTransactions(request, signal) {
      requireWriter(request.transactionalId);
      return transactions.initTransactions(request, signal);
    },
    async addPartitions(producer, partitions, signal) {
      requireWriter(producer.transactionalId);
      for (const id of partitions) throwIfFailed(topics.check("write", id));
      return transactions.addPartitions(producer, partitions, signal);
    },
    async addGroup(producer, groupId, signal) {
      requireWriter(producer.transactionalId, groupId);
      return transactions.addGroup(producer, groupId, signal);
    },
    async commitOffsetsInTransaction(producer, request, signal) {
      requireWriter(producer.transactionalId, request.groupId);
      return runAllowed(
        request.offsets,
        ({ id }) => topics.check("read", id),
        (offsets) => transactions.commitOffsetsInTransaction(producer, { ...request, offsets }, signal),
      );
    },
    async commitNamedOffsetsInTransaction(producer, sender, offsets, signal) {
      requireWriter(producer.transactionalId, sender.groupId);
      return runAllowed(
        offsets,
        ({ topicName: name }) => topics.check("read", { name }),
        (allowed) => transactions.commitNamedOffsetsInTransaction(producer, sender, allowed, signal),
      );
    },
    async endTransaction(request, signal) {
      requireWriter(request.transactionalId);
      return transactions.endTransaction(request, signal);
    },

    listTransactions: (partition, after, signal) =>
      visiblePage(
        "transactions",
        ({ transactionalId }) => transactionalId,
        isListed,
        after,
        (from) => transactions.listTransactions(partition, from, signal),
      ),
    listLocalTransactions: async () => (await transactions.listLocalTransactions()).filter(isListed),
    async describeTransaction(transactionalId, signal) {
      caller.require("describe", resourceOf(transactionalId));
      const described = await transactions.describeTransaction(transactionalId, signal);
      const partitions = described.partitions.filter(
        ({ topicName }) => topicName === offsetsTopicName || topics.isVisible(topicName),
      );
      return { ...described, partitions };
    },
    async abortTransaction(transactionalId, signal) {
      requireUnlessOperator("write", transactionalId);
      return auditOne(
        caller,
        "abort-transaction",
        transactionalId,
        transactions.abortTransaction(transactionalId, signal),
      );
    },
  };
}
