// Clients of the Kafka protocol: an idempotent producer with a consumer that commits, and a transactional producer.

import { ClusterError } from "@varve/model";
import { BatchBuilder, leaderEpochOf, readRecords, walkBatches } from "@varve/record";
import { sleep } from "@varve/runtime";
import { KafkaConnections, kafkaPort, requestTimeoutMs } from "../../kafka/connections.ts";
import { Ledger, problem } from "../ledger.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { createTopics, partitions, readValues, removeAll } from "./resources.ts";
import { type Transfer, transactions, transfers } from "./transactions.ts";

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly transactionalId?: string;
}

interface Send {
  readonly topic: string;
  readonly partition: number;
  readonly value: string;
  readonly sequence: number;
  /** The record's timestamp; by default the current time. A retry keeps it, as real clients resend the same bytes. */
  readonly timestamp?: number;
  /** The Java client ignores metadata with a lower leader epoch than it has seen. */
  readonly leaderEpochMin?: number;
}

const config: Workload["config"] = (host) => ({ "kafka.listener": [`${host}:${kafkaPort}`] });
const dayMs = 86_400_000;
/** After these errors a producer needs a new id, since the log lacks its last records. */
const sequenceErrors: readonly string[] = ["OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"];

export const kafka: Workload = {
  name: "kafka",
  guarantee:
    "a retried record is stored once, also by another cluster, and a consumer's committed position stays valid",
  config,
  start: produceAndConsume,
};

export const kafkaTransactions: Workload = {
  ...transactions,
  name: "kafka-transactions",
  config,
  start: (context) => transfers(context, (client, transfer) => transact(client, context.name, transfer)),
};

function produceAndConsume(context: RunContext): WorkloadRun {
  const { name, costs, nowMs } = context;
  const ledger = new Ledger(context);
  const brokenRules = new Set<string>();
  /** The producer outlasts its processes, like one whose bootstrap name is pointed at another cluster. */
  let producer: (Producer & { sequence: number; ackedMs: number; unsettled: string | undefined }) | undefined;
  let leaderEpochMin = 0;
  let timestamp = 0;

  async function send(client: Client, connections: KafkaConnections, value: string): Promise<void> {
    const own = producer!;
    if (own.unsettled !== value) timestamp = Math.floor(client.ports.clock.wallMs());
    own.unsettled = value;
    try {
      const record = { topic: name, partition: 0, value, sequence: own.sequence, timestamp, leaderEpochMin };
      leaderEpochMin = await produce(client, connections, own, record);
      Object.assign(own, { sequence: own.sequence + 1, ackedMs: nowMs(), unsettled: undefined });
    } catch (error) {
      if (error instanceof ClusterError && sequenceErrors.includes(error.code)) {
        if (!costs.mayLose(own.ackedMs)) brokenRules.add(`${error.code} without a loss`);
        producer = undefined;
      }
      throw error;
    }
  }

  /** Reads from the committed position until the first failure. It validates that position as KIP-320 describes. */
  async function consume({ ports, login, address, signal }: Client): Promise<void> {
    using connections = new KafkaConnections(ports, login);
    const coordinator = await connections.coordinatorOf(address("kafka"), "group", name);
    const committed = await connections.call(coordinator, "OffsetFetch", {
      groupId: name,
      topics: [{ name, partitionIndexes: [0] }],
    });
    let { committedOffset: offset, committedLeaderEpoch: epoch } = committed.topics[0]!.partitions[0]!;
    if (offset < 0) brokenRules.add("the committed offset is gone");
    const leader = await connections.leaderOf(address("kafka"), name, 0);
    // The Java client waits for newer metadata too, so a cluster whose epochs went back delivers nothing more.
    if (leader.epoch < epoch) return;
    const topicsWith = (fields: object) => [
      { topic: name, partitions: [{ partition: 0, currentLeaderEpoch: leader.epoch, ...fields }] },
    ];
    if (epoch >= 0) {
      const ends = await connections.call(leader.address, "OffsetForLeaderEpoch", {
        replicaId: -1,
        topics: topicsWith({ leaderEpoch: epoch }),
      });
      const { endOffset } = ends.topics[0]!.partitions[0]!;
      if (endOffset < offset) brokenRules.add(`${offset} is committed, but epoch ${epoch} ends at ${endOffset}`);
    }
    while (!signal.aborted) {
      const topics = topicsWith({ fetchOffset: offset, partitionMaxBytes: 65_536 });
      const { responses } = await connections.call(leader.address, "Fetch", {
        replicaId: -1,
        maxWaitMs: 1_000,
        minBytes: 1,
        topics,
      });
      const values: string[] = [];
      for (const bytes of responses[0]?.partitions[0]?.records ?? []) {
        walkBatches(bytes, (at) => {
          for (const record of readRecords(bytes, at, ports.compression)) {
            values.push(new TextDecoder().decode(record.value!));
            [offset, epoch] = [record.offset + 1, leaderEpochOf(bytes, at)];
          }
        });
      }
      if (values.length === 0) continue;
      for (const value of values) ledger.delivered(value);
      const position = { partitionIndex: 0, committedOffset: offset, committedLeaderEpoch: epoch };
      await connections.call(coordinator, "OffsetCommit", {
        groupId: name,
        topics: [{ name, partitions: [position] }],
      });
      for (const value of values) ledger.finished(value);
    }
  }

  return {
    async setUp(client) {
      await createTopics(client, [name]);
      await client.varve.admin.groups.seek(name, "earliest", { topics: [name] });
    },
    async write(client) {
      using connections = new KafkaConnections(client.ports, client.login);
      // A real client gives a record up after two minutes. The broker knows its id for a day, and so not after a pause.
      if (producer?.unsettled !== undefined && client.ports.clock.wallMs() - timestamp > dayMs) producer = undefined;
      if (producer === undefined) {
        const { producerId, producerEpoch } = await connections.call(client.address("kafka"), "InitProducerId", {
          transactionalId: null,
        });
        producer = { producerId, producerEpoch, sequence: 0, ackedMs: nowMs(), unsettled: undefined };
      }
      if (producer.unsettled !== undefined) await send(client, connections, producer.unsettled);
      await ledger.write((value) => send(client, connections, value));
    },
    async serve(client) {
      while (!client.signal.aborted) {
        await consume(client).catch(() => {});
        await sleep(client.ports.clock, 500);
      }
    },
    async check(client) {
      const values = await readValues(client, name);
      return [
        ...ledger.checkStored(values),
        ...ledger.checkDelivered(values),
        ...problem("rules of the protocol are broken", brokenRules),
      ];
    },
    remove: (client) => removeAll(client, name),
  };
}

