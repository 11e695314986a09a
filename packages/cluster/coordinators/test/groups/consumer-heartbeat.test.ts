// KIP-848 heartbeats as Kafka clients send them, in a group shared with members of the SDK.

import { expect, test } from "vitest";
import { codeOf } from "./classic-client.ts";
import { withShard } from "./rig.ts";

const full = { rebalanceTimeoutMs: 5_000, topicNames: ["t"], owned: [] };
const sender = { groupId: "g", memberId: "k", clientId: "java", clientHost: "/host" };
const send = (rig, memberEpoch, fields) =>
  rig.shard.membership.consumerHeartbeat({ ...sender, memberEpoch, ...fields }, new AbortController().signal);

test(
  "a partition moves only when the client reports that it gave it up",
  withShard(async (rig) => {
    await send(rig, 0, full);
    expect((await send(rig, 1)).assignment).toBeUndefined();
    const sdk = await rig.join("sdk");
    const { assignment } = await send(rig, 1);
    await send(rig, 1);
    expect([assignment[0].partitions, await sdk.heartbeat()]).toEqual([[0], []]);
    expect((await send(rig, 1, { owned: assignment })).memberEpoch).toBe(2);
    expect(await sdk.heartbeat()).toEqual(["t-1"]);
    const commit = (generation, partition) =>
      codeOf(
        rig.shard.writes.commitNamedOffsets({ ...sender, generation }, [
          { topicName: "t", partition, offset: 1, metadata: "" },
        ]),
      );
    expect([await commit(1, 0), await commit(1, 1), await commit(2, 1)]).toEqual(["ok", "STALE_MEMBER_EPOCH", "ok"]);
  }),
);

test(
  "after a lost response the assignment is sent again, and a partition never received needs no ack",
  withShard(async (rig) => {
    await send(rig, 0, full);
    const sdk = await rig.join("sdk");
    await rig.failOver();
    const retried = await send(rig, 0, full);
    expect(retried).toMatchObject({ memberEpoch: 2, assignment: [{ partitions: [0] }] });
    expect(await sdk.heartbeat()).toEqual(["t-1"]);
    expect(await send(rig, 2, full)).toEqual(retried);
  }),
);

test(
  "omitted fields are unchanged, and an empty pattern removes the pattern",
  withShard(async (rig) => {
    await send(rig, 0, { ...full, topicNames: [], assignor: "range", rackId: "r1" });
    expect((await send(rig, 1, { topicPattern: "t.*" })).assignment).toMatchObject([{ partitions: [0, 1] }]);
    await rig.failOver();
    expect((await send(rig, 2, { topicPattern: "" })).assignment).toEqual([]);
    expect((await rig.shard.reads.describeGroup("g")).members[0].settings).toMatchObject({
      assignor: "range",
      rackId: "r1",
      topicPattern: undefined,
    });
  }),
);

test(
  "a static member can return under its old id, and an operator can remove it",
  withShard(async (rig) => {
    await send(rig, 0, { ...full, instanceId: "one" });
    expect((await send(rig, -2, { instanceId: "one" })).memberEpoch).toBe(-2);
    expect(await send(rig, 0, { ...full, instanceId: "one" })).toMatchObject({
      memberEpoch: 1,
      assignment: [{ partitions: [0, 1] }],
    });
    await rig.shard.classic.leave("g", [{ memberId: "", instanceId: "one" }]);
    expect(await codeOf(send(rig, 1, full))).toBe("UNKNOWN_MEMBER_ID");
  }),
);

test(
  "an incomplete join, an unknown assignor and a future epoch are rejected",
  withShard(async (rig) => {
    expect([await codeOf(send(rig, 0)), await codeOf(send(rig, 0, { ...full, assignor: "x" }))]).toEqual([
      "INVALID_REQUEST",
      "UNSUPPORTED_ASSIGNOR",
    ]);
    await send(rig, 0, full);
    expect(await codeOf(send(rig, 7))).toBe("FENCED_MEMBER_EPOCH");
  }),
);

test(
  "changed group settings reach a running member with its next heartbeat",
  withShard(async (rig) => {
    const sender = { groupId: "g", memberId: "a", clientId: "", clientHost: "" };
    const send = (fields) =>
      rig.shard.membership.consumerHeartbeat({ ...sender, ...fields }, new AbortController().signal);
    const { memberEpoch } = await send({ memberEpoch: 0, topicNames: ["t"], rebalanceTimeoutMs: 5_000 });
    rig.groupSettings = { "consumer.session.timeout.ms": "6000", "consumer.heartbeat.interval.ms": "2500" };
    expect(await send({ memberEpoch })).toMatchObject({ memberEpoch, heartbeatIntervalMs: 2_500 });
    await rig.pass(5_900);
    expect(await rig.lastCause()).toBe("member-joined");
    await rig.pass(200);
    expect(await rig.lastCause()).toBe("session-timeout");
  }),
);
