// A controlled shutdown barely affects clients.

import { healthyNetwork, noFaults, type World, type WorldFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";

const partitions = 3;
/**
 * Enough latency to make each round trip visible. An `acks=all` write takes four hops, and an
 * election or a metadata change takes four more.
 */
const farApart: WorldFaults = { ...noFaults, network: { ...healthyNetwork, delayMsMin: 10, delayMsMean: 2 } };
const sendIntervalMs = 5;

/** Writes continuously. @returns each partition's longest gap between acks since the last call. */
function watchWrites({ varve, world }: SmallCluster): () => readonly number[] {
  const producer = varve.producer();
  const ackedMs = Array.from({ length: partitions }, () => world.nowMs);
  const gapsMs = ackedMs.map(() => 0);
  const acked = (partition: number) => {
    gapsMs[partition] = Math.max(gapsMs[partition]!, world.nowMs - ackedMs[partition]!);
    ackedMs[partition] = world.nowMs;
  };
  const writeToEach = () => {
    for (let partition = 0; partition < partitions; partition += 1)
      void producer.send("t", { value: "a", partition }).then(() => acked(partition));
    world.after(sendIntervalMs, writeToEach);
  };
  writeToEach();
  return () => gapsMs.splice(0, partitions, ...gapsMs.map(() => 0));
}

function settle(world: World): Promise<void> {
  return world.runFor(500);
}

test("writes continue during a controlled shutdown, even of the active controller", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const scenario = async (small: SmallCluster) => {
      const { world, servers, varve } = small;
      await world.run(varve.admin.createTopic({ name: "t", partitions, replicationFactor: 3 }), 60_000);
      const gapsMs = watchWrites(small);
      await settle(world);
      const { partitions: before } = await world.run(varve.admin.describeTopic("t"));
      const server = servers[(seed - 1) % servers.length]!;
      gapsMs();
      await world.run(new Promise<void>((resolve) => server.stopForGood(resolve)), 5_000);
      await settle(world);
      gapsMs().forEach((gapMs, partition) => {
        const wasLed = before[partition]!.leader === server.nodeId;
        expect(gapMs, `seed ${seed}, partition ${partition}`).toBeLessThan(wasLed ? 120 : 75);
      });
    };
    await inSmallCluster(seed, 3, scenario, farApart);
  }
});

test("servers that all stop at once do not wait for each other", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    await inSmallCluster(seed, 3, async ({ world, servers, varve }) => {
      await world.run(varve.admin.createTopic({ name: "t", partitions, replicationFactor: 3 }), 60_000);
      await settle(world);
      await world.run(
        Promise.all(servers.map((server) => new Promise<void>((resolve) => server.stopForGood(resolve)))),
        200,
      );
    });
  }
});