/** Each transaction starts a new epoch, which aborts what a failed one has left open. */
async function transact(
  client: Client,
  transactionalId: string,
  { topics, value, isAborted }: Transfer,
): Promise<void> {
  using connections = new KafkaConnections(client.ports, client.login);
  const coordinator = await connections.coordinatorOf(client.address("kafka"), "transaction", transactionalId);
  const { producerId, producerEpoch } = await connections.call(coordinator, "InitProducerId", {
    transactionalId,
    transactionTimeoutMs: 5_000,
  });
  const producer = { transactionalId, producerId, producerEpoch };
  for (const topic of topics) {
    const partition = client.random.below(partitions);
    await connections.call(coordinator, "AddPartitionsToTxn", {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
    });
    await produce(client, connections, producer, { topic, partition, value, sequence: 0 });
  }
  await connections.call(coordinator, "EndTxn", { ...producer, committed: !isAborted });
  if (isAborted) throw new Error("a planned abort");
}

/** @returns the epoch of the leader that has stored the record. */
async function produce(
  { ports, address }: Client,
  connections: KafkaConnections,
  { producerId, producerEpoch, transactionalId }: Producer,
  { topic, partition, value, sequence, timestamp, leaderEpochMin = 0 }: Send,
): Promise<number> {
  const builder = new BatchBuilder({ bytesTarget: 1_024, bytesMax: 1_024 }, ports.compression);
  builder.append(timestamp ?? Math.floor(ports.clock.wallMs()), value, value);
  const batch = builder.finish({
    producer: { id: producerId, epoch: producerEpoch, baseSequence: sequence },
    isTransactional: transactionalId !== undefined,
  });
  const leader = await connections.leaderOf(address("kafka"), topic, partition);
  // A deposed leader lacks the latest records, and would report a gap in the sequence.
  if (leader.epoch < leaderEpochMin) throw new Error(`leader epoch ${leader.epoch} is below ${leaderEpochMin}`);
  const topicData = [{ name: topic, partitionData: [{ index: partition, records: [batch] }] }];
  await connections.call(leader.address, "Produce", {
    transactionalId,
    acks: -1,
    timeoutMs: requestTimeoutMs,
    topicData,
  });
  return leader.epoch;
}
