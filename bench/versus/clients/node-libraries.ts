// The same operations with each Node client library, through its batch API and with acks=all.
// Background failures are left unhandled: they end the worker process, which fails the row.

import { randomBytes, randomUUID } from "node:crypto";
import { type Job, lingerMs, type NodeClientName, partitions, valueBytes } from "./client.ts";

export interface Session {
  sendOne(): Promise<unknown>;
  /** Sends the job's records as fast as possible. */
  sendAll(): Promise<unknown>;
  /** Reads the topic from its start in a new group, skipping the short probe records. */
  subscribe(onRecord: () => void): Promise<void>;
}

type Library = (job: Job, resources: AsyncDisposableStack) => Promise<Session>;

const value = randomBytes(valueBytes);
/** Closing a consumer waits for its last fetch. */
const maxWaitMs = 100;
const batchesInFlightPerPartition = 2;

const varveSdk: Library = async ({ kind, bootstrap, topic, records, batchBytes }, resources) => {
  const { connect } = await import("@varve/client");
  const varve = resources.use(await connect(bootstrap));
  const producer = varve.producer(kind === "produce" ? { batchBytes, lingerMs } : {});
  return {
    sendOne: () => producer.send(topic, { value }),
    async sendAll() {
      for (let sent = 0; sent < records; sent++) if (!producer.post(topic, { value })) await producer.ready();
      await producer.flush();
    },
    async subscribe(onRecord) {
      const consumer = resources.use(varve.consume(topic, { group: randomUUID(), from: "earliest", maxWaitMs }));
      void (async () => {
        for await (const batch of consumer.batches()) for (const record of batch) if (record.value?.length === valueBytes) onRecord();
      })();
    },
  };
};

const kafkajs: Library = async (job, resources) => {
  const { Kafka, logLevel, Partitioners } = (await import("kafkajs")).default;
  const { bootstrap, topic } = job;
  const kafka = new Kafka({ brokers: bootstrap, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  resources.defer(() => producer.disconnect());
  await producer.connect();
  return {
    ...batchSender(job, (partition, length) =>
      producer.send({ topic, acks: -1, messages: Array.from({ length }, () => ({ partition, value })) }),
    ),
    async subscribe(onRecord) {
      const consumer = kafka.consumer({ groupId: randomUUID(), maxWaitTimeInMs: maxWaitMs });
      resources.defer(() => consumer.disconnect());
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({
        autoCommit: false,
        async eachBatch({ batch }) {
          for (const message of batch.messages) if (message.value?.length === valueBytes) onRecord();
        },
      });
    },
  };
};

const platformatic: Library = async (job, resources) => {
  const { Consumer, Producer } = await import("@platformatic/kafka");
  const { bootstrap, topic } = job;
  const options = { clientId: "bench", bootstrapBrokers: bootstrap };
  const producer = new Producer(options);
  resources.defer(() => producer.close());
  return {
    ...batchSender(job, (partition, length) =>
      producer.send({ acks: -1, messages: Array.from({ length }, () => ({ topic, partition, value })) }),
    ),
    async subscribe(onRecord) {
      const consumer = new Consumer({
        ...options,
        groupId: randomUUID(),
        maxWaitTime: maxWaitMs,
        maxBytesPerPartition: 1_048_576,
        retries: 10,
      });
      resources.defer(() => consumer.close(true));
      const stream = await consumer.consume({ topics: [topic], mode: "earliest", autocommit: false });
      stream.on("data", (message) => message.value.length === valueBytes && onRecord());
    },
  };
};

/** For libraries whose `send` leaves batching to the caller. */
function batchSender(
  { records, batchBytes }: Job,
  send: (partition: number, count: number) => Promise<unknown>,
): Omit<Session, "subscribe"> {
  let unsent = records;
  async function sendBatches(partition: number): Promise<void> {
    while (unsent > 0) {
      const count = Math.min(unsent, batchBytes / valueBytes);
      unsent -= count;
      await send(partition, count);
    }
  }
  return {
    sendOne: () => send(0, 1),
    sendAll: () => Promise.all(Array.from({ length: partitions * batchesInFlightPerPartition }, (_, at) => sendBatches(at % partitions))),
  };
}

export const libraries: Readonly<Record<NodeClientName, Library>> = { "Varve SDK": varveSdk, kafkajs, "@platformatic/kafka": platformatic };
