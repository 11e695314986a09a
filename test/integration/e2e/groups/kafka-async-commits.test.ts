// OffsetCommit requests sent without waiting for responses, as by Java's commitAsync.

import { nodeTcp } from "@varve/runtime/node";
import { startCluster } from "@varve/testing";
import { schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { connectWire } from "../../../support/clients/wire-client.ts";

test("pipelined commits share writes and apply in order", async () => {
  await using cluster = await startCluster({ brokers: 1, kafka: true, config: { "offsets.topic.num.partitions": 1 } });
  const varve = await cluster.connect();
  const [name, groupId] = ["orders", "billing"];
  await varve.admin.createTopic({ name, partitions: 1 });
  await varve.admin.groups.offsets(groupId);
  using client = await connectWire(nodeTcp, cluster.kafkaBootstrap[0]);
  function commit(committedOffset: number, indexes = [0]) {
    const partitions = indexes.map((partitionIndex) => ({ partitionIndex, committedOffset }));
    return client.call(schemas.OffsetCommit, 7, {
      groupId,
      generationIdOrMemberEpoch: -1,
      topics: [{ name, partitions }],
    });
  }

  const commits = Array.from({ length: 98 }, (_, offset) => commit(offset));
  // The unknown partition makes this commit wait for fresh metadata. The next must not overtake it.
  commits.push(commit(98, [0, 1]), commit(99));
  const fetched = await client.call(schemas.OffsetFetch, 7, { groupId, topics: [{ name, partitionIndexes: [0] }] });
  expect(fetched.topics[0].partitions).toMatchObject([{ committedOffset: 99 }]);
  for (const { topics } of await Promise.all(commits)) expect(topics[0].partitions[0].errorCode).toBe(0);

  // Each fetch returns one record batch, that is, one write.
  const batches = await Array.fromAsync(
    varve.consume("__consumer_offsets", { from: "earliest", until: "end", maxBytes: 1 }).batches(),
  );
  expect(batches.length).toBeLessThan(commits.length / 2);
});
