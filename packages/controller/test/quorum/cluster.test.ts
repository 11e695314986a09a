// Scripted faults on three simulated controllers.

import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bytesOf } from "../log-listener.ts";
import { patient } from "../platform.ts";
import { Cluster, type Member } from "./cluster.ts";
import { elected, electionTimeoutMs, followers, level, propose, quick, three } from "./three-controllers.ts";

test("controllers that start together have a leader at once, and all of them are given what it commits", async () => {
  using cluster = await three();
  expect(cluster.world.nowMs).toBeLessThan(200);
  expect(await propose(cluster, "a", "b")).toBe("committed");
  await level(cluster);
  expect(cluster.promises.committed).toEqual(["1 ", "1 a", "1 b"]);
  const leader = cluster.leader!;
  for (const { id, instance } of cluster.members) {
    const expected = id === leader.id ? { kind: "leader", term: 1 } : { kind: "follower", term: 1, leader: leader.id };
    expect(instance!.machine.current).toEqual(expected);
  }
});

test("when the leader's process ends another leads within 100 ms, with everything that was committed", async () => {
  using cluster = await three();
  await propose(cluster, "a");
  const first = cluster.leader!;
  first.kill("process");
  const next = await elected(cluster, 100);
  expect(next.id).not.toBe(first.id);
  expect(next.instance!.machine.entries).toEqual(["1 ", "1 a", "2 "]);
  first.start();
  await level(cluster);
  expect(cluster.leader).toBe(next);
});

test("a stalled leader is deposed only after the election timeout", async () => {
  using cluster = await three();
  const first = cluster.leader!;
  first.node.pause(0.8 * electionTimeoutMs);
  await cluster.world.runFor(2 * electionTimeoutMs);
  expect(cluster.leaders).toEqual([first]);
  expect(first.instance!.machine.current).toEqual({ kind: "leader", term: 1 });

  first.node.pause(4 * electionTimeoutMs);
  await cluster.world.runFor(3 * electionTimeoutMs);
  expect(cluster.leader).not.toBe(first);
  await cluster.world.runFor(2 * electionTimeoutMs);
  expect(first.instance!.machine.current).toMatchObject({ kind: "follower", leader: cluster.leader!.id });
});

test("a leader's power loss closes no stream and is detected by timeout", async () => {
  using cluster = await three();
  cluster.leader!.kill("power");
  await cluster.world.runFor(0.8 * electionTimeoutMs);
  expect(cluster.leader).toBeUndefined();
  await elected(cluster, 3 * electionTimeoutMs);
});

test("a leader whose disk fails reports it, steps down and is replaced at once", async () => {
  using cluster = await three();
  const first = cluster.leader!;
  const { quorum, machine } = first.instance!;
  first.node.disk.failNextSync("controller/store");
  const proposed = quorum!.propose([bytesOf("a")], 1);
  await expect(cluster.world.run(proposed)).rejects.toMatchObject({ kind: "io" });
  expect(machine.current).toMatchObject({ kind: "stopped", error: { kind: "io" } });
  const next = await elected(cluster, 100);
  expect(next).not.toBe(first);
});

test("on disks whose syncs take longer than an election timeout now and then, a leader stays and commits", async () => {
  using cluster = new Cluster({
    seed: 1,
    size: 3,
    electionTimeoutMs,
    ...quick,
    faults: { ...noFaults, disk: { ...noFaults.disk, syncMs: 300 } },
  });
  for (const member of cluster.members) member.start();
  await elected(cluster, 20_000);
  const fromMs = cluster.world.nowMs;
  let committed = 0;
  while (cluster.world.nowMs < fromMs + 30_000) {
    await elected(cluster, 10_000);
    if ((await propose(cluster, "a")) === "committed") committed += 1;
  }
  expect(committed).toBeGreaterThan(15);
});

test("a leader with a stalled disk is replaced after two election timeouts", async () => {
  using cluster = await three();
  await level(cluster);
  const stuck = cluster.leader!;
  stuck.node.disk.stall(60_000);
  void stuck.instance!.quorum!.propose([bytesOf("a")], 1);
  await cluster.world.runFor(1.9 * electionTimeoutMs);
  expect(cluster.leader).toBe(stuck);
  await cluster.world.runUntil(() => cluster.leaders.some((leader) => leader !== stuck), 3 * electionTimeoutMs);
});

