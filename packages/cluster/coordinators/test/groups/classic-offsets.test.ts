// Offsets of classic groups: fencing, deletion, expiry and changes of protocol.

import { expect, test } from "vitest";
import { ClassicClient, codeOf, offering, stableGroup } from "./classic-client.ts";
import { retentionMs, withShard } from "./rig.ts";

const longSession = { sessionTimeoutMs: 10 * retentionMs };
const deleteOffset = (rig, topicName) =>
  codeOf(rig.shard.writes.deleteNamedOffsets("g", [{ topicName, partition: 0 }]));

test(
  "a member commits until it rejoins, and again once the new generation is stable",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, {}, {});
    await b.leave();
    expect([await a.commit(1), await b.commit(2), await new ClassicClient(rig, "tool").commit(3)]).toEqual([
      "ok",
      "UNKNOWN_MEMBER_ID",
      "UNKNOWN_MEMBER_ID",
    ]);
    await a.join();
    expect([await a.commit(4), await rig.offsets()]).toEqual(["REBALANCE_IN_PROGRESS", [1]]);
    await a.sync();
    expect([await a.commit(5), await a.commit(6, { generation: 1 }), await rig.offsets()]).toEqual([
      "ok",
      "ILLEGAL_GENERATION",
      [5],
    ]);
  }),
);

test(
  "a commit without membership fails per partition, and only Kafka clients see a negative offset",
  withShard(async (rig) => {
    const entries = [
      {},
      { partition: 2 },
      { metadata: "x".repeat(4_097) },
      { offset: 2 ** 63 },
      { partition: 1, offset: -2 },
    ];
    const offsets = entries.map((entry) => ({ topicName: "t", partition: 0, offset: 7, metadata: "", ...entry }));
    const outcomes = await rig.shard.writes.commitNamedOffsets({ groupId: "g", memberId: "", generation: -1 }, offsets);
    expect(outcomes.map(({ failure }) => failure?.code ?? "ok")).toEqual([
      "ok",
      "UNKNOWN_TOPIC_OR_PARTITION",
      "OFFSET_METADATA_TOO_LARGE",
      "INVALID_COMMIT_OFFSET_SIZE",
      "ok",
    ]);
    await rig.failOver();
    expect([await rig.offsets(), await rig.shard.reads.fetchNamedOffsets("g")]).toEqual([
      [7],
      [offsets[0], offsets[4]],
    ]);
  }),
);

test(
  "subscribed offsets are kept until the group has been empty for the retention time",
  withShard(async (rig) => {
    await rig.setTopic("u", 2);
    const [a] = await stableGroup(rig, longSession);
    await Promise.all([a.commit(1), a.commit(2, { topicName: "u" }), a.commit(3, { topicName: "u", partition: 1 })]);
    expect([await deleteOffset(rig, "t"), await deleteOffset(rig, "u"), await rig.offsets()]).toEqual([
      "GROUP_SUBSCRIBED_TO_TOPIC",
      "ok",
      [1, 3],
    ]);
    await rig.pass(2 * retentionMs);
    await a.leave();
    await rig.failOver();
    await rig.pass(retentionMs - 1_000);
    expect(await rig.offsets()).toEqual([1]);
    await rig.pass(12_000);
    expect(rig.shard.groupCount).toBe(0);
  }),
);

test(
  "members with unreadable metadata work and protect all offsets",
  withShard(async (rig) => {
    for (const [protocolType, code] of [
      ["connect", "NON_EMPTY_GROUP"],
      ["consumer", "GROUP_SUBSCRIBED_TO_TOPIC"],
    ]) {
      const [a] = await stableGroup(rig, {
        ...longSession,
        protocolType,
        ...offering(["x"], Uint8Array.of(0, 0, 127, 255, 255, 255)),
      });
      await a.commit(1);
      await rig.pass(2 * retentionMs);
      expect([await deleteOffset(rig, "t"), await rig.offsets()]).toEqual([code, [1]]);
      expect((await rig.shard.reads.describeGroup("g")).members).toMatchObject([{ settings: { topicNames: [] } }]);
      await a.leave();
    }
  }),
);
