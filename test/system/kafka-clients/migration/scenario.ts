// The migration guide's commands move Apache Kafka's topics and clients to Varve, while nodes of both are killed.

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { startJava, whyNoKafka } from "../../../peers/kafka/jvm.ts";
import { runCommand } from "../../../support/processes/command.ts";
import { type Cluster, describeWithCluster, eventually } from "../cluster.ts";
import type { Member } from "../drivers/driver.ts";
import { kafkajsAdmin } from "../drivers/kafkajs.ts";
import { startPython, whyNoPython } from "../drivers/python.ts";
import { remoteDriver } from "../drivers/remote.ts";
import { guideCommand } from "../guide.ts";
import { startBootstrapProxy } from "./bootstrap-proxy.ts";
import { batchesIn, committedRecords, fetchBatches } from "./logs.ts";
import { SourceCluster } from "./source-cluster.ts";
import { segmentMs, Workload } from "./workload.ts";

/** Inside the first batch of `orders`. */
const ordersStart = 7;

/** @param kills how often a node of each cluster is killed. */
export function testMigration({ kafkaNodes, kills }: { kafkaNodes: 1 | 3; kills: number }): void {
  describeWithCluster({ name: "a migration from Kafka", skipReason: whyNoKafka() ?? whyNoPython() }, (cluster) => {
    const bootstrap = () => cluster.address("spare", 7);
    const java = remoteDriver("java", () =>
      startJava(join(import.meta.dirname, "../drivers/Driver.java"), [bootstrap()]),
    );
    const python = remoteDriver("librdkafka", () => startPython(bootstrap()));

    test("keeps every offset and batch, and clients go on without a gap or a repeat", async () => {
      const [kafka, load] = [new SourceCluster(cluster, kafkaNodes), new Workload()];
      let serving = kafka.brokers;
      await startBootstrapProxy(bootstrap(), () => serving);
      await kafka.start();
      await fill(kafka, load, () => load.start(java));

      // Two groups stop partway. A third keeps running.
      const running = await java.join("orders", "shipping", "eager");
      const stopped = [await java.join("payments", "billing", "eager"), await python.join("orders", "audit", "eager")];
      const [paymentsRead, ordersRead] = [load.payments.length, load.orders.length];
      await untilReceived(stopped[0]!, load.payments);
      await untilReceived(stopped[1]!, load.orders.slice(ordersStart));
      for (const member of stopped) await member.close();
      const commitOpen = await load.openTransaction(java);
      await load.round();

      await runGuide(cluster, kafka, "mirror create");
      await eventually(async () => {
        expect(await fetchBatches(cluster.brokers[0]!, "payments")).toEqual(batchesIn(kafka.logOf("payments")));
      });
      expect(await committedRecords(cluster.brokers, "payments")).toHaveLength(paymentsRead);
      await underLoad(load, async () => {
        for (let kill = 0; kill < kills; kill++) {
          // Node 1 supervises the mirror.
          const [varveId, kafkaId] = [(kill % 3) + 1, (kill % kafkaNodes) + 1];
          await cluster.crash(varveId, () => untilWritten(load));
          await kafka.kill([kafkaId]);
          await kafka.start([kafkaId]);
          await untilWritten(load);
        }
      });
      await commitOpen();
      await untilCompacted(kafka, load);
      const ordersInKafka = load.orders.length;
      await eventually(async () => expect(await cluster.committed("shipping")).toEqual([ordersInKafka]));
      // After a kill of Kafka, a member may rejoin at an earlier commit. It must repeat nothing after the promotion.
      const { values: fromKafka } = await running.state();
      expect([...new Set(fromKafka)]).toEqual(load.orders.slice(ordersStart));
      expect(await runGuide(cluster, kafka, "mirror status")).toMatch(/^legacy +kafka:\S+ +copying +3 +3 /m);
      expect(await runGuide(cluster, kafka, "mirror promote")).toBe("promoted 3 topics of mirror legacy\n");
      await expectSameLogs(cluster, kafka, load);

      serving = cluster.brokers;
      await kafka.kill();
      const lastInKafka = batchesIn(kafka.logOf("orders")).at(-1)!;
      await load.restartTransactional(java);
      for (let round = 0; round < 3; round++) await load.round();
      const batches = await fetchBatches(cluster.brokers[0]!, "orders");
      expect(batches.find(({ baseOffset }) => baseOffset > lastInKafka.lastOffset)).toMatchObject({
        producerId: lastInKafka.producerId,
        producerEpoch: lastInKafka.producerEpoch,
        baseSequence: lastInKafka.baseSequence + lastInKafka.recordCount,
      });
      const resumed = [await java.join("payments", "billing", "eager"), await python.join("orders", "audit", "eager")];
      await untilReceived(resumed[0]!, load.payments.slice(paymentsRead));
      await untilReceived(resumed[1]!, load.orders.slice(ordersRead));
      await untilReceived(running, [...fromKafka, ...load.orders.slice(ordersInKafka)]);
    });
  });
}

