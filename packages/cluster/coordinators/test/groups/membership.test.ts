// Joining, rebalancing, fencing and static membership.

import { expect, test } from "vitest";
import { withShard } from "./rig.ts";

test(
  "a partition moves only after its owner acks the revocation",
  withShard(async (rig) => {
    const a = await rig.join("a");
    const held = a.heartbeat({ waitMs: 9_000 });
    const b = await rig.join("b");
    const owned = a.assignment;
    expect(await held).toEqual(["t-0"]);
    await a.heartbeat({ owned: [{ ...owned[0], partitions: [0, 1] }] });
    await a.heartbeat({ assignmentVersion: 1, owned: [] });
    expect(await b.heartbeat()).toEqual([]);
    expect((await rig.shard.reads.describeGroup("g")).state).toBe("reconciling");
    void b.heartbeat({ waitMs: 9_000 });
    await a.heartbeat();
    await rig.pass(10);
    expect(b.partitions).toEqual(["t-1"]);
    expect((await rig.shard.reads.describeGroup("g")).state).toBe("stable");
  }),
);

test(
  "idle heartbeats and a retried join write nothing",
  withShard(async (rig) => {
    const a = await rig.join("a");
    await a.heartbeat({ waitMs: 60_000 });
    expect((await rig.join("a")).partitions).toEqual(["t-0", "t-1"]);
    expect(rig.batches).toHaveLength(1);
  }),
);

test(
  "a member that reconnects in time stays; one that does not is removed",
  withShard(async (rig) => {
    const a = await rig.join("a");
    a.connection.abort();
    await rig.pass(900);
    a.connection = new AbortController();
    expect(await a.heartbeat({ waitMs: 5_000 })).toHaveLength(2);
    a.connection.abort();
    await rig.pass(1_100);
    expect(await rig.lastCause()).toBe("member-disconnected");
    await expect(a.heartbeat()).rejects.toMatchObject({ code: "UNKNOWN_MEMBER_ID" });
  }),
);

test(
  "session and rebalance timeouts still expire after a failover",
  withShard(async (rig) => {
    const [a] = [await rig.join("a"), await rig.join("b")];
    await a.heartbeat();
    await rig.failOver();
    await rig.pass(5_100);
    expect(await rig.lastCause()).toBe("rebalance-timeout");
    await rig.pass(25_000);
    expect(await rig.lastCause()).toBe("session-timeout");
  }),
);

test(
  "expiry and topic changes are retried while the log is unwritable",
  withShard(async (rig) => {
    const [a, b] = [await rig.join("a"), await rig.join("b")];
    rig.log.unwritable = { message: "disk full" };
    a.connection.abort();
    await rig.setTopic("t", 3);
    await rig.pass(5_000);
    rig.log.unwritable = undefined;
    expect(await b.heartbeat({ waitMs: 2_000 })).not.toEqual([]);
    await rig.pass(1_100);
    expect(await b.heartbeat()).toHaveLength(3);
  }),
);

test.each([
  ["stops", (a) => a.heartbeat({ memberEpoch: -2 })],
  ["is killed", (a) => a.connection.abort()],
])("a static member that %s is replaced without a rebalance", (_, stop) =>
  withShard(async (rig) => {
    const [a, b] = [await rig.join("a", { instanceId: "i" }), await rig.join("b")];
    await rig.settle(a, b);
    await expect(rig.join("a2", { instanceId: "i" })).rejects.toMatchObject({ code: "UNRELEASED_INSTANCE_ID" });
    await stop(a);
    expect(await b.heartbeat({ waitMs: 9_000 })).toEqual(["t-1"]);
    expect((await rig.join("a2", { instanceId: "i" })).partitions).toEqual(["t-0"]);
    expect((await rig.shard.reads.describeGroup("g")).groupEpoch).toBe(2);
    expect(await a.commit(0, 1)).toBe("UNKNOWN_MEMBER_ID");
  })(),
);

