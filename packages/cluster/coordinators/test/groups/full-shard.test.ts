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

test(
  "a shard reports the group that is closest to each limit on one group, also after a failover",
  withShard(async (rig) => {
    await rig.setTopic("second", 1);
    await rig.setTopic("third", 1);
    await rig.join("m", {}, "narrow");
    const wide = await rig.join("m", { topicNames: ["second", "third"] }, "wide");
    await new ClassicClient(rig, "m", { groupId: "large", ...offering(["range"], new Uint8Array(50_000)) }).join();
    const metadata = rig.shard.limitUse("group-member-bytes");
    expect(metadata.used).toBeGreaterThan(50_000);
    expect([...metadata.holders()]).toMatchObject([{ name: 'group "large"' }]);
    await rig.failOver();
    expect(rig.shard.limitUse("group-topics")).toMatchObject({ used: 2, max: 5_000 });
    await wide.heartbeat({ memberEpoch: -1 });
    expect(rig.shard.limitUse("group-topics").used).toBe(1);
  }),
);
