// The authorization matrix of the Transactions and Queues services, by `Service/Method`.

import { toOffset } from "@varve/model";
import type { GrpcClient, Rules, Target } from "./rule.ts";

const { signal } = new AbortController();
const start = toOffset(0);
const memberOf = ({ group }: Target) => ({ groupId: group, memberId: "member" });
const changeOf = ({ group }: Target, key: string, value: string) => ({
  groupId: group,
  set: new Map([[key, value]]),
  unset: [],
  validateOnly: false,
});

export const coordinationRules: Rules<GrpcClient> = {
  "Transactions/FindTransactionCoordinator": {
    needs: ["describe transactional-id"],
    or: ["alter cluster"],
    call: ({ transactions }, { transactionalId }) => transactions.findTransactionCoordinator(transactionalId, signal),
  },
  "Transactions/InitTransactions": {
    needs: ["write transactional-id"],
    call: ({ transactions }, { transactionalId }) =>
      transactions.initTransactions({ transactionalId, timeoutMs: 60_000, current: undefined }, signal),
  },
  "Transactions/CommitOffsetsInTransaction": {
    needs: ["write transactional-id", "read group", "read topic"],
    call({ transactions }, { producer, group, id }) {
      const offsets = [{ id, offset: start, leaderEpoch: undefined, metadata: "" }];
      return transactions.commitOffsetsInTransaction(producer, { groupId: group, member: undefined, offsets }, signal);
    },
  },
  "Transactions/EndTransaction": {
    needs: ["write transactional-id"],
    call: ({ transactions }, { producer }) =>
      transactions.endTransaction({ ...producer, outcome: "abort", protocol: 2 }, signal),
  },
  "Transactions/ListTransactions": {
    needs: ["describe transactional-id"],
    lists: "transactionalId",
    call: ({ transactions }) => transactions.listTransactions(0, "", signal),
  },
  "Transactions/DescribeTransaction": {
    needs: ["describe transactional-id"],
    call: ({ transactions }, { transactionalId }) => transactions.describeTransaction(transactionalId, signal),
  },
  "Transactions/AbortTransaction": {
    needs: ["write transactional-id"],
    or: ["alter cluster"],
    call: ({ transactions }, { transactionalId }) => transactions.abortTransaction(transactionalId, signal),
  },

  "Queues/Acquire": {
    needs: ["read group", "read topic"],
    call: ({ queues }, target) =>
      queues.acquire(
        {
          ...memberOf(target),
          partitions: [target.id],
          from: "earliest",
          maxRecords: 1,
          maxBytes: 1_000,
          maxWaitMs: 0,
        },
        signal,
      ),
  },
  "Queues/Acknowledge": {
    needs: ["read group", "read topic"],
    call({ queues }, target) {
      const accept = {
        id: target.id,
        firstOffset: start,
        lastOffset: start,
        action: { kind: "accept" },
        deliveryCount: 1,
      } as const;
      return queues.acknowledge({ ...memberOf(target), acknowledgements: [accept] }, signal);
    },
  },
  "Queues/Subscribe": [
    {
      needs: ["read group", "read topic"],
      call(client, target) {
        const limits = { maxRecords: 1, maxBytes: 1_000, maxWaitMs: 0 };
        return client
          .subscribe(() => {})
          .acquire({ ...memberOf(target), partitions: [target.id], from: "earliest", ...limits });
      },
    },
    {
      needs: ["read group", "read topic"],
      call(client, target) {
        const accept = {
          id: target.id,
          firstOffset: start,
          lastOffset: start,
          action: { kind: "accept" },
          deliveryCount: 1,
        };
        return client.subscribe(() => {}).acknowledge({ ...memberOf(target), acknowledgements: [accept] });
      },
    },
  ],
  "Queues/AwaitRevocation": {
    needs: ["read group"],
    call: ({ queues }, target) => queues.awaitRevocation({ ...memberOf(target), maxWaitMs: 0 }, signal),
  },
  "Jobs/DescribeJob": {
    needs: ["read group", "read topic"],
    call: ({ jobs }, { group, id }) =>
      jobs.describeJob({ groupId: group, jobId: "", position: { id, offset: start, topicName: "" } }, signal),
  },
  "Jobs/AwaitJobs": {
    needs: ["read group", "read topic"],
    call: ({ jobs }, { group, id }) => {
      const job = { position: { id, offset: start, topicName: "" }, jobId: "", seenProgressMs: undefined };
      return jobs.awaitJobs({ groupId: group, jobs: [job], maxWaitMs: 0 }, signal);
    },
  },
  "Jobs/LocateDeadLetters": {
    needs: ["read topic"],
    call: ({ jobs }, { id }) => jobs.locateDeadLetters({ id, keys: ["id a"], fromOffset: start }, signal),
  },
  "Queues/PeekQueue": {
    needs: ["read group", "read topic"],
    call: ({ queues }, { group, id }) => queues.peekQueue(group, id, start, 1, signal),
  },
  "Queues/ListJobs": {
    needs: ["read group", "read topic"],
    call: ({ queues }, { group, id }) =>
      queues.listJobs({ groupId: group, id, fromOffset: start, limit: 1, states: [] }, signal),
  },
  "Queues/ChangeJobs": {
    needs: ["read group", "read topic"],
    call: ({ queues }, { group, id }) =>
      queues.changeJobs({ groupId: group, id, offsets: [start], action: "cancel" }, signal),
  },
  "Queues/PurgeJobs": {
    needs: ["read group", "read topic"],
    call: ({ queues }, { group, id }) =>
      queues.purgeJobs({ groupId: group, id, states: ["ready"], beforeOffset: undefined }, signal),
  },
  "Queues/StartQueue": {
    needs: ["read group", "read topic"],
    call: ({ queues }, { group, id }) => queues.startQueue(group, id, "earliest", undefined, signal),
  },
  "Queues/PrepareJobTopic": [
    { needs: ["describe topic"], call: ({ queues }, { topic }) => queues.prepareJobTopic(topic, 0, signal) },
    { needs: ["write topic"], call: ({ queues }, { topic }) => queues.prepareJobTopic(topic, 1, signal) },
  ],
  "Queues/ResetQueue": {
    needs: ["read group", "read topic"],
    call: ({ queues }, { group, id }) => queues.resetQueue(group, id, "latest", undefined, signal),
  },
  "Queues/QueueHeartbeat": {
    needs: ["read group", "describe topic"],
    call: ({ queues }, target) =>
      queues.queueHeartbeat(
        { ...memberOf(target), clientId: "", clientHost: "", topicNames: [target.topic], isLeaving: false },
        signal,
      ),
  },
  "Queues/DescribeQueueConfig": {
    needs: ["describe group"],
    or: ["describe-configs group"],
    call: ({ queues }, { group }) => queues.describeQueueConfig(group, signal),
  },
  "Queues/AlterQueueConfig": [
    {
      needs: ["alter-configs group"],
      call: ({ queues }, target) => queues.alterQueueConfig(changeOf(target, "share.order", "key"), signal),
    },
    {
      needs: ["alter-configs group", "write topic", "read topic"],
      call: ({ queues }, target) =>
        queues.alterQueueConfig(changeOf(target, "errors.deadletterqueue.topic.name", `${target.topic}-dead`), signal),
    },
  ],
  "Queues/ListQueues": {
    needs: ["describe group"],
    or: ["describe cluster"],
    lists: "group",
    call: ({ queues }) => queues.listQueues("", signal),
  },
  "Queues/DescribeQueue": {
    needs: ["describe group", "describe topic"],
    lists: "topic",
    call: ({ queues }, { group }) => queues.describeQueue(group, signal),
  },
  "Queues/DeleteQueue": [
    {
      needs: ["delete group"],
      call: ({ queues }, { group }) => queues.deleteQueue(group, undefined, undefined, signal),
    },
    {
      needs: ["delete group", "read topic"],
      call: ({ queues }, { group, topicId }) => queues.deleteQueue(group, [topicId], undefined, signal),
    },
  ],
};
