// The decisions of a memory budget, for broker 1 with 1,000 bytes of heap and 2,000 in all.

import type { MemoryReport } from "@varve/api";
import type { NodeId, PartitionId, TopicId } from "@varve/model";
import { type Clock, type HeapGauge, type MemoryOwner, type MemoryUse, memoryOwners } from "@varve/runtime";
import { expect, test } from "vitest";
import type { AbsentNode } from "../src/budget/forecast.ts";
import { MemoryBudget } from "../src/budget/memory-budget.ts";
import { ShardLoads } from "../src/budget/shard-loads.ts";

const idOf = (partition: number): PartitionId => ({ topicId: "shards" as TopicId, partition });

/** The stored figures of a broker with 300 bytes of heap. */
function smallNode(nodeId: number, more: Partial<AbsentNode>): AbsentNode {
  const budgets = { heapBudgetBytes: 300, totalBudgetBytes: 2_000 };
  return { nodeId: nodeId as NodeId, role: "broker", ...budgets, logs: [], tables: [], ...more };
}

/** Broker 2 leads partition 0, and broker 1 all others. Each succeeds the other. */
function rig(heapGauge?: HeapGauge) {
  const state = { nowMs: 0, firstLeader: 2, stored: [] as AbsentNode[] };
  const budget = new MemoryBudget({
    nodeId: 1 as NodeId,
    role: "broker",
    clock: { monotonicMs: () => state.nowMs },
    capacity: () => ({ heapBytes: 1_000, totalBytes: 2_000 }),
    succession({ partition }) {
      const leader = partition === 0 ? state.firstLeader : 1;
      return { leader: leader as NodeId, successor: (3 - leader) as NodeId };
    },
    roleOf: () => "broker",
    absentNodes: (reporting) => state.stored.filter(({ nodeId }) => !reporting.has(nodeId)),
    onRejection() {},
    onPressure() {},
    heapGauge,
  });
  return {
    state,
    budget,
    hold(owner: MemoryOwner, use: MemoryUse, partition?: number) {
      budget.add(owner, { use: () => use, led: () => (partition === undefined ? [] : [[idOf(partition), use]]) });
    },
    receive(heapBytes: number, more: Partial<MemoryReport> = {}) {
      const led = [{ id: idOf(0), owner: "groups", heapBytes, bufferBytes: 0 }];
      budget.receive({
        nodeId: 2 as NodeId,
        heapBudgetBytes: 1_000,
        totalBudgetBytes: 2_000,
        resident: [],
        led,
        copies: [],
        ...more,
      });
      budget.assess();
    },
    closedToNew: () => memoryOwners.filter((owner) => budget.gate(owner).rejectionOfNew("x")),
    closedToGrowth: () => memoryOwners.filter((owner) => budget.gate(owner).rejectionOfGrowth("x")),
  };
}

test("a full budget stops the largest owner's new entities, and an exhausted one limits every owner's growth", () => {
  const { hold, closedToNew, closedToGrowth } = rig();
  hold("groups", { heapBytes: 700 });
  hold("queues", { heapBytes: 290 });
  expect(closedToNew()).toEqual([]);
  hold("catalog", { heapBytes: 10 });
  expect(closedToNew()).toEqual(["groups"]);
  hold("queues", { heapBytes: 99 });
  expect(closedToNew()).toEqual(["groups"]);
  hold("catalog", { heapBytes: 20 });
  expect(closedToNew()).toEqual(["groups", "catalog"]);
  expect(closedToGrowth()).toEqual([]);
  hold("catalog", { heapBytes: 20 });
  expect(closedToGrowth()).toEqual(["catalog"]);
});

test("in an exhausted budget an owner has its reserve, and takes back what it has released", () => {
  const { hold, budget } = rig();
  const gateways = { heapBytes: 100 };
  const gate = budget.gate("gateways");
  hold("groups", { heapBytes: 1_200 });
  hold("gateways", gateways);
  expect(gate.wouldReject("new")).toBe(false);
  gateways.heapBytes = 140;
  expect(gate.rejectionOfGrowth("x")).toMatchObject({ code: "POLICY_VIOLATION" });
  gateways.heapBytes = 130;
  expect(gate.rejectionOfGrowth("x")).toBeUndefined();
  expect(gate.wouldReject("new")).toBe(true);
});

