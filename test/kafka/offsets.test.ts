// Offset and epoch lookups over the wire.

import { nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { connectWire } from "./wire-client.ts";

test("ListOffsets finds the ends, a time and the highest timestamp, and OffsetForLeaderEpoch the end of an epoch", async () => {
  await using cluster = await startCluster({ brokers: 1, kafka: true });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "orders", partitions: 1, config: { "retention.ms": -1 } });
  using client = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]);
  const list = async (timestamp) =>
    (await client.call(schemas.ListOffsets, 8, { topics: [{ name: "orders", partitions: [{ timestamp }] }] })).topics[0].partitions[0];
  const endOf = async (leaderEpoch) =>
    (await client.call(schemas.OffsetForLeaderEpoch, 4, { topics: [{ topic: "orders", partitions: [{ leaderEpoch }] }] })).topics[0]
      .partitions[0];
  await expect.poll(() => list(-3), { timeout: 30_000 }).toMatchObject({ errorCode: 0, offset: -1 });

  for (const timestamp of [1000, 4999, 5000, 2000, 5000]) await varve.send("orders", { value: "v", timestamp });
  const found = await Promise.all([-2, -1, 1001, 5001, -3].map(list));
  expect(found.map(({ offset }) => offset)).toEqual([0, 5, 1, -1, 2]);
  const { leaderEpoch } = found[1];
  expect(await endOf(leaderEpoch)).toMatchObject({ errorCode: 0, leaderEpoch, endOffset: 5 });
  expect(await endOf(leaderEpoch + 1)).toMatchObject({ errorCode: 0, leaderEpoch: -1, endOffset: -1 });
});
