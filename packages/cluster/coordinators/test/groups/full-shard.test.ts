// New groups in a shard that has reached its limits.

import { expect, test, vi } from "vitest";
import { ClassicClient, codeOf, offering } from "./classic-client.ts";
import { withShard } from "./rig.ts";

vi.mock("../../src/groups/limits.ts", async (original) => ({
  ...(await original<object>()),
  groupsPerShardMax: 6,
  classicShardBytesMax: 200_000,
}));

async function visit(rig, groupId, settings = {}) {
  await (await rig.join("m", settings, groupId)).heartbeat({ memberEpoch: -1 });
}

test(
  "a full shard evicts the longest idle group that has no members, offsets or added partitions",
  withShard(async (rig) => {
    const groupIds = async () => (await rig.shard.listLocalGroups()).map(({ groupId }) => groupId).sort();
    await rig.setTopic("grows", 1);
    await rig.commit([{ partition: 0, offset: 5 }]);
    await rig.join("m", {}, "live");
    await visit(rig, "grown", { topicNames: ["grows"] });
    await rig.setTopic("grows", 2);
    for (const groupId of ["idle-1", "idle-2", "idle-3", "idle-1"]) await visit(rig, groupId);
    await rig.failOver();
    expect(rig.shard.fillRatio).toBe(1);

    await rig.join("m", {}, "joined");
    await new ClassicClient(rig, "m", { groupId: "classic" }).join();
    expect(await groupIds()).toEqual(["classic", "g", "grown", "idle-1", "joined", "live"]);
    expect(await new ClassicClient(rig, "m", { groupId: "committed" }).commit(1)).toBe("ok");
    expect(await codeOf(rig.join("m", {}, "rejected"))).toBe("POLICY_VIOLATION");
    expect([await groupIds(), await rig.offsets()]).toEqual([
      ["classic", "committed", "g", "grown", "joined", "live"],
      [5],
    ]);
  }),
);

test(
  "a classic group that fills the shard's memory keeps out only large groups",
  withShard(async (rig) => {
    const join = (groupId, bytes) =>
      codeOf(new ClassicClient(rig, "m", { groupId, ...offering(["range"], new Uint8Array(bytes)) }).join());
    expect([await join("full", 199_000), await join("large", 100_000), await join("small", 10_000)]).toEqual([
      "ok",
      "GROUP_MAX_SIZE_REACHED",
      "ok",
    ]);
  }),
);