test("state that a failover could not hold may still grow a little, and clients may connect and subscribe", () => {
  const { hold, receive, closedToNew, closedToGrowth } = rig();
  const groups = { heapBytes: 700 };
  hold("groups", groups, 1);
  receive(700);
  hold("gateways", { heapBytes: 100 });
  expect(closedToNew()).toEqual(["groups"]);
  expect(closedToGrowth()).toEqual([]);
  groups.heapBytes += 40;
  expect(closedToGrowth()).toEqual(["groups"]);
});

test("nothing is rejected while the owners shed all that they are asked to", () => {
  const { budget, closedToNew } = rig();
  let canSpill = true;
  budget.add("queues", { use: () => ({ heapBytes: 1_050 }), shed: (bytes) => (canSpill ? bytes : 0) });
  budget.shed();
  expect(closedToNew()).toEqual([]);
  canSpill = false;
  budget.shed();
  expect(closedToNew()).toEqual(["queues"]);
});

test("a bystander's error names the largest owner, and the setting that frees its memory", () => {
  const { hold, budget } = rig();
  hold("results", { heapBytes: 1_200 });
  const message = budget.gate("metadata").rejectionOfNew("x", { heapBytes: 50 })?.message;
  expect(message).toMatch(/largest owner is results.*share.result.retention.ms/);
  expect(message).not.toContain("purge");
});

/** A budget whose process holds what `heap` says. */
function measuredRig() {
  const heap = { liveBytes: 0, garbageBytes: 0, bufferBytes: 0, requestedCollections: 0 };
  const made = rig({
    read: () => ({ heapBytes: heap.liveBytes + heap.garbageBytes, bufferBytes: heap.bufferBytes }),
    collect: () => void heap.requestedCollections++,
    watch: () => ({ [Symbol.dispose]() {} }),
  });
  function collect(count = 2): void {
    heap.garbageBytes = 0;
    for (let at = 0; at < count; at++) made.budget.noteCollection();
  }
  return { ...made, heap, collect, usedBytes: () => made.budget.assess().own.usedBytes };
}

test("estimates that are too high reject nothing that fits, and do not inflate what a peer would inherit", () => {
  const { hold, heap, closedToNew, usedBytes, budget } = measuredRig();
  hold("groups", { heapBytes: 1_500 }, 1);
  heap.liveBytes = 300;
  expect(usedBytes()).toBe(300);
  expect(closedToNew()).toEqual([]);
  expect(budget.current.report.led).toMatchObject([{ heapBytes: 300 }]);
});

test("estimates that are too low still fill the budget, and do not stretch an owner's reserve", () => {
  const { hold, heap, collect, closedToNew, closedToGrowth, budget } = measuredRig();
  const groups = { heapBytes: 110 };
  hold("groups", groups);
  heap.liveBytes = 1_100;
  collect();
  expect(closedToNew()).toEqual(["groups"]);
  expect(budget.gate("groups").rejectionOfNew("x")?.message).toContain("belong to no owner");
  groups.heapBytes += 5;
  heap.liveBytes += 50;
  expect(closedToGrowth()).toEqual(["groups"]);
});

test("garbage does not count, and a collection is requested only if it could matter", () => {
  const { hold, heap, collect, usedBytes } = measuredRig();
  hold("groups", { heapBytes: 400 });
  heap.liveBytes = 400;
  collect();
  heap.garbageBytes = 300;
  expect(usedBytes()).toBe(400);
  expect(heap.requestedCollections).toBe(0);
  heap.garbageBytes = 700;
  expect(usedBytes()).toBe(400);
  expect(heap.requestedCollections).toBe(1);
});

test("between collections the sum follows the estimates, and one collection during a burst does not raise it", () => {
  const { hold, heap, collect, usedBytes } = measuredRig();
  const groups = { heapBytes: 400 };
  hold("groups", groups);
  heap.liveBytes = 500;
  collect();
  groups.heapBytes -= 200;
  expect(usedBytes()).toBe(300);
  heap.liveBytes = 900;
  collect(1);
  expect(usedBytes()).toBe(300);
  collect(1);
  expect(usedBytes()).toBe(900);
});

