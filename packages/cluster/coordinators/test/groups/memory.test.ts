// What groups cost, and what a full memory budget rejects.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { ClassicClient, codeOf, rebalance, stableGroup } from "./classic-client.ts";
import { retentionMs, withShard } from "./rig.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");
const groupCount = 300;
const partitionCount = 50;

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

function commit(rig, groupId, count, { metadata = () => "", transaction } = {}) {
  const topicId = rig.image.topicIds.get("t");
  const offsets = Array.from({ length: count }, (_, partition) => ({
    id: { topicId, partition },
    offset: partition,
    metadata: metadata(partition),
  }));
  return codeOf(rig.shard.writes.commitOffsets({ groupId, offsets }, transaction));
}

const full = () => ({ code: "POLICY_VIOLATION", message: "full" });
const transaction = { producerId: 1, producerEpoch: 0, verify: async () => 1 };
const kinds = {
  "idle offsets": (rig, id) => commit(rig, id, partitionCount),
  "offsets with metadata": (rig, id) => commit(rig, id, 5, { metadata: (at) => `${at}`.repeat(400) }),
  "pending offsets": (rig, id) => commit(rig, id, 5, { transaction }),
  members: (rig, id) => rig.join("member", {}, id),
  "members without partitions": (rig, id) => rig.join("member", { topicNames: ["none"] }, id),
  "members that left": async (rig, id) => (await rig.join("member", {}, id)).heartbeat({ memberEpoch: -1 }),
  histories: async (rig, id) => {
    rig.image = { ...rig.image, featureLevel: 9 };
    for (let seek = 0; seek < 30; seek++) await commit(rig, id, 3);
  },
  "classic members": (rig, groupId) => stableGroup(rig, { groupId }, { groupId }),
};

test.each(Object.keys(kinds))("the estimate for groups with %s is close to the real heap", (kind) =>
  withShard(async (rig) => {
    await rig.setTopic("t", partitionCount);
    await Promise.all(Array.from({ length: groupCount }, (_, at) => kinds[kind](rig, `${at}`.padStart(36, "g"))));
    // Further copies of the shard stay open beside the first, which has compiled the code.
    const shards = [await rig.load()];
    const beforeBytes = heapBytes();
    for (let copy = 0; copy < 3; copy++) shards.push(await rig.load());
    const realBytes = (heapBytes() - beforeBytes) / 3;
    expect(shards[0].heapBytes).toBe(rig.shard.heapBytes);
    expect(shards[0].heapBytes / realBytes).toBeGreaterThan(0.75);
    expect(shards[0].heapBytes / realBytes).toBeLessThan(1.5);
    if (kind === "idle offsets") expect(realBytes / (groupCount * partitionCount)).toBeLessThan(60);
  })(),
);

test(
  "a shard counts no bytes once its members and offsets have expired",
  withShard(async (rig) => {
    await rig.setTopic("t", partitionCount);
    for (const [kind, create] of Object.entries(kinds)) await create(rig, kind);
    await rig.shard.transactions.end({ producerId: 1, transactionNumber: 1, outcome: "commit" });
    expect(rig.shard.groupCount).toBe(8);
    await rig.pass(2 * retentionMs);
    expect(rig.shard).toMatchObject({ groupCount: 0, heapBytes: 0 });
  }),
);

