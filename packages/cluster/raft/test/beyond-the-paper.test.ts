// Extensions to the paper: heartbeats during writes, early elections, sole voters and lost logs.

import { expect, test } from "vitest";
import { Raft } from "../src/index.ts";
import { optionsOf, payload } from "./member.ts";
import { Quorum } from "./quorum.ts";
import { generator } from "./random-history.ts";

const never = () => 0;

function three(): Quorum {
  return new Quorum([1, 2, 3], generator(1));
}

test("when a leader's process has ended the others elect one of them without a tick", () => {
  const quorum = three();
  quorum.elect(1).crash(true);
  for (const id of [2, 3]) quorum.member(id).raft.leaderLost(1);
  quorum.member(2).raft.campaign();
  quorum.settle();
  expect(quorum.leaders.map(({ id }) => id)).toEqual([2]);
});

test("only urgent messages bypass a pending write, and only for a limited time", () => {
  const quorum = three();
  const leader = quorum.elect(1);
  const { raft } = quorum.member(2);
  const from = { from: 1, to: 2, term: leader.raft.term };
  const entries = [{ index: 2, term: from.term, content: { kind: "empty" } }] as const;
  const append = () =>
    raft.step({ ...from, kind: "append", prevIndex: 1, prevTerm: from.term, entries, commitIndex: 1 });
  const beat = (round: number, term = from.term) => {
    raft.step({ ...from, term, kind: "heartbeat", commitIndex: 1, round });
    return raft.takeUrgent().map(({ kind }) => kind);
  };
  append();
  raft.ready();
  append();
  expect(beat(1)).toEqual(["heartbeat-response"]);
  for (let tick = 0; tick < 90; tick += 1) raft.tick();
  expect(beat(2)).toEqual([]);
  raft.advance();
  expect(raft.ready().messages.map(({ kind }) => kind)).toEqual(
    expect.arrayContaining(["append-accepted", "heartbeat-response"]),
  );
  // A later term has to be on the disk first.
  expect(beat(3, from.term + 1)).toEqual([]);
});

test("a follower that hears its leader responds through a write of up to nine election timeouts", () => {
  const quorum = three();
  const from = { from: 1, to: 2, term: quorum.elect(1).raft.term };
  const { raft } = quorum.member(2);
  const entries = [{ index: 2, term: from.term, content: { kind: "empty" } }] as const;
  raft.step({ ...from, kind: "append", prevIndex: 1, prevTerm: from.term, entries, commitIndex: 1 });
  raft.ready();
  let responses = 0;
  for (let round = 1; round <= 100; round += 1) {
    raft.step({ ...from, kind: "heartbeat", commitIndex: 1, round });
    responses += raft.takeUrgent().length;
    raft.tick();
  }
  expect(responses).toBe(90);
});

test("a vote that arrives after the election timeout wins the term, but only once", () => {
  const quorum = three();
  const term = quorum.elect(1).raft.term + 1;
  const { raft } = quorum.member(2);
  const leadsAfterLateVote = () => {
    for (let tick = 0; tick < 60; tick += 1) raft.tick();
    raft.step({ from: 3, to: 2, term, kind: "vote-response", granted: true });
    return raft.isLeader;
  };
  raft.step({ from: 1, to: 2, term: term - 1, kind: "timeout-now" });
  expect(leadsAfterLateVote()).toBe(true);
  // It steps down for lack of a quorum, and then gets a duplicate of the vote.
  expect(leadsAfterLateVote()).toBe(false);
});

test("a follower's false suspicion does not depose the leader", () => {
  const quorum = three();
  const leader = quorum.elect(1);
  const { term } = leader.raft;
  const { raft } = quorum.member(3);
  raft.leaderLost(1);
  expect(raft.status).toEqual({ kind: "follower", term, leader: undefined });
  raft.campaign();
  quorum.tick(3);
  expect([leader.raft.isLeader, raft.status]).toEqual([true, { kind: "follower", term, leader: 1 }]);
  raft.leaderLost(2);
  expect(raft.status).toMatchObject({ leader: 1 });
});

