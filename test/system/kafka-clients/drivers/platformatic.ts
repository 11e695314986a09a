// Drives @platformatic/kafka in the test process.

import { type BaseOptions, Consumer, type Message, Producer } from "@platformatic/kafka";
import { expect, onTestFinished } from "vitest";
import { type Cluster, eventually } from "../cluster.ts";
import { codecs, type Driver, type GroupProtocol, type StoredRecord, toBytes, toText } from "./driver.ts";

export function clientOptions(cluster: Cluster): BaseOptions {
  return {
    clientId: "platformatic",
    bootstrapBrokers: cluster.brokers,
    retries: 200,
    retryDelay: 250,
    connectTimeout: 30_000,
  };
}

/** Five times `maxWaitTime`. */
const fetchesEndMs = 500;

export function platformaticDriver(cluster: Cluster): Driver {
  function createConsumer(groupId: string = crypto.randomUUID(), protocol: GroupProtocol = "eager") {
    const group = protocol === "consumer" ? { groupProtocol: protocol } : { heartbeatInterval: 200 };
    const consumer = new Consumer({ ...clientOptions(cluster), ...group, groupId, maxWaitTime: 100 });
    onTestFinished(() => consumer.close(true));
    return consumer;
  }

  return {
    codecs,
    groupProtocols: ["eager", "consumer"],

    async producer(topic, { codec = "none", acks = -1, idempotent = false }) {
      const producer = new Producer({
        ...clientOptions(cluster),
        compression: codec,
        idempotent,
        autocreateTopics: true,
      });
      onTestFinished(() => producer.close());
      return {
        send(records) {
          const messages = records.map(({ key, value, headers, timestamp }) => ({
            topic,
            partition: 0,
            key: toBytes(key) ?? undefined,
            value: toBytes(value) ?? undefined,
            headers: new Map(headers.map(([name, text]) => [toBytes(name)!, toBytes(text)!])),
            timestamp: BigInt(timestamp),
          }));
          // The constructor accepts `acks` too, but ignores it.
          return producer.send({ messages, acks });
        },
        close: () => producer.close(),
      };
    },

    async read(topic, offset, count) {
      const consumer = createConsumer();
      const offsets = [{ topic, partition: 0, offset: BigInt(offset) }];
      const stream = await consumer.consume({ topics: [topic], mode: "manual", offsets, autocommit: false });
      const records: StoredRecord[] = [];
      stream.on("data", (message) => records.push(toRecord(message)));
      await eventually(() => expect(records.length).toBeGreaterThanOrEqual(count));
      await consumer.close(true);
      return records.slice(0, count);
    },

    async offsetForTime(topic, timestamp) {
      const offsets = await createConsumer().listOffsets({ topics: [topic], timestamp: BigInt(timestamp) });
      return Number(offsets.get(topic)![0]);
    },

    async join(topic, group, protocol) {
      const consumer = createConsumer(group, protocol);
      const stream = await consumer.consume({
        topics: [topic],
        mode: "committed",
        fallbackMode: "earliest",
        autocommit: 100,
      });
      const values: (string | null)[] = [];
      const assigned = () => consumer.assignments?.[0]?.partitions ?? [];
      // This client delivers the result of a fetch that was in flight when the partition was revoked.
      // After a join it can also fetch one offset twice. A repeat across joins still counts.
      const seenSinceJoin = new Set<string>();
      stream.on("data", ({ partition, offset, value }) => {
        if (!assigned().includes(partition) || seenSinceJoin.has(`${partition}@${offset}`)) return;
        seenSinceJoin.add(`${partition}@${offset}`);
        values.push(toText(value));
      });
      // It may also commit that result, so an assignment counts only once such fetches have ended.
      let joinedMs = performance.now();
      consumer.on("consumer:group:join", () => {
        joinedMs = performance.now();
        seenSinceJoin.clear();
      });
      return {
        state: async () => ({ partitions: performance.now() - joinedMs < fetchesEndMs ? [] : assigned(), values }),
        close: () => consumer.close(true),
      };
    },
  };
}

function toRecord({ offset, timestamp, key, value, headers }: Message): StoredRecord {
  return {
    offset: Number(offset),
    timestamp: Number(timestamp),
    key: toText(key),
    value: toText(value),
    headers: [...headers].map(([name, bytes]) => [String(name), toText(bytes)]),
  };
}
