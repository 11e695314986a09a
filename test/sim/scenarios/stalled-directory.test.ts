// I/O stalls in one partition directory while the rest of the disk stays fast.

import { type PartitionId, partitionKey } from "@varve/model";
import { expect, test } from "vitest";
import type { SupervisedServer } from "../supervised-server.ts";
import { inSmallCluster } from "./small-world.ts";

const config = { "min.insync.replicas": 2 } as const;
/** A dozen records of `value` fill more than one. */
const smallSegments = { ...config, "segment.bytes": 16_384, "max.message.bytes": 16_000 } as const;
const value = "x".repeat(2_000);
/** Longer than any scenario here. */
const foreverMs = 3_600_000;

function stallDirectory({ node }: SupervisedServer, id: PartitionId): void {
  node.disk.stallDirectory(partitionKey(id), foreverMs);
}

test("a stalled log deletion does not delay a new topic on the same broker", async () => {
  await inSmallCluster(1, 3, async ({ world, servers, varve, serverErrors }) => {
    const { topicId } = await world.run(varve.admin.createTopic({ name: "old", replicationFactor: 3, config }), 60_000);
    await world.run(varve.send("old", { value: "x" }), 60_000);
    stallDirectory(servers[1]!, { topicId, partition: 0 });
    await world.run(varve.admin.deleteTopic("old"), 60_000);
    await world.run(varve.admin.createTopic({ name: "new", partitions: 3, replicationFactor: 3, config }), 60_000);
    const beganMs = world.nowMs;
    await world.run(Promise.all([0, 1, 2].map((partition) => varve.send("new", { partition, value: "x" }))), 60_000);
    expect(world.nowMs - beganMs).toBeLessThan(1_000);
    expect(serverErrors).toEqual([]);
  });
});

test("a leader with a stalled partition directory hands over leadership", async () => {
  await inSmallCluster(1, 3, async ({ world, varve, observer, serverErrors }) => {
    const { topicId } = await world.run(
      varve.admin.createTopic({ name: "t", replicationFactor: 3, config: smallSegments }),
      60_000,
    );
    await world.run(varve.send("t", { value }), 60_000);
    const leader = observer.someLeader(world.random.stream("leader")) as SupervisedServer;
    stallDirectory(leader, { topicId, partition: 0 });
    // The first segment fills up, and the roll to the next one stalls.
    for (let count = 0; count < 12; count += 1) await world.run(varve.send("t", { value }), 30_000);
    expect(observer.someLeader(world.random.stream("leader"))).not.toBe(leader);
    expect(serverErrors).toEqual([]);
  });
});
