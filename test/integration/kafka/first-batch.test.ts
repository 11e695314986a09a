// A new idempotent producer whose first batch is rejected, as by a leader that is not ready after an outage.

import { errorName } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { nodeCompression, nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { schemas } from "@varve/transport-kafka";
import { afterAll, expect, test } from "vitest";
import { connectWire } from "../../support/clients/wire-client.ts";

const cluster = await startCluster({ brokers: 2, kafka: true });
const { admin } = await cluster.connect();
const connectTo = (id: number) => connectWire(nodeTcp, cluster.kafkaBootstrap[id - 1]!);
const [rejected, stored] = ["NOT_LEADER_OR_FOLLOWER", "NONE"];

afterAll(() => cluster[Symbol.asyncDispose]());

async function send(client, name: string, baseSequence: number) {
  const builder = new BatchBuilder({ bytesTarget: 1024, bytesMax: 1024 }, nodeCompression);
  builder.append(Date.now(), null, Uint8Array.of(baseSequence));
  const records = [builder.finish({ producer: { id: 7, epoch: 0, baseSequence } })];
  const request = { acks: -1, timeoutMs: 10_000, topicData: [{ name, partitionData: [{ records }] }] };
  const { errorCode } = (await client.call(schemas.Produce, 9, request)).responses[0].partitionResponses[0];
  return errorCode === 0 ? stored : errorName(errorCode);
}

/** Broker 1 leads the topic, until `handOver`. */
async function createTopic(name: string) {
  using client = await connectTo(1);
  const assignments = [{ partitionIndex: 0, brokerIds: [1, 2] }];
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments }];
  await client.call(schemas.CreateTopics, 7, { topics, timeoutMs: 10_000 });
  return {
    async handOver() {
      await admin.setDraining(1, true);
      using second = await connectTo(2);
      const leader = async () =>
        (await second.call(schemas.Metadata, 12, { topics: [{ name }] })).topics[0].partitions[0].leaderId;
      await expect.poll(leader, { timeout: 20_000 }).toBe(2);
      await admin.setDraining(1, false);
    },
  };
}

test("no later batch overtakes it, however many follow and on whichever connection", async () => {
  const { handOver } = await createTopic("overtaken");
  using before = await connectTo(2);
  await expect.poll(() => send(before, "overtaken", 0)).toBe(rejected);
  await handOver();
  using after = await connectTo(2);
  for (const client of [before, after])
    for (let sequence = 1; sequence <= 6; sequence += 1)
      expect(await send(client, "overtaken", sequence)).toBe(rejected);
  for (const sequence of [0, 1, 2]) expect(await send(after, "overtaken", sequence)).toBe(stored);
});

test("later batches pass once another leader has stored it", async () => {
  const { handOver } = await createTopic("moved");
  using first = await connectTo(1);
  using second = await connectTo(2);
  await expect.poll(() => send(second, "moved", 0)).toBe(rejected);
  await expect.poll(() => send(first, "moved", 0)).toBe(stored);
  await handOver();
  expect(await send(second, "moved", 1)).toBe(stored);
});
