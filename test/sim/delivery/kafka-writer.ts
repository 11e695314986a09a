// Writes transactions as kafkajs and librdkafka do: it adds partitions itself and keeps its epoch.
// It retries nothing that may have been applied; after any failure it starts over with a new epoch.

import { ClusterError, errorName } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { sleep } from "@varve/runtime";
import { type Decoded, schemas } from "@varve/transport-kafka";
import { connectWire } from "../../support/clients/wire-client.ts";
import type { ClientContext } from "../clients/client.ts";
import { ledgerTopic, partitionCount } from "./topics.ts";
import type { TransactionChecker } from "./transaction-checker.ts";

export const kafkaPort = 9092;
const transactionalId = "kafka";
const requestTimeoutMs = 3_000;
const transactionsPerEpoch = 8;
const versions = {
  Metadata: 8,
  FindCoordinator: 2,
  InitProducerId: 1,
  AddPartitionsToTxn: 1,
  Produce: 7,
  EndTxn: 1,
} as const;

/** @throws {ClusterError} at the first failure. */
export async function writeKafkaTransactions(
  context: ClientContext,
  checker: TransactionChecker,
  timeoutMs: number,
): Promise<void> {
  const { ports, random, shared } = context;
  using connections = new Connections(context);
  const bootstrap = random.pick(shared.configuration.servers).name;
  const metadata = await connections.call(bootstrap, "Metadata", {
    topics: [{ name: ledgerTopic }],
    allowAutoTopicCreation: false,
  });
  const leaderOf = (partition: number) =>
    `n${metadata.topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId}`;
  const { host: coordinator } = await connections.call(bootstrap, "FindCoordinator", {
    key: transactionalId,
    keyType: 1,
  });
  const init = { transactionalId, transactionTimeoutMs: timeoutMs };
  const { producerId, producerEpoch } = await connections.call(coordinator, "InitProducerId", init);
  const producer = { transactionalId, producerId, producerEpoch };
  const sequences = Array.from({ length: partitionCount }, () => 0);

  async function send(partition: number, value: string): Promise<void> {
    const topics = [{ name: ledgerTopic, partitions: [partition] }];
    const add = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
    };
    await connections.call(coordinator, "AddPartitionsToTxn", { ...add, v3AndBelowTopics: topics });
    const builder = new BatchBuilder({ bytesTarget: 1_024, bytesMax: 1_024 }, ports.compression);
    builder.append(ports.clock.wallMs(), value, value);
    const batch = builder.finish({
      producer: { id: producerId, epoch: producerEpoch, baseSequence: sequences[partition]!++ },
      isTransactional: true,
    });
    const topicData = [{ name: ledgerTopic, partitionData: [{ index: partition, records: [batch] }] }];
    await connections.call(leaderOf(partition), "Produce", {
      transactionalId,
      acks: -1,
      timeoutMs: requestTimeoutMs,
      topicData,
    });
  }

  for (let left = transactionsPerEpoch; left > 0 && !shared.isOver(); left--) {
    const transaction = checker.begin();
    for (let count = random.integer(1, 3); count > 0; count--)
      await send(random.below(partitionCount), checker.nextValue(transaction));
    const committed = random.chance(0.6);
    transaction.outcome = committed ? "unknown" : "aborted";
    await connections.call(coordinator, "EndTxn", { ...producer, committed });
    if (committed) transaction.outcome = "committed";
    shared.world.trace.count("delivery.kafka-transaction");
    if (random.chance(0.6)) await sleep(ports.clock, random.exponential(1_000));
  }
}

class Connections implements Disposable {
  readonly #context: ClientContext;
  readonly #open = new Map<string, Awaited<ReturnType<typeof connectWire>>>();

  constructor(context: ClientContext) {
    this.#context = context;
  }

  [Symbol.dispose](): void {
    for (const connection of this.#open.values()) connection[Symbol.dispose]();
  }

  /** @throws {ClusterError} for any error code in the response. */
  async call<Api extends keyof typeof versions>(
    host: string,
    api: Api,
    request: object,
  ): Promise<Decoded<(typeof schemas)[Api]["response"]>> {
    const { tcp, clock } = this.#context.ports;
    const timeout = new AbortController();
    const timer = clock.setTimer(requestTimeoutMs, () => {
      timeout.abort();
      this.#open.get(host)?.[Symbol.dispose]();
    });
    try {
      if (!this.#open.has(host))
        this.#open.set(host, await connectWire(tcp, `${host}:${kafkaPort}`, timeout.signal).catch(unreachable));
      const response = await this.#open.get(host)!.call(schemas[api], versions[api], request);
      const code = firstErrorCode(response);
      if (code !== 0) throw new ClusterError(errorName(code), `${api} failed`);
      return response;
    } finally {
      timer.cancel();
    }
  }
}

function unreachable(): never {
  throw new ClusterError("NETWORK_EXCEPTION", "cannot connect");
}

function firstErrorCode(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0;
  const codes = Object.entries(value).map(([name, field]) =>
    /errorCode$/i.test(name) ? field : firstErrorCode(field),
  );
  return codes.find((code) => code !== 0) ?? 0;
}