test("the space for a second copy of the metadata counts, although it is not allocated", () => {
  const { heap, collect, budget, usedBytes } = measuredRig();
  budget.add("metadata", { use: () => ({ heapBytes: 600 }), reservedBytes: () => 300 });
  heap.liveBytes = 300;
  collect();
  expect(usedBytes()).toBe(600);
});

test("buffers beyond what caches may hold count as state", () => {
  const { heap, collect, budget } = measuredRig();
  heap.bufferBytes = 2_900;
  collect();
  expect(budget.current.own).toMatchObject({ bound: "total", usedBytes: 1_900 });
});

test("another owner's flood does not stop the subscriptions that come from a failed node", () => {
  const { hold, closedToNew } = rig();
  hold("groups", { heapBytes: 1_000 });
  hold("gateways", { heapBytes: 60 });
  expect(closedToNew()).toEqual(["groups"]);
});

test("the largest source sheds first, and a smaller one only what is still missing", () => {
  const { budget } = rig();
  const asked: Record<string, number> = {};
  const add = (owner: MemoryOwner, heapBytes: number, sheddableBytes: number) =>
    budget.add(owner, {
      use: () => ({ heapBytes }),
      shed(bytes) {
        asked[owner] = Math.round(bytes);
        return Math.min(bytes, sheddableBytes);
      },
    });
  add("producers", 10, 10);
  add("results", 290, 290);
  add("queues", 700, 100);
  budget.shed();
  expect(asked).toEqual({ queues: 150, results: 50 });
});

test("buffers count against the container, and not against the heap", () => {
  const { hold, closedToNew, budget } = rig();
  hold("queues", { heapBytes: 0, bufferBytes: 1_900 });
  expect(closedToNew()).toEqual([]);
  hold("groups", { heapBytes: 100 });
  expect(closedToNew()).toEqual(["queues"]);
  expect(budget.summary().budgetBytes).toBe(2_000);
});

test("a broker keeps space for a peer's shard, and counts it once after taking it over", () => {
  const { hold, receive, budget, state, closedToNew } = rig();
  receive(600);
  expect(budget.summary().failoverBytes).toBe(600);
  state.firstLeader = 1;
  hold("groups", { heapBytes: 600 }, 0);
  expect(closedToNew()).toEqual([]);
  expect(budget.summary().failoverBytes).toBe(0);
});

test("a broker stops the state that its smaller successor could not load", () => {
  const { hold, receive, budget } = rig();
  hold("groups", { heapBytes: 300 }, 1);
  receive(0, { heapBudgetBytes: 300 });
  expect(budget.gate("groups").rejectionOfNew("x")?.message).toMatch(/broker 2 uses 100% .* if broker 1 fails/);
});

test("a successor's own connections do not stop those of this broker", () => {
  const { hold, receive, closedToNew } = rig();
  hold("groups", { heapBytes: 50 }, 1);
  receive(0, { resident: [{ owner: "gateways", heapBytes: 960, bufferBytes: 0 }] });
  expect(closedToNew()).toEqual([]);
});

test("a full peer stops the state that it copies, and no other", () => {
  const { receive, closedToNew } = rig();
  const resident = (owner: string, heapBytes: number) => ({ owner, heapBytes, bufferBytes: 0 });
  receive(300, { resident: [resident("metadata", 350), resident("catalog", 350)] });
  expect(closedToNew()).toEqual(["catalog", "metadata"]);
  receive(0, { resident: [resident("metadata", 530)], led: [{ id: idOf(0), ...resident("catalog", 530) }] });
  expect(closedToNew()).toEqual(["metadata"]);
});

test("a peer's copy of the metadata leaves space for what that peer would inherit", () => {
  const { hold, receive, budget } = rig();
  hold("groups", { heapBytes: 400 }, 1);
  receive(0, { resident: [{ owner: "metadata", heapBytes: 600, bufferBytes: 0 }] });
  expect(budget.gate("metadata").rejectionOfNew("x")?.message).toMatch(/broker 2 uses 100% .* if broker 1 fails/);
});

test("a successor without a recent report is presumed as full as this broker", () => {
  const { hold, receive, closedToNew, state, budget } = rig();
  hold("groups", { heapBytes: 500 }, 1);
  receive(0);
  expect(closedToNew()).toEqual([]);
  state.nowMs += 60_000;
  budget.assess();
  expect(closedToNew()).toEqual(["groups"]);
});

