// Voters with a blank disk, in new and in established quorums.

import { expect, test } from "vitest";
import { payload } from "./member.ts";
import { Quorum } from "./quorum.ts";
import { generator } from "./random-history.ts";

const blank = () => new Quorum([1, 2, 3], generator(1), {}, true);

test("a new quorum elects a leader only after all voters have started", () => {
  const quorum = blank();
  quorum.isolate(3);
  quorum.tick(200);
  expect([...quorum.members.values()].map(({ raft }) => [raft.isInquiring, raft.term])).toEqual([
    [true, 0],
    [true, 0],
    [true, 0],
  ]);
  quorum.heal();
  expect(quorum.elect().raft.term).toBe(1);
});

test("a late starter becomes a full voter once it catches up", () => {
  const quorum = blank();
  quorum.tick(3);
  quorum.member(3).crash(false);
  quorum.restartWithoutDisk(quorum.member(3));
  const leader = quorum.elect(1);
  quorum.tick(5);
  expect(quorum.member(3).applied).toEqual(leader.applied);
  quorum.member(2).crash(true);
  leader.raft.propose([payload("a")], leader.raft.term);
  quorum.settle();
  expect(quorum.member(3).applied).toContain("a");
});

test("after disk loss a node denies votes to shorter logs until it catches up", () => {
  const quorum = new Quorum([1, 2, 3], generator(1));
  const leader = quorum.elect(1);
  quorum.cut.add("1>3");
  leader.raft.propose([payload("a")], leader.raft.term);
  quorum.settle();
  const victim = quorum.member(2);
  victim.crash(true);
  quorum.restartWithoutDisk(victim);
  // Node 2 learns where the leader's log ends, and then the leader dies. Node 3 has never had the entry.
  while (victim.raft.isInquiring) {
    for (const member of quorum.alive) {
      if (member.raft.hasReady && quorum.beginWrite(member)) quorum.endWrite(member);
    }
    if (quorum.network.length > 0) quorum.deliver(0);
    else for (const { raft } of quorum.alive) raft.tick();
  }
  leader.crash(true);
  quorum.network = quorum.network.filter(({ from }) => from !== 1);
  quorum.tick(300);
  expect(quorum.leaders).toEqual([]);

  quorum.heal();
  leader.restart();
  const next = quorum.elect();
  quorum.tick(30);
  expect(next.applied).toContain("a");
  expect(victim.applied).toEqual(next.applied);
});

test("if a majority loses its disks, no possibly incomplete node is elected", () => {
  const quorum = new Quorum([1, 2, 3], generator(1));
  const leader = quorum.elect(1);
  quorum.isolate(3);
  leader.raft.propose([payload("a")], leader.raft.term);
  quorum.settle();
  for (const id of [1, 2]) {
    quorum.member(id).crash(true);
    quorum.restartWithoutDisk(quorum.member(id));
  }
  quorum.heal();
  quorum.tick(500);
  expect(quorum.leaders).toEqual([]);
});

test("empty logs do not imply a new quorum if one node knows of a loss", () => {
  const quorum = blank();
  const knowing = quorum.member(2);
  knowing.crash(false);
  knowing.disk = { ...knowing.disk, hasLost: true };
  knowing.restart();
  quorum.tick(500);
  expect(quorum.leaders).toEqual([]);
  expect([...quorum.members.values()].map(({ raft }) => [raft.isInquiring, raft.knowsOfLoss])).toEqual(
    Array(3).fill([true, true]),
  );
});

test("a log that is empty because it was lost is no sign of a new quorum either", () => {
  const quorum = new Quorum([1, 2, 3], generator(1));
  quorum.elect(1).raft.propose([payload("a")], 1);
  quorum.settle();
  for (const id of [1, 2, 3]) quorum.member(id).crash(true);
  for (const id of [1, 2]) quorum.restartWithoutLog(quorum.member(id));
  quorum.restartWithoutDisk(quorum.member(3));
  quorum.tick(500);
  expect(quorum.leaders).toEqual([]);
  expect(quorum.member(3).raft.isInquiring).toBe(true);
});
