// Offset lookups, epoch lookups and fetch order over the wire.

import { nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { connectWire } from "../../support/clients/wire-client.ts";

test("ListOffsets finds the ends, a time and the highest timestamp, and OffsetForLeaderEpoch the end of an epoch", async () => {
  await using cluster = await startCluster({ brokers: 1, kafka: true });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 1, config: { "retention.ms": -1 } });
  using client = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]);
  const list = async (timestamp) =>
    (await client.call(schemas.ListOffsets, 8, { topics: [{ name: "orders", partitions: [{ timestamp }] }] })).topics[0]
      .partitions[0];
  const endOf = async (leaderEpoch) =>
    (
      await client.call(schemas.OffsetForLeaderEpoch, 4, {
        topics: [{ topic: "orders", partitions: [{ leaderEpoch }] }],
      })
    ).topics[0].partitions[0];
  await expect.poll(() => list(-3), { timeout: 30_000 }).toMatchObject({ errorCode: 0, offset: -1 });

  for (const timestamp of [1000, 4999, 5000, 2000, 5000]) await varve.send("orders", { value: "v", timestamp });
  const found = await Promise.all([-2, -1, 1001, 5001, -3].map(list));
  expect(found.map(({ offset }) => offset)).toEqual([0, 5, 1, -1, 2]);
  const { leaderEpoch } = found[1];
  expect(await endOf(leaderEpoch)).toMatchObject({ errorCode: 0, leaderEpoch, endOffset: 5 });
  expect(await endOf(leaderEpoch + 1)).toMatchObject({ errorCode: 0, leaderEpoch: -1, endOffset: -1 });
});

test("ListOffsets reports the leader epoch of the record", async () => {
  await using cluster = await startCluster({ brokers: 1, kafka: true });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 1, config: { "retention.ms": -1 } });
  const epochAt = async (timestamp) => {
    using client = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]);
    const { topics } = await client.call(schemas.ListOffsets, 8, {
      topics: [{ name: "orders", partitions: [{ timestamp }] }],
    });
    return topics[0].partitions[0].leaderEpoch;
  };
  await varve.send("orders", { value: "v", timestamp: 1000 });
  const first = await epochAt(-1);
  await cluster.restart(1);
  await varve.send("orders", { value: "v", timestamp: 2000 });
  const second = await epochAt(-1);
  expect(second).toBeGreaterThan(first);
  expect(await Promise.all([-2, 1000, 2000].map(epochAt))).toEqual([first, first, second]);
});

test("partitions take turns when a Fetch response has space for only one", async () => {
  await using cluster = await startCluster({ brokers: 1, kafka: true });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 3 });
  const partitions = [0, 1, 2].map((partition) => ({ partition, partitionMaxBytes: 1000 }));
  for (const { partition } of partitions) await varve.send("orders", { value: "v", partition });
  using client = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]);
  for (const expected of [0, 1, 2, 0]) {
    const { responses } = await client.call(schemas.Fetch, 12, {
      maxBytes: 1,
      topics: [{ topic: "orders", partitions }],
    });
    expect(responses[0].partitions.filter(({ records }) => records[0].length > 0)).toMatchObject([
      { partitionIndex: expected },
    ]);
  }
});