test("a smaller node that is down limits the copied state, until state is freed or the node is removed", () => {
  const { closedToNew, state, budget } = rig();
  const metadata = { heapBytes: 190 };
  budget.add("metadata", { use: () => metadata, copies: () => [["image", metadata]] });
  state.stored = [smallNode(2, { logs: [{ owner: "segments", heapBytes: 100, bufferBytes: 0 }] })];
  expect(closedToNew()).toEqual([]);
  metadata.heapBytes = 200;
  expect(budget.gate("metadata").rejectionOfNew("x")?.message).toMatch(
    /broker 2 is down, and on its return would use 100% .* start node 2 with a larger heap .* `varve cluster decommission 2`/,
  );
  metadata.heapBytes = 150;
  expect(closedToNew()).toEqual([]);
  metadata.heapBytes = 200;
  state.stored = [];
  expect(closedToNew()).toEqual([]);
});

test("a table of a node that is down takes as much as on a running node, or else its largest stored size", () => {
  const { receive, closedToNew, state, budget } = rig();
  const table = (name: string, heapBytes: number) => ({ owner: "catalog", name, heapBytes, bufferBytes: 0 });
  state.stored = [smallNode(3, { tables: [table("sessions", 10)] })];
  receive(0, { copies: [table("sessions", 290), table("schemas", 500)] });
  expect(closedToNew()).toEqual([]);
  receive(0, { copies: [table("sessions", 300)] });
  expect(closedToNew()).toEqual(["catalog"]);
  state.stored.push(smallNode(2, { heapBudgetBytes: 1_000, tables: [table("sessions", 300)] }));
  receive(0, { copies: [table("sessions", 100)] });
  expect(closedToNew()).toEqual([]);
  state.nowMs += 60_000;
  budget.assess();
  expect(closedToNew()).toEqual(["catalog"]);
});

test("a node that went down full of connections stops nothing", () => {
  const { hold, receive, closedToNew, state, budget } = rig();
  state.stored = [smallNode(2, {})];
  hold("metadata", { heapBytes: 100 });
  const resident = (owner: string, heapBytes: number) => ({ owner, heapBytes, bufferBytes: 0 });
  receive(0, { resident: [resident("metadata", 100), resident("gateways", 1_000)] });
  hold("metadata", { heapBytes: 20 });
  expect(closedToNew()).toEqual(["metadata"]);
  state.nowMs += 60_000;
  budget.assess();
  expect(closedToNew()).toEqual([]);
});

test("the report of many partitions is small, and keeps their sum", () => {
  const { hold, budget } = rig();
  for (let partition = 1; partition <= 1_500; partition += 1) hold("queues", { heapBytes: 2 }, partition);
  expect(budget.assess().report.led).toMatchObject([{ owner: "queues", heapBytes: 3_000 }]);
});

test("large shards load one at a time, and wait while inherited ones fill the broker", async () => {
  const { budget, hold } = rig();
  const timers: (() => void)[] = [];
  const clock = { setTimer: (_: number, fire: () => void) => timers.push(fire) } as unknown as Clock;
  const preferredLeaderOf = ({ partition }: PartitionId) => (partition < 3 ? 2 : 1) as NodeId;
  const loads = new ShardLoads({ nodeId: 1 as NodeId, clock, budget, preferredLeaderOf });
  const ends = new Map<number, () => void>();
  for (const partition of [1, 2, 3])
    void loads.begin(idOf(partition), 100, new AbortController().signal).then((end) => ends.set(partition, end));
  const started = async () => {
    for (const fire of timers.splice(0)) fire();
    await new Promise(setImmediate);
    return [...ends.keys()];
  };
  expect(await started()).toEqual([1]);
  expect(loads.findings()).toEqual([]);

  const inherited = { heapBytes: 1_200 };
  hold("groups", inherited, 1);
  ends.get(1)!();
  expect(await started()).toEqual([1]);
  expect(loads.findings()).toMatchObject([{ kind: "deferred-load", what: expect.stringContaining("2 more") }]);

  // However full it is with its own state, the broker loads its own shard.
  inherited.heapBytes = 0;
  hold("groups", { heapBytes: 1_300 }, 4);
  expect(await started()).toEqual([1, 3]);
});
