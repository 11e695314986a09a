// Many members at once. The tests count work: calls, records, and the work between two event loop turns.

import { stepBudgetMs, turn } from "@varve/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { ClassicGroup } from "../../src/groups/classic/classic-group.ts";
import { assignors } from "../../src/groups/decide/rebalance.ts";
import { ClassicClient, rebalance } from "./classic-client.ts";
import { withShard } from "./rig.ts";

const size = 1_000;
const ids = Array.from({ length: size }, (_, at) => `m${at}`);
const withLargeGroups = (body) =>
  withShard(async (rig) => {
    onTestFinished(() => void vi.restoreAllMocks());
    await rig.failOver({ groupSizeMax: size });
    await rig.setTopic("t", size);
    await body(rig);
  });

/** The members that the assignor has been given so far, over all its runs. */
function countAssigned(): () => number {
  const assign = vi.spyOn(assignors, "uniform");
  return () => assign.mock.calls.reduce((sum, [members]) => sum + members.length, 0);
}

test(
  "members that join or disconnect together share their rebalances",
  withLargeGroups(async (rig) => {
    const assigned = countAssigned();
    const members = await Promise.all(ids.map((id) => rig.join(id)));
    await expect(rig.join("extra")).rejects.toMatchObject({ code: "GROUP_MAX_SIZE_REACHED" });
    await rig.settle(...members);
    expect(members.map(({ partitions }) => partitions.length)).toEqual(ids.map(() => 1));
    expect(assigned()).toBeLessThan(2 * size);
    expect((await rig.shard.reads.describeGroup("g")).rebalances.at(-1).detail).toBe(
      "member m16 joined, and 983 more members joined or left",
    );

    for (const member of members.slice(1)) member.connection.abort();
    await rig.pass(2_000);
    await rig.settle(members[0]);
    expect([members[0].partitions.length, await rig.lastCause()]).toEqual([size, "member-disconnected"]);
    expect(assigned()).toBeLessThan(2 * size);
  }),
);

test(
  "the changes of one member keep their order in a batch, and an invalid join fails alone",
  withLargeGroups(async (rig) => {
    const [leaving, returning] = await Promise.all(ids.slice(0, 20).map((id) => rig.join(id)));
    const leave = (memberId) => leaving.send({ ...leaving.request(), memberId, memberEpoch: -1 });
    const results = await Promise.allSettled([
      leave(leaving.memberId),
      leave(returning.memberId),
      rig.join(returning.memberId),
      rig.join("brief"),
      leave("brief"),
      rig.join("static", { instanceId: "i" }),
      rig.join("rival", { instanceId: "i" }),
      rig.join("invalid", { topicPattern: "(" }),
    ]);
    expect(results.flatMap(({ reason }) => reason?.code ?? [])).toEqual([
      "UNRELEASED_INSTANCE_ID",
      "INVALID_REGULAR_EXPRESSION",
    ]);
    await rig.failOver();
    const { members } = await rig.shard.reads.describeGroup("g");
    expect(members.map(({ memberId }) => memberId).sort()).toEqual([...ids.slice(1, 20), "static"].sort());
  }),
);

test(
  "a classic rebalance lists the members a fixed number of times, and a restart of static members shares its writes",
  withLargeGroups(async (rig) => {
    const listed = vi.spyOn(ClassicGroup.prototype, "members", "get");
    const clients = () => ids.map((id) => new ClassicClient(rig, id, { instanceId: id }));
    await rebalance(...clients());
    const batchesBefore = rig.batches.length;
    const restarted = clients();
    await rebalance(...restarted);
    expect(listed.mock.calls.length).toBeLessThan(50);
    expect(rig.batches.length - batchesBefore).toBeLessThan(5);
    await rig.failOver();
    expect(await restarted.at(-1).heartbeat()).toBe("ok");
  }),
);

test.each([
  ["consumer", (rig, groupId) => rig.join("m", {}, groupId)],
  ["classic", (rig, groupId) => new ClassicClient(rig, "m", { groupId }).join()],
])("joins of many %s groups run in steps", (_, join) =>
  withLargeGroups(async (rig) => {
    // Each new group costs a millisecond.
    const startMs = rig.clock.monotonicMs();
    vi.spyOn(rig.clock, "monotonicMs").mockImplementation(() => startMs + rig.shard.groupCount);
    const joins = Promise.all(ids.slice(0, 100).map((groupId) => join(rig, groupId)));
    const counts = [0];
    while (counts.at(-1) < 100) {
      counts.push(rig.shard.groupCount);
      await turn(rig.clock);
    }
    vi.restoreAllMocks();
    await joins;
    expect(Math.max(...counts.map((count, at) => count - (counts[at - 1] ?? 0)))).toBeLessThanOrEqual(2 * stepBudgetMs);
  })(),
);