async function fill(kafka: SourceCluster, load: Workload, startProducers: () => Promise<void>): Promise<void> {
  const admin = await kafkajsAdmin(kafka.brokers);
  const compacted = { "cleanup.policy": "compact", "segment.ms": segmentMs, "min.cleanable.dirty.ratio": 0 };
  const configEntries = Object.entries(compacted).map(([name, value]) => ({ name, value: String(value) }));
  const topics = [{ topic: "orders" }, { topic: "payments" }, { topic: "profiles", configEntries }];
  await eventually(() => admin.createTopics({ topics, waitForLeaders: false, timeout: 60_000 }));
  await startProducers();
  for (let round = 0; round < 9; round++) await load.round();
  // kafkajs deletes only from leaders that it already knows.
  await admin.fetchTopicOffsets("orders");
  await admin.deleteTopicRecords({ topic: "orders", partitions: [{ partition: 0, offset: String(ordersStart) }] });
  await admin.disconnect();
  await untilCompacted(kafka, load);
}

/** Kafka then holds one record or tombstone for each key, and no aborted record. */
async function untilCompacted(kafka: SourceCluster, load: Workload): Promise<void> {
  await load.rollProfiles();
  expect([...load.profiles.values()]).toContain(null);
  await eventually(() => {
    const batches = batchesIn(kafka.logOf("profiles")).filter(({ attributes }) => (attributes & controlBit) === 0);
    expect(batches.reduce((sum, { recordCount }) => sum + recordCount, 0)).toBe(load.profiles.size);
  });
}

const controlBit = 0x20;

async function underLoad(load: Workload, work: () => Promise<void>): Promise<void> {
  let isDone = false;
  const write = async () => {
    for (; !isDone; await sleep(100)) await load.round();
  };
  await Promise.all([write(), work().finally(() => (isDone = true))]);
}

function untilWritten({ orders }: Workload): Promise<void> {
  const count = orders.length;
  return eventually(() => expect(orders.length).toBeGreaterThan(count + 200));
}

async function untilReceived(member: Member, values: readonly string[]): Promise<void> {
  await eventually(async () => expect((await member.state()).values.at(-1)).toBe(values.at(-1)));
  expect((await member.state()).values).toEqual(values);
}

async function runGuide(cluster: Cluster, kafka: SourceCluster, command: string): Promise<string> {
  const args = guideCommand(command).map((word) => word.replace("127.0.0.1:19092", kafka.brokers.join()));
  const { code, out, err } = await runCommand(args, { environment: { VARVE_BOOTSTRAP: cluster.address("grpc", 2) } });
  expect(code, err).toBe(0);
  return out;
}

async function expectSameLogs({ brokers }: Cluster, kafka: SourceCluster, load: Workload): Promise<void> {
  for (const [topic, values] of Object.entries({ orders: load.orders.slice(ordersStart), payments: load.payments })) {
    const records = await committedRecords(brokers, topic);
    expect(records.map(({ value }) => value)).toEqual(values);
    expect(records).toEqual(await committedRecords(kafka.brokers, topic));
    // Kafka keeps deleted batches on disk for a while.
    const stored = batchesIn(kafka.logOf(topic)).filter(({ lastOffset }) => lastOffset >= records[0]!.offset);
    expect(await eventually(() => fetchBatches(brokers[0]!, topic))).toEqual(stored);
  }
  const profiles = await committedRecords(brokers, "profiles");
  expect(profiles).toEqual(expect.arrayContaining(await committedRecords(kafka.brokers, "profiles")));
  expect(new Map(profiles.map(({ key, value }) => [key, value]))).toEqual(load.profiles);
}
