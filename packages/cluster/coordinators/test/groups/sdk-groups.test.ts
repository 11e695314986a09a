// Which groups outlast a pause with default settings.

import { expect, test } from "vitest";
import { ClassicClient } from "./classic-client.ts";
import { retentionMs, withShard } from "./rig.ts";

const withDefaults = (featureLevel, body) =>
  withShard(async (rig) => {
    rig.image = { ...rig.image, featureLevel };
    await rig.failOver({ keepsSdkGroups: true });
    await body(rig);
  });

async function groupsAfterPause(rig) {
  await rig.failOver({ keepsSdkGroups: true });
  await rig.pass(5 * retentionMs);
  return (await rig.shard.reads.listLocalGroups()).map(({ groupId }) => groupId).sort();
}

const named = [{ topicName: "t", partition: 0, offset: 3, metadata: "" }];
const outsider = { groupId: "g", memberId: "", generation: -1 };

test(
  "a group that an SDK member has committed for stays, also in the stored form of 0.5.0",
  withDefaults(8, async (rig) => {
    const member = await rig.join("m");
    const offsets = [{ id: { topicId: rig.image.topicIds.get("t"), partition: 0 }, offset: 3, metadata: "" }];
    await rig.shard.writes.commitOffsets({ groupId: "g", member, offsets, sequence: 1 });
    await member.heartbeat({ memberEpoch: -1 });
    expect(await groupsAfterPause(rig)).toEqual(["g"]);
    expect(await rig.offsets()).toEqual([3]);
  }),
);

test(
  "a Kafka client's offsets stay once an SDK member has joined, even without a commit",
  withDefaults(9, async (rig) => {
    await rig.shard.writes.commitNamedOffsets(outsider, named);
    await (await rig.join("m")).heartbeat({ memberEpoch: -1 });
    expect(await groupsAfterPause(rig)).toEqual(["g"]);
    expect(await rig.offsets()).toEqual([3]);
  }),
);

test(
  "mirrored offsets stay",
  withDefaults(9, async (rig) => {
    await rig.shard.mirror.commitOffsets("g", named);
    expect(await groupsAfterPause(rig)).toEqual(["g"]);
  }),
);

test(
  "the groups of Kafka clients expire, also after a seek",
  withDefaults(9, async (rig) => {
    await rig.shard.writes.commitNamedOffsets({ ...outsider, groupId: "assigned" }, named);
    await new ClassicClient(rig, "m", { groupId: "classic" }).join();
    const join = { groupId: "g", memberId: "k", clientId: "", topicNames: ["t"], rebalanceTimeoutMs: 1_000 };
    await rig.shard.membership.consumerHeartbeat({ ...join, memberEpoch: 0 }, new AbortController().signal);
    await rig.shard.membership.consumerHeartbeat({ ...join, memberEpoch: -1 }, new AbortController().signal);
    expect(await rig.commit([{ partition: 0, offset: 1 }])).toBe("ok");
    expect(await groupsAfterPause(rig)).toEqual([]);
  }),
);
