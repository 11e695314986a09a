// Committing, fencing, deleting and expiring offsets.

import { expect, test } from "vitest";
import { retentionMs, withShard } from "./rig.ts";

test(
  "only the current ownership of a partition can commit",
  withShard(async (rig) => {
    const [a, b] = [await rig.join("a"), await rig.join("b")];
    await a.heartbeat();
    expect([await a.commit(1, 5), await b.commit(1, 6)]).toEqual(["ok", "STALE_MEMBER_EPOCH"]);
    await rig.settle(a, b);
    expect([await b.commit(1, 7), await a.commit(1, 8)]).toEqual(["ok", "STALE_MEMBER_EPOCH"]);
    await b.heartbeat({ memberEpoch: -1 });
    await a.heartbeat();
    expect([await a.commit(0, 1, 1), await a.commit(1, 2, 1)]).toEqual(["ok", "STALE_MEMBER_EPOCH"]);
    expect(await rig.offsets()).toEqual([1, 7]);
  }),
);

test(
  "a delayed commit does not overwrite a later one of its member, even after a failover",
  withShard(async (rig) => {
    const a = await rig.join("a");
    const id = { topicId: a.assignment[0].topicId, partition: 0 };
    const commit = async (memberId, memberEpoch, sequence, offset) => {
      await rig.shard.writes.commitOffsets({
        groupId: "g",
        member: { memberId, memberEpoch },
        sequence,
        offsets: [{ id, offset, metadata: "" }],
      });
      return rig.offsets();
    };
    await commit("a", 1, 2, 62);
    await rig.failOver();
    expect(await commit("a", 1, 1, 55)).toEqual([62]);
    expect(await commit("a", 1, 3, 10)).toEqual([10]);
    await a.heartbeat({ memberEpoch: -1 });
    await rig.join("b");
    expect(await commit("b", 3, 1, 20)).toEqual([20]);
  }),
);

test(
  "an administrative commit is atomic and survives a failover with all its fields",
  withShard(async (rig) => {
    const fields = { offset: Number.MAX_SAFE_INTEGER, leaderEpoch: 3, metadata: "é".repeat(2048) };
    const good = { partition: 0, ...fields };
    expect(await rig.commit([good, { partition: 2, offset: 1 }])).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    expect(await rig.commit([good, { partition: 1, offset: 1, metadata: "é".repeat(2049) }])).toBe(
      "OFFSET_METADATA_TOO_LARGE",
    );
    expect(await rig.offsets()).toEqual([]);
    await rig.commit([good]);
    await rig.failOver();
    expect(await rig.shard.reads.fetchOffsets("g")).toMatchObject([fields]);
  }),
);

test(
  "seeks and deletions need the members to be gone",
  withShard(async (rig) => {
    const a = await rig.join("a");
    await a.commit(0, 1);
    await a.commit(1, 2);
    const first = [{ ...a.assignment[0], partitions: [0] }];
    expect(await rig.commit([{ partition: 0, offset: 0 }])).toBe("NON_EMPTY_GROUP");
    await expect(rig.shard.writes.deleteGroup("g")).rejects.toMatchObject({ code: "NON_EMPTY_GROUP" });
    await expect(rig.shard.writes.deleteOffsets("g", first)).rejects.toMatchObject({
      code: "GROUP_SUBSCRIBED_TO_TOPIC",
    });
    await a.heartbeat({ memberEpoch: -1 });
    await rig.shard.writes.deleteOffsets("g", first);
    expect(await rig.offsets()).toEqual([2]);
    await rig.shard.writes.deleteGroup("g");
    await rig.failOver();
    expect(rig.shard.groupCount).toBe(0);
  }),
);

test(
  "a recreated topic inherits no offsets and is read from its start",
  withShard(async (rig) => {
    const a = await rig.join("a");
    await a.commit(0, 9);
    await a.heartbeat({ memberEpoch: -1 });
    await rig.setTopic("t", 0);
    await rig.setTopic("t", 2);
    expect(await rig.offsets()).toEqual([]);
    expect((await rig.join("b")).assignment).toMatchObject([{ firstAddedPartition: 0 }]);
  }),
);

test(
  "a topic deleted under a running group and recreated after it stops is read from its start",
  withShard(async (rig) => {
    const a = await rig.join("a");
    await rig.setTopic("t", 0);
    await a.heartbeat({ memberEpoch: -1 });
    await rig.setTopic("t", 2);
    expect((await rig.join("b")).assignment).toMatchObject([{ firstAddedPartition: 0 }]);
  }),
);

test(
  "retention counts from when the last subscriber left",
  withShard(async (rig) => {
    const a = await rig.join("a", { sessionTimeoutMs: 10 * retentionMs });
    await a.commit(0, 9);
    await rig.pass(2 * retentionMs);
    await a.heartbeat({ memberEpoch: -1 });
    await rig.failOver();
    await rig.pass(retentionMs - 1_000);
    expect(await rig.offsets()).toEqual([9]);
    await rig.pass(12_000);
    expect(rig.shard.groupCount).toBe(0);
  }),
);

test(
  "groups are listed in pages",
  withShard(async (rig) => {
    const offsets = [{ id: { topicId: rig.image.topicIds.get("t"), partition: 0 }, offset: 0, metadata: "" }];
    await Promise.all(
      Array.from({ length: 1_001 }, (_, at) => rig.shard.writes.commitOffsets({ groupId: `g${2_000 - at}`, offsets })),
    );
    const { groups, more } = await rig.shard.reads.listGroups("");
    expect([groups.length, more]).toEqual([1_000, true]);
    expect(await rig.shard.reads.listGroups(groups.at(-1).groupId)).toMatchObject({
      groups: [{ groupId: "g2000" }],
      more: false,
    });
  }),
);