test("an unresponsive follower blocks no commit and catches up later", async () => {
  using cluster = await three();
  await level(cluster);
  const [silent] = followers(cluster);
  const { world, network } = cluster;
  for (const { id } of cluster.members) if (id !== silent!.id) network.cut(id, silent!.id);
  const beganMs = world.nowMs;
  for (let number = 0; number < 100; number += 1) expect(await propose(cluster, `${number}`)).toBe("committed");
  expect((world.nowMs - beganMs) / 100).toBeLessThan(10);
  expect(silent!.instance!.machine.entries).toHaveLength(1);
  network.heal();
  await level(cluster);
  expect(cluster.leaders).toHaveLength(1);
});

test("resigning transfers leadership to a caught-up voter, and is a no-op on a follower", async () => {
  using cluster = await three();
  await propose(cluster, "a");
  const first = cluster.leader!;
  const { world } = cluster;
  await world.run(followers(cluster)[0]!.instance!.quorum!.resign(patient), 1);
  const beganMs = world.nowMs;
  const resigned = first.instance!.quorum!.resign(patient);
  // From now on it takes nothing, and says so: the next one may be asked at once.
  expect(await propose(cluster, "refused")).toBe("refused");
  await world.run(resigned);
  await world.runUntil(() => cluster.leader !== undefined && cluster.leader !== first);
  expect(world.nowMs - beganMs).toBeLessThan(50);
  expect(await propose(cluster, "b")).toBe("committed");
  expect(cluster.promises.committed).toEqual(["1 ", "1 a", "2 ", "2 b"]);
});

test("a leader stays if the transfer fails", async () => {
  using cluster = await three();
  const first = cluster.leader!;
  for (const { id } of followers(cluster)) cluster.network.cut(first.id, id);
  const resigned = cluster.world.run(first.instance!.quorum!.resign(patient), 2 * electionTimeoutMs);
  cluster.world.after(0.5 * electionTimeoutMs, () => cluster.network.heal());
  await resigned;
  await cluster.world.runFor(electionTimeoutMs);
  expect(await propose(cluster, "a")).toBe("committed");
});

test("the read index covers earlier commits, and only the leader provides it", async () => {
  using cluster = await three();
  await propose(cluster, "a", "b");
  const { world, network } = cluster;
  const leader = cluster.leader!;
  const { quorum } = leader.instance!;
  expect(await world.run(quorum!.committedIndex(patient))).toBe(3);
  const [one, other] = followers(cluster);
  await expect(world.run(one!.instance!.quorum!.committedIndex(patient))).rejects.toMatchObject({
    code: "NOT_CONTROLLER",
  });

  for (const { id } of [one!, other!]) network.cut(id, leader.id);
  const cutOff = quorum!.committedIndex(patient);
  const aborting = new AbortController();
  const aborted = quorum!.committedIndex(aborting.signal);
  aborting.abort(new Error("enough"));
  await expect(world.run(aborted)).rejects.toThrow("enough");
  await expect(world.run(cutOff, 4 * electionTimeoutMs)).rejects.toMatchObject({ code: "NOT_CONTROLLER" });
});

test("concurrent reads share a heartbeat round", async () => {
  using cluster = await three();
  const { quorum } = cluster.leader!.instance!;
  const said = cluster.promises.saidCount;
  const indexes = await cluster.world.run(
    Promise.all(Array.from({ length: 1_000 }, () => quorum!.committedIndex(patient))),
  );
  expect(new Set(indexes)).toEqual(new Set([1]));
  expect(cluster.promises.saidCount - said).toBeLessThan(20);
});

test("a controller that is closed leaves the others a leader, and delivers nothing more", async () => {
  using cluster = await three();
  const first = cluster.leader!;
  const { quorum, machine } = first.instance!;
  await cluster.world.run(quorum!.close());
  const known = machine.entries.length;
  await cluster.world.runUntil(() => cluster.leaders.some((leader) => leader !== first), 100);
  await cluster.world.runFor(electionTimeoutMs);
  expect(machine.entries).toHaveLength(known);
  expect(await quorum!.propose([bytesOf("a")], 1)).toBe("refused");
});

test("a controller that lost its disk recovers the log and counts toward the next majority", async () => {
  using cluster = await three();
  await propose(cluster, "a");
  const leader = cluster.leader!;
  const [victim, other] = cluster.members.filter((member) => member !== leader) as [Member, Member];
  victim.kill("power");
  victim.node.disk.replace();
  victim.start();
  const hasAll = () => victim.instance!.machine.entries.length === cluster.promises.committed.length;
  await cluster.world.runUntil(hasAll, 2_000);
  expect(cluster.leader).toBe(leader);

  other.kill("process");
  expect(await propose(cluster, "b")).toBe("committed");
  leader.kill("process");
  other.start();
  await elected(cluster, 3_000);
  expect(cluster.leader!.instance!.machine.entries).toContain("1 b");
});
