// Joins, syncs, timeouts, static members and failovers of classic groups.

import { expect, test } from "vitest";
import { encodeSubscription } from "../../src/groups/consumer-protocol.ts";
import { pendingMembersMax } from "../../src/groups/limits.ts";
import { ClassicClient, codeOf, offering, rebalance, stableGroup } from "./classic-client.ts";
import { withShard } from "./rig.ts";

test(
  "members that start together share a generation, and only the leader sees the others",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, {}, {});
    expect(a).toMatchObject({
      generation: 1,
      leaderId: "a-1",
      members: [{ memberId: "a-1" }, { memberId: "b-2" }],
      partitions: [0],
    });
    expect(b).toMatchObject({ generation: 1, leaderId: "a-1", members: [], partitions: [1] });
  }),
);

test(
  "issued member ids create no group, and the oldest are forgotten",
  withShard(async (rig) => {
    const client = (name) => new ClassicClient(rig, name, { requiresMemberId: true });
    const [a, b] = [client("a"), client("b")];
    expect(await a.join()).toEqual({ kind: "member-id-required", memberId: "a-1" });
    await b.join();
    for (let count = 1; count < pendingMembersMax; count += 1) await client("c").join();
    expect(rig.shard.groupCount).toBe(0);
    expect([await codeOf(a.join()), await codeOf(b.join())]).toEqual(["UNKNOWN_MEMBER_ID", "ok"]);
  }),
);

test(
  "a follower's unchanged join repeats the response; new metadata or the leader's join rebalances",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, {}, {});
    expect(await b.join()).toMatchObject({ generation: 1 });
    // A cooperative member reports the partitions that it still owns.
    const joined = b.join(offering(["range"], Uint8Array.of(...encodeSubscription(["t"]), 1)));
    expect(await a.heartbeat()).toBe("REBALANCE_IN_PROGRESS");
    await Promise.all([joined, rebalance(a)]);
    await rebalance(a, b);
    expect([b.generation, await rig.lastCause()]).toEqual([3, "member-rejoined"]);
  }),
);

test(
  "members vote among their common protocols, and a client without one is rejected",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, offering(["x", "y"]), offering(["z", "y", "x"]), offering(["y", "x"]));
    expect(a.protocolName).toBe("y");
    await rig.failOver();
    for (const options of [offering(["z"]), offering([]), { ...offering(["y"]), protocolType: "connect" }]) {
      expect(await codeOf(new ClassicClient(rig, "d", options).join())).toBe("INCONSISTENT_GROUP_PROTOCOL");
    }
    expect(await a.heartbeat()).toBe("ok");
    expect(await new ClassicClient(rig, "d", offering(["x"])).join()).toMatchObject({ protocolName: "x" });
  }),
);

test(
  "a silent member is removed after its session timeout",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, {}, {});
    await rig.pass(29_000);
    expect(await b.heartbeat()).toBe("ok");
    await rig.pass(2_000);
    expect([await a.heartbeat(), await b.heartbeat()]).toEqual(["UNKNOWN_MEMBER_ID", "REBALANCE_IN_PROGRESS"]);
    expect([await rebalance(b), await rig.lastCause()]).toEqual([[[0, 1]], "session-timeout"]);
  }),
);

test(
  "a parked join outlasts its session timeout, and the rebalance timeout removes only dynamic members",
  withShard(async (rig) => {
    await stableGroup(rig, {}, { instanceId: "static" });
    const { members } = await new ClassicClient(rig, "c", { sessionTimeoutMs: 1_000 }).join();
    expect(members.map(({ memberId }) => memberId)).toEqual(["static-2", "c-3"]);
    expect(await rig.lastCause()).toBe("rebalance-timeout");
  }),
);

test(
  "a leader that never syncs is replaced",
  withShard(async (rig) => {
    const [a, b] = [new ClassicClient(rig, "a"), new ClassicClient(rig, "b")];
    await Promise.all([a.join(), b.join()]);
    expect(await codeOf(b.sync())).toBe("REBALANCE_IN_PROGRESS");
    expect(await rebalance(b)).toEqual([[0, 1]]);
  }),
);

test(
  "a restarted static leader keeps its partitions and fences its predecessor, also after a failover",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, { instanceId: "one" }, {});
    const older = new ClassicClient(rig, "a", { instanceId: "one" });
    expect(await older.join()).toMatchObject({
      generation: 1,
      leaderId: a.memberId,
      members: [],
      skipAssignment: false,
    });
    const newer = new ClassicClient(rig, "a", { instanceId: "one", canSkipAssignment: true });
    expect(await newer.join()).toMatchObject({ generation: 1, leaderId: newer.memberId, skipAssignment: true });
    await rig.failOver();
    expect([await newer.sync({ assignments: [] }), await b.heartbeat()]).toEqual([a.partitions, "ok"]);
    const codes = await Promise.all([a.heartbeat(), a.commit(1), a.leave(), codeOf(a.join()), codeOf(older.sync())]);
    expect(codes).toEqual(Array(5).fill("FENCED_INSTANCE_ID"));
    await rig.shard.classic.leave("g", [{ memberId: "", instanceId: "one" }]);
    expect(await newer.heartbeat()).toBe("UNKNOWN_MEMBER_ID");
  }),
);

