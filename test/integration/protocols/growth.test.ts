// Publishers keep their order while a protocol's topic gains partitions.

import { partitionOfKey } from "@varve/client";
import { growthsPassed } from "@varve/record";
import { expect, test } from "vitest";
import { mqtt5 } from "../../../packages/gateways/mqtt/test/driver.ts";
import { nats } from "../../../packages/gateways/nats/test/driver.ts";
import type { Driver } from "../../support/protocols/raw-client.ts";
import { Stage } from "../../support/protocols/stage.ts";

const stage = await Stage.start(3, {}, ["mqtt", "nats"]);
const [publisherCount, rounds] = [12, 240];

/** Publishes numbers to one subject for each connection while the topic grows, and returns the records in log order. */
async function publishThroughGrowths(driver: Driver) {
  const { varve, world } = stage;
  const topic = driver.protocol;
  await stage.run(
    varve.admin.createTopic({ name: topic, partitions: 1, config: { "message.timestamp.type": "LogAppendTime" } }),
  );
  const publishers = [];
  for (let at = 0; at < publisherCount; at += 1) publishers.push(await stage.publisher(driver, { node: 1 + (at % 3) }));
  let growing = Promise.resolve();
  for (let round = 0; round < rounds; round += 1) {
    const count = { 60: 6, 61: 7, 160: 20 }[round];
    if (count !== undefined) growing = growing.then(() => varve.admin.createPartitions(topic, count, { warn: false }));
    for (const [at, publisher] of publishers.entries()) publisher.publish(`device${at}/a`, String(round));
    await world.runFor(1);
  }
  await stage.run(growing);
  await stage.settle();
  const { growths = [] } = await stage.run(varve.admin.describeTopic(topic));
  const records = await stage.run(Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" })));
  const stored = records
    .map((record) => ({ record, passed: growthsPassed(growths, record.partition, record.offset) }))
    .sort((one, other) => one.passed - other.passed || one.record.offset - other.record.offset);
  return [...Map.groupBy(stored, ({ record }) => String(record.key)).values()];
}

const inOrder = Array.from({ length: publisherCount }, () => Array.from({ length: rounds }, (_, at) => String(at)));

test("each MQTT topic name stays in order, and follows its key to the new partitions", async () => {
  const subjects = await publishThroughGrowths(mqtt5);
  expect(subjects.map((stored) => stored.map(({ record }) => record.text()))).toEqual(inOrder);
  const misplaced = subjects
    .flat()
    .filter(({ record, passed }) => record.partition !== partitionOfKey(record.key!, [1, 6, 7, 20][passed]!));
  expect(misplaced.length).toBe(0);
});

test("a connection's messages enter its new partition only after its earlier ones are stored", async () => {
  const subjects = await publishThroughGrowths(nats);
  const byTime = subjects.map((stored) =>
    stored
      .map(({ record }) => record)
      .sort((one, other) => one.timestamp - other.timestamp || Number(one.text()) - Number(other.text())),
  );
  expect(byTime.map((records) => records.map((record) => record.text()))).toEqual(inOrder);
  expect(new Set(byTime.map((records) => records.at(-1)!.partition)).size).toBeGreaterThan(1);
});
