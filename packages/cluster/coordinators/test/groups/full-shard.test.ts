// New groups in a shard that has reached its limits.

import { expect, test, vi } from "vitest";
import { ClassicClient, codeOf, offering } from "./classic-client.ts";
import { retentionMs, withShard } from "./rig.ts";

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
    const groupIds = async () => (await rig.shard.reads.listLocalGroups()).map(({ groupId }) => groupId).sort();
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

async function abandon(rig, ...groupIds) {
  await rig.failOver({ keepsSdkGroups: true });
  for (const groupId of groupIds) {
    const offsets = [{ id: { topicId: rig.image.topicIds.get("t"), partition: 0 }, offset: 1, metadata: "" }];
    await rig.shard.writes.commitOffsets({ groupId, member: undefined, offsets });
    await rig.pass(100);
  }
}

test(
  "at the limit, abandoned groups go oldest first, and only after health has named them",
  withShard(async (rig) => {
    await abandon(rig, "r.redrive", "z", "back", "y", "x", "w");
    await rig.pass(retentionMs - 5_000);
    expect(await codeOf(rig.join("m", {}, "new"))).toBe("POLICY_VIOLATION");
    await rig.pass(15_000);
    expect(rig.shard.abandoned.groupIds).toEqual(["z", "back", "y", "x", "w"]);
    expect(await codeOf(rig.join("m", {}, "new"))).toBe("POLICY_VIOLATION");
    await rig.pass(10_000);
    await visit(rig, "back");
    await rig.join("m", {}, "new");
    await new ClassicClient(rig, "m", { groupId: "classic" }).join();
    const left = (await rig.shard.reads.listLocalGroups()).map(({ groupId }) => groupId);
    expect(left.sort()).toEqual(["back", "classic", "new", "r.redrive", "w", "x"]);
  }),
);

test(
  "abandoned groups go until a new group has memory, and stay unreported below the limits",
  withShard(async (rig) => {
    await abandon(rig, "a", "b", "c");
    await rig.pass(3 * retentionMs);
    expect(rig.shard.abandoned.groupIds).toEqual([]);
    rig.memory.wouldReject = () => rig.shard.groupCount > 1;
    await rig.pass(20_000);
    await rig.join("m", {}, "new");
    expect((await rig.shard.reads.listLocalGroups()).map(({ groupId }) => groupId).sort()).toEqual(["c", "new"]);
  }),
);