test("campaign does not restart a candidate's election", () => {
  const quorum = three();
  const { raft } = quorum.member(1);
  raft.campaign();
  while (raft.term === 0) {
    for (const member of quorum.alive) if (quorum.beginWrite(member)) quorum.endWrite(member);
    if (raft.term === 0) quorum.deliver(0);
  }
  raft.campaign();
  quorum.settle();
  expect(quorum.leaders.map(({ id }) => id)).toEqual([1]);
});

test("a sole voter serves reads before its first entry is written", () => {
  const raft = new Raft(optionsOf(1, never), {
    hardState: { term: 4, vote: 1, commitIndex: 1 },
    snapshot: { index: 0, term: 0, configuration: { voters: [1], learners: [] }, parts: [] },
    entries: [1, 2, 3].map((index) => ({ index, term: 4, content: { kind: "payload", bytes: payload(`${index}`) } })),
  });
  expect(raft.ready()).toMatchObject({ mustWrite: false, committed: [{ index: 1 }, { index: 2 }, { index: 3 }] });
  raft.advance();
  expect(raft.hasReady).toBe(false);
  raft.campaign();
  expect(raft.status).toEqual({ kind: "leader", term: 5 });
  raft.read(7);
  raft.propose([payload("4")], 5);
  expect(raft.ready()).toMatchObject({
    mustWrite: true,
    entries: [{ index: 4 }, { index: 5 }],
    reads: [{ context: 7, index: 3 }],
  });
});

test("the successor is the most caught-up active voter", () => {
  const quorum = three();
  const leader = quorum.elect(1);
  quorum.isolate(2);
  leader.raft.propose([payload("a")], leader.raft.term);
  quorum.settle();
  expect([leader.raft.successors[0], quorum.member(2).raft.successors[0]]).toEqual([3, undefined]);
});

test("an active voter is always available as successor, but not after two silent election timeouts", () => {
  const quorum = new Quorum([1, 2, 3, 4, 5], generator(1));
  const { raft } = quorum.elect(1);
  const successors = new Set<number | undefined>();
  const tick = () => {
    raft.tick();
    successors.add(raft.successors[0]);
    quorum.settle();
  };
  for (let ticks = 0; ticks < 30; ticks += 1) tick();
  expect(successors).not.toContain(undefined);
  for (const id of [2, 3]) quorum.isolate(id);
  for (let ticks = 0; ticks < 20; ticks += 1) tick();
  successors.clear();
  for (let ticks = 0; ticks < 20; ticks += 1) tick();
  expect([...successors]).toEqual([4]);
});

test("a node with a lost log neither campaigns nor votes for shorter logs until it catches up", () => {
  const quorum = three();
  const leader = quorum.elect(1);
  quorum.isolate(3);
  leader.raft.propose([payload("a")], leader.raft.term);
  quorum.settle();
  // Entry 2 is committed by 1 and 2. Now 2 has lost it, and 1 is away.
  quorum.member(2).crash(true);
  quorum.restartWithoutLog(quorum.member(2));
  quorum.isolate(1);
  quorum.cut.delete("2>3");
  quorum.cut.delete("3>2");
  quorum.tick(200);
  expect(quorum.leaders.filter(({ id }) => id !== 1)).toEqual([]);
  expect(quorum.member(2).raft.term).toBe(leader.raft.term);

  quorum.heal();
  quorum.tick(60);
  leader.crash(true);
  quorum.tick(60);
  const [next] = quorum.leaders;
  expect(next?.applied).toContain("a");
  expect(quorum.member(2).disk.hardState.lostEnd).toBeUndefined();
});

test("a leader resets the progress of a restarted member", () => {
  const quorum = three();
  const leader = quorum.elect(1);
  leader.raft.propose([payload("a")], leader.raft.term);
  quorum.settle();
  quorum.member(2).crash(true);
  quorum.restartWithoutLog(quorum.member(2));
  quorum.tick(3);
  expect(quorum.member(2).applied).toEqual(leader.applied);
});