test(
  "an expired static member whose removal cannot be written does not make its successor give up",
  withShard(async (rig) => {
    await rig.join("a", { instanceId: "i" });
    rig.log.unwritable = { message: "1 of 2 replicas are in sync" };
    await rig.pass(31_000);
    await expect(rig.join("a2", { instanceId: "i" })).rejects.toMatchObject({ code: "COORDINATOR_NOT_AVAILABLE" });
    rig.log.unwritable = undefined;
    expect((await rig.join("a2", { instanceId: "i" })).partitions).toHaveLength(2);
  }),
);

test(
  "a delayed join does not revive the epoch of a removed member",
  withShard(async (rig) => {
    const a = await rig.join("a");
    await rig.pass(31_000);
    await rig.join("a");
    await expect(a.heartbeat()).rejects.toMatchObject({ code: "FENCED_MEMBER_EPOCH" });
    expect(await a.commit(0, 1)).toBe("STALE_MEMBER_EPOCH");
  }),
);

test(
  "partitions and matching topics created after the subscription are marked as added",
  withShard(async (rig) => {
    const a = await rig.join("a", { topicNames: [], topicPattern: "[t_].*" });
    for (const name of ["t", "t2", "not", "__consumer_offsets"]) await rig.setTopic(name, 3);
    await a.heartbeat();
    expect(a.assignment).toMatchObject([
      { topicName: "t", partitions: [0, 1, 2], firstAddedPartition: 2 },
      { topicName: "t2", partitions: [0, 1, 2], firstAddedPartition: 0 },
    ]);
  }),
);

test.each([
  [{ topicPattern: "(?=a)" }, "INVALID_REGULAR_EXPRESSION"],
  [{ topicPattern: "a{900}b{900}c{900}" }, "INVALID_REGULAR_EXPRESSION"],
  [{ topicNames: [] }, "INVALID_REQUEST"],
  [{ topicNames: ["a b"] }, "INVALID_TOPIC_EXCEPTION"],
  [{ clientId: "\u001b[2J" }, "INVALID_REQUEST"],
  [{ sessionTimeoutMs: 10 }, "INVALID_SESSION_TIMEOUT"],
  [{ assignor: "toString" }, "UNSUPPORTED_ASSIGNOR"],
])("joining with %j is rejected and stores nothing", (settings, code) =>
  withShard(async (rig) => {
    await expect(rig.join("a", settings)).rejects.toMatchObject({ code });
    expect(rig.shard.groupCount).toBe(0);
  })(),
);

test(
  "a full group rejects another member",
  withShard(async (rig) => {
    for (const id of "abcdefgh") await rig.join(id);
    await expect(rig.join("i")).rejects.toMatchObject({ code: "GROUP_MAX_SIZE_REACHED" });
  }),
);

test(
  "a topic created while a pattern group is empty is read from its start, until it is forgotten",
  withShard(async (rig) => {
    const visit = async (memberId) => {
      const member = await rig.join(memberId, { topicNames: [], topicPattern: "t.*" });
      await member.heartbeat({ memberEpoch: -1 });
      return member.assignment;
    };
    await visit("a");
    await rig.setTopic("t2", 3);
    await rig.failOver();
    const assignment = await visit("b");
    expect(assignment).toMatchObject([{ firstAddedPartition: 2 }, { firstAddedPartition: 0 }]);
    await rig.shard.writes.deleteOffsets("g", assignment);
    expect(await visit("c")).toMatchObject([{ firstAddedPartition: 2 }, { firstAddedPartition: 3 }]);
  }),
);

test(
  "patterns that are slow to compile are rejected beforehand",
  withShard(async (rig) => {
    const group = `(?:${"a?".repeat(400)})`;
    for (const topicPattern of [`${group}{1000}`, `${group}{999,}`, `${group}\\Q\\E{1,999}`, ".{0,1000}".repeat(100)]) {
      await expect(rig.join("a", { topicPattern })).rejects.toThrow("repeat counts are too large");
    }
    for (const topicPattern of ["(?i)[b-\\x{1e900}]", "(?i)[b-\u{1e900}]", "\\PL"]) {
      await expect(rig.join("a", { topicPattern })).rejects.toThrow("topic names are ASCII");
    }
    const topicPattern = "t|tenant-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(\\.\\w{1,64}){1,5}";
    expect((await rig.join("a", { topicNames: [], topicPattern })).partitions).toHaveLength(2);
  }),
);