test(
  "a static member that restarts with other topics causes a rebalance",
  withShard(async (rig) => {
    await stableGroup(rig, { instanceId: "one" });
    const [next] = await stableGroup(rig, { instanceId: "one", ...offering(["range"], encodeSubscription(["u"])) });
    expect([next.generation, await rig.lastCause()]).toEqual([2, "subscription-changed"]);
  }),
);

test(
  "a stable group survives a failover, and an interrupted rebalance starts again",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, {}, {});
    const before = await rig.shard.reads.describeAsClassic("g");
    await rig.failOver();
    expect(await rig.shard.reads.describeAsClassic("g")).toEqual(before);
    expect([await a.heartbeat(), await b.commit(3)]).toEqual(["ok", "ok"]);
    await Promise.all([a.join(), b.join()]);
    const parked = codeOf(b.sync());
    await rig.failOver();
    expect([await parked, await codeOf(a.sync())]).toEqual(["NOT_COORDINATOR", "REBALANCE_IN_PROGRESS"]);
    expect([await rebalance(a, b), a.generation]).toEqual([[[0], [1]], 3]);
  }),
);

test(
  "an assignment that fails to commit reaches no member",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, {}, {});
    await Promise.all([a.join(), b.join()]);
    rig.log.append = (_, done) => done({ code: "NOT_LEADER_OR_FOLLOWER", message: "deposed" });
    expect(await Promise.all([codeOf(b.sync()), codeOf(a.sync())])).toEqual(["NOT_COORDINATOR", "NOT_COORDINATOR"]);
  }),
);

test(
  "while the log is unwritable, heartbeats succeed and joins and timeouts wait",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {}, { sessionTimeoutMs: 2_000 });
    rig.log.unwritable = { message: "the ISR is too small" };
    await rig.pass(5_000);
    expect([await codeOf(a.join()), await a.heartbeat()]).toEqual(["COORDINATOR_NOT_AVAILABLE", "ok"]);
    rig.log.unwritable = undefined;
    await rig.pass(1_500);
    expect(await a.heartbeat()).toBe("REBALANCE_IN_PROGRESS");
  }),
);

test(
  "a closed connection ends a parked join, but the member keeps its place",
  withShard(async (rig) => {
    const [a, b] = await stableGroup(rig, {}, {});
    const parked = a.join();
    a.connection.abort(new Error("closed"));
    await expect(parked).rejects.toThrow("closed");
    expect(await b.join()).toMatchObject({ generation: 2, leaderId: a.memberId });
  }),
);

test(
  "member count, metadata and assignments are bounded, and leaving frees the capacity",
  withShard(async (rig) => {
    const join = (options) => codeOf(new ClassicClient(rig, "x", options).join());
    await stableGroup(rig, ...Array(8).fill({}));
    expect([await join(), await join({ sessionTimeoutMs: 10 })]).toEqual([
      "GROUP_MAX_SIZE_REACHED",
      "INVALID_SESSION_TIMEOUT",
    ]);
    const large = (groupId) => ({ groupId, ...offering(["range"], new Uint8Array(3_890_000)) });
    const a = new ClassicClient(rig, "a", large("big"));
    await a.join();
    const assign = (bytes) =>
      codeOf(a.sync({ assignments: [{ memberId: a.memberId, assignment: new Uint8Array(bytes) }] }));
    expect([await join(large("big")), await assign(3_900_001), await assign(3_900_000)]).toEqual([
      "GROUP_MAX_SIZE_REACHED",
      "MESSAGE_TOO_LARGE",
      "ok",
    ]);
    for (let at = 0; at < 6; at += 1) expect(await join(large(`big${at}`))).toBe("ok");
    expect(await join(large("last"))).toBe("GROUP_MAX_SIZE_REACHED");
    await a.leave();
    expect(await join(large("last"))).toBe("ok");
  }),
);

test(
  "a description shows partitions, the member that holds up a rebalance, and what moved",
  withShard(async (rig) => {
    const [a] = await stableGroup(rig, {});
    const joined = new ClassicClient(rig, "b").join();
    expect(await rig.shard.reads.describeGroup("g")).toMatchObject({
      state: "reconciling",
      assignor: "range",
      classicProtocolType: "consumer",
      members: [
        { settings: { topicNames: ["t"] }, revoking: [{ topicName: "t", partitions: [0, 1] }] },
        { revoking: [] },
      ],
    });
    await Promise.all([joined, rebalance(a)]);
    expect((await rig.shard.reads.describeGroup("g")).rebalances).toMatchObject([
      { movedPartitions: 2 },
      { groupEpoch: 2, detail: "member b-2 (b) joined", movedPartitions: 1 },
    ]);
    expect((await rig.shard.reads.listGroups("")).groups).toEqual([{ groupId: "g", state: "stable", memberCount: 2 }]);
  }),
);
