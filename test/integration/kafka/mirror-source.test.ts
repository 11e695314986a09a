// A mirror's Kafka source against Varve's own Kafka listener.

import { toOffset } from "@varve/model";
import { readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { limits, readOf, signal, sourceAt } from "../../support/clients/kafka-source.ts";
import { aclOf, startGuardedCluster } from "./guarded-cluster.ts";

const { cluster, userWith } = await startGuardedCluster();
const varve = await cluster.connect();
await varve.admin.createTopic({ name: "orders", partitions: 2, config: { "segment.ms": 3_600_000 } });
const value = "x".repeat(500_000);
await varve.send("orders", { value, partition: 0 });

const sourceOf = (username: string, password = "test-secret") =>
  sourceAt(cluster.kafkaBootstrap[0]!, { login: { mechanism: "SCRAM-SHA-256", username, password } });

test("reads topics, settings, bounds, epochs and batches", async () => {
  const source = sourceOf("admin");
  const { topics } = await source.describe(signal);
  expect(topics).toMatchObject([{ name: "orders", partitions: [{ leader: 1 }, { leader: 1 }] }]);
  const [config, missing] = await source.describeConfigs(["orders", "missing"], signal);
  expect(Object.fromEntries(config.value)).toMatchObject({ "segment.ms": "3600000", "cleanup.policy": "delete" });
  expect(config.value.has("segment.bytes")).toBe(false);
  expect(missing).toMatchObject({ failure: { code: "UNKNOWN_TOPIC_OR_PARTITION" } });

  const read = readOf(topics[0]!);
  const epoch = read.leaderEpoch;
  expect(await source.describeBounds(1, [read], signal)).toMatchObject([{ value: { logStart: 0, highWatermark: 1 } }]);
  expect(await source.describeEpochEnds(1, [{ ...read, epoch }], signal)).toMatchObject([
    { value: { epoch, endOffset: 1 } },
  ]);
  const [beyond, fetched] = await source.fetch(
    1,
    [{ ...readOf(topics[0]!, 1), from: toOffset(9) }, read],
    limits,
    signal,
  );
  expect(beyond).toMatchObject({ failure: { code: "OFFSET_OUT_OF_RANGE" } });
  const [record] = readRecords(fetched.value.chunks[0], 0, nodeCompression);
  expect(Buffer.from(record!.value!).toString()).toBe(value);
  await expect(source.describeSchemas(signal)).rejects.toThrow("has no topic _schemas");
});

test("names a wrong password, a missing login and a missing ACL", async () => {
  await expect(sourceOf("admin", "wrong").describe(signal)).rejects.toThrow("check the user name and password");
  await expect(sourceAt(cluster.kafkaBootstrap[0]!).describeAccess(signal)).rejects.toThrow(/SASL login|denies/);
  await userWith("viewer", aclOf("viewer", "describe", "topic", "orders"));
  const source = sourceOf("viewer");
  const { topics } = await source.describe(signal);
  expect(await source.fetch(1, [readOf(topics[0]!)], limits, signal)).toMatchObject([
    { failure: { message: expect.stringContaining("denies Read on topic orders") } },
  ]);
  await expect(source.describeAccess(signal)).rejects.toThrow("denies Describe on the cluster");
  const { acls } = await sourceOf("admin").describeAccess(signal);
  expect(acls).toMatchObject([{ principal: "User:viewer", operation: "describe", resourceName: "orders" }]);
});