test(
  "a full budget rejects new groups and surplus state, while existing groups keep working",
  withShard(async (rig) => {
    await commit(rig, "manual", 1);
    const member = await rig.join("a");
    const [classic] = await stableGroup(rig, { groupId: "classic" });
    await stableGroup(rig, { groupId: "pair" }, { groupId: "pair" });

    rig.memory.rejectionOfNew = full;
    expect(await commit(rig, "new", 1)).toBe("POLICY_VIOLATION");
    expect(await commit(rig, "new", 1, { transaction })).toBe("POLICY_VIOLATION");
    expect(await codeOf(rig.join("a", {}, "new"))).toBe("POLICY_VIOLATION");
    expect(await codeOf(new ClassicClient(rig, "a", { groupId: "new" }).join())).toBe("POLICY_VIOLATION");
    expect(await commit(rig, "manual", 1, { metadata: () => "x".repeat(1_000) })).toBe("POLICY_VIOLATION");
    expect(await codeOf(new ClassicClient(rig, "c", { groupId: "pair" }).join())).toBe("POLICY_VIOLATION");
    expect(await codeOf(rig.join("b"))).toBe("ok");
    expect(await commit(rig, "manual", 2)).toBe("ok");
    expect(await member.commit(0, 4)).toBe("ok");
    expect(await classic.commit(4)).toBe("ok");

    rig.memory.rejectionOfGrowth = full;
    expect(await commit(rig, "manual", 1, { metadata: () => "longer" })).toBe("POLICY_VIOLATION");
    expect(await codeOf(rig.join("f"))).toBe("POLICY_VIOLATION");

    await rig.failOver();
    expect(await commit(rig, "manual", 1)).toBe("ok");
    expect(await member.commit(0, 5)).toBe("ok");
    expect(await rebalance(classic)).toEqual([[0, 1]]);
    expect(await classic.commit(5)).toBe("ok");
    expect(await codeOf(rig.shard.writes.deleteGroup("manual"))).toBe("ok");
  }),
);

test(
  "restarted consumers rejoin in a full budget, up to two for each partition",
  withShard(async (rig) => {
    await commit(rig, "g", 2);
    await commit(rig, "classic", 2);
    rig.memory.rejectionOfNew = full;
    const expected = ["ok", "ok", "ok", "ok", "POLICY_VIOLATION"];
    const joinAll = (join) => Promise.all([..."abcde"].map((id) => codeOf(join(id))));
    expect(await joinAll((id) => rig.join(id))).toEqual(expected);
    expect(await joinAll((id) => new ClassicClient(rig, id, { groupId: "classic" }).join())).toEqual(expected);
  }),
);

test(
  "a full budget stores a mirror's offsets, and counts a redrive's progress as existing work",
  withShard(async (rig) => {
    await stableGroup(rig, { groupId: "active" });
    Object.assign(rig.memory, { rejectionOfNew: full, rejectionOfGrowth: full });
    const offsets = [{ topicName: "t", partition: 0, offset: 7, metadata: "" }];
    for (const method of ["commitOffsets", "commitUnreadOffsets", "resetOffsets"]) {
      await rig.shard.mirror[method](method, offsets);
      expect(await rig.shard.reads.fetchOffsets(method)).toMatchObject([{ offset: 7 }]);
    }
    expect(await codeOf(rig.shard.mirror.commitOffsets("active", offsets))).toBe("UNKNOWN_MEMBER_ID");
    expect(await commit(rig, "emails.redrive", 1)).toBe("POLICY_VIOLATION");
    rig.memory.rejectionOfGrowth = () => undefined;
    expect(await commit(rig, "emails.redrive", 1)).toBe("ok");
  }),
);

test(
  "the list of idle groups changes only with them, and hides deleted topics",
  withShard(async (rig) => {
    const groupIds = (list) => [...list].flat().map(({ groupId }) => groupId);
    const { positions } = rig.shard;
    await commit(rig, "manual", 1);
    const member = await rig.join("a");
    const idle = positions.idle();
    await member.commit(0, 5);
    expect(positions.idle()).toBe(idle);
    expect(groupIds(positions.active())).toEqual(["g"]);
    await member.heartbeat({ memberEpoch: -1 });
    expect(groupIds(positions.idle())).toEqual(["manual", "g"]);
    await rig.setTopic("t", 0);
    expect(groupIds(positions.idle())).toEqual([]);
  }),
);

test(
  "a list of groups lets go of them when the shard closes",
  withShard(async (rig) => {
    await commit(rig, "manual", 1);
    const idle = rig.shard.positions.idle();
    expect([...idle]).toHaveLength(1);
    rig.shard.close("deposed");
    expect([...idle]).toEqual([]);
  }),
);
