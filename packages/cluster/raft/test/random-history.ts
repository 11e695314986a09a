// Runs one seed's history: random events on a quorum, after which all faults are healed and the quorum must work.

import type { NodeId } from "@varve/model";
import { Random } from "@varve/sim";
import { expect } from "vitest";
import { type Member, payload } from "./member.ts";
import { Quorum } from "./quorum.ts";

export type HistoryCounts = ReadonlyMap<string, number>;

/** Wraps the simulator's seeded random numbers as the `random` option of a Raft instance. */
export function generator(seed: number): (bound: number) => number {
  const random = new Random(seed);
  return (bound) => random.below(bound);
}

const membersMax = 7;

/**
 * How often each kind of event and fault happens in one history. Each history draws its own, so that histories
 * differ in kind and not only in order.
 */
interface Weather {
  readonly events: number;
  readonly weights: Readonly<Record<EventKind, number>>;
  readonly total: number;
  /** The percentage of messages that are lost. `repeated` and `overtaken` are percentages too. */
  readonly lost: number;
  readonly repeated: number;
  readonly overtaken: number;
  readonly changesMembers: boolean;
  /** Nodes start with blank disks and learn their state from their peers, as does a node that loses its disk. */
  readonly isBlank: boolean;
}

const eventKinds = ["deliver", "work", "tick", "ask", "die", "rise", "cut", "stick", "defect"] as const;
type EventKind = (typeof eventKinds)[number];

function drawWeather(random: (bound: number) => number): Weather {
  const isCalm = random(5) === 0;
  const weights = {
    deliver: 300 + random(300),
    work: 300 + random(300),
    tick: 100 + random(300),
    ask: 50 + random(150),
    die: isCalm ? 0 : random(6),
    rise: 10 + random(20),
    cut: isCalm ? 0 : random(6),
    stick: isCalm ? 0 : random(4),
    defect: isCalm ? 0 : random(20),
  };
  return {
    events: 3_000 + random(5_000),
    weights,
    total: Object.values(weights).reduce((sum, weight) => sum + weight, 0),
    lost: isCalm ? 0 : [0, 3, 10, 30][random(4)]!,
    repeated: isCalm ? 0 : random(5),
    overtaken: isCalm ? 0 : [0, 10, 50][random(3)]!,
    changesMembers: random(3) > 0,
    isBlank: random(2) === 0,
  };
}

export function drawnHistory(seed: number): HistoryCounts {
  const random = generator(seed);
  const size = 1 + random(5);
  const weather = drawWeather(random);
  const quorum = new Quorum(
    Array.from({ length: size }, (_, at) => at + 1),
    random,
    // One entry a message, or several; one message under way, or several.
    { messageBytesMax: [1, 200][random(2)]!, inFlightMessagesMax: 1 + random(4), keptEntries: random(5) },
    weather.isBlank,
  );
  for (let event = 0; event < weather.events; event++) {
    next(quorum, random, weather, event);
    if (event % 50 === 0) quorum.checkLogs();
  }
  healed(quorum, random);
  return quorum.counts;
}

function drawKind({ weights, total }: Weather, random: (bound: number) => number): EventKind {
  let left = random(total);
  for (const kind of eventKinds) {
    if (left < weights[kind]) return kind;
    left -= weights[kind];
  }
  return "tick";
}

function next(quorum: Quorum, random: (bound: number) => number, weather: Weather, event: number): void {
  const members = [...quorum.members.values()];
  const member = members[random(members.length)]!;
  switch (drawKind(weather, random)) {
    case "deliver":
      if (quorum.network.length > 0) deliver(quorum, random, weather);
      return;
    case "work":
      if (member.stuckUntil > event) return;
      return work(quorum, member);
    case "stick":
      // The member's disk stalls while the others hold elections and take snapshots.
      member.stuckUntil = event + random(1_500);
      return quorum.count("stuck");
    case "tick":
      if (member.isAlive && member.asleepUntil <= event) member.raft.tick();
      return quorum.check();
    case "ask":
      // Most requests go to a leader, and the rest to any member.
      return ask(
        quorum,
        members.find(({ isAlive, raft }) => isAlive && raft.isLeader && random(3) > 0) ?? member,
        random,
        event,
        weather,
      );
    case "die":
      return die(quorum, member, random);
    case "rise":
      if (member.isAlive) return;
      if (weather.isBlank && random(2) === 0 && quorum.canLoseLog(member)) {
        // The operator may or may not have configured the current members.
        quorum.restartWithoutDisk(member, random(2) === 0 ? presentVoters(quorum) : undefined);
      } else if (random(4) === 0 && quorum.canLoseLog(member)) quorum.restartWithoutLog(member);
      else member.restart();
      return;
    case "cut":
      return cutOrHeal(quorum, member, random);
    case "defect":
      return defect(quorum, random, weather, event);
  }
}

function deliver(quorum: Quorum, random: (bound: number) => number, { lost, repeated, overtaken }: Weather): void {
  const at = random(100) < overtaken ? random(quorum.network.length) : 0;
  if (random(100) < lost) {
    quorum.lose(at);
    return quorum.count("lost");
  }
  quorum.deliver(at, random(100) >= repeated);
}

function work(quorum: Quorum, member: Member): void {
  if (!member.isAlive) return;
  if (member.writing === undefined) {
    quorum.beginWrite(member);
    return;
  }
  if (member.writing.snapshot !== undefined) quorum.count("restored");
  quorum.endWrite(member);
}

function ask(
  quorum: Quorum,
  member: Member,
  random: (bound: number) => number,
  event: number,
  { changesMembers, isBlank }: Weather,
): void {
  if (!member.isAlive) return;
  const { raft } = member;
  const what = random(10);
  if (what < 5) raft.propose([payload(`p${event}`)], raft.term);
  else if (what === 5) quorum.read(member);
  else if (what === 6 && raft.log.deliveredIndex > raft.log.snapshot.index) {
    member.saveSnapshot();
    quorum.count("snapshot");
  } else if (what === 7) {
    const targets = [...quorum.members.keys()];
    if (raft.transfer(targets[random(targets.length)]!) === undefined) quorum.count("transfer");
  } else if (what === 8 && changesMembers) changeMembers(quorum, member, random, isBlank);
  else if (what === 9) {
    const members = [...quorum.members.keys()];
    if (random(2) === 0) raft.campaign();
    else raft.unreachable(members[random(members.length)]!);
    // These hints name a random node, so they are often wrong.
    if (random(2) === 0) raft.leaderLost(members[random(members.length)]!);
    if (random(2) === 0) raft.restarted(members[random(members.length)]!);
  }
  quorum.check();
}

/** Returns the committed voters, according to the node with the highest commit index. */
function presentVoters(quorum: Quorum): readonly NodeId[] {
  const [first] = [...quorum.members.values()].sort(
    (one, other) => other.raft.log.commitIndex - one.raft.log.commitIndex,
  );
  const { log } = first!.raft;
  return log.configurationAt(log.commitIndex).voters;
}

function changeMembers(quorum: Quorum, member: Member, random: (bound: number) => number, isBlank: boolean): void {
  const { raft } = member;
  if (!raft.isLeader) return;
  const { voters, learners } = raft.log.configuration;
  const known = [...voters, ...learners];
  const draw = random(3);
  if (draw === 0 && quorum.members.size < membersMax) {
    const node = quorum.members.size + 1;
    if (raft.proposeChange({ kind: "add-learner", node }) !== undefined) return;
    quorum.add(node, isBlank ? { voters, learners: [] } : undefined, isBlank);
  } else if (draw === 1 && learners.length > 0)
    raft.proposeChange({ kind: "promote", node: learners[random(learners.length)]! });
  else if (quorum.canRemoveOneOf(voters.length))
    raft.proposeChange({ kind: "remove", node: known[random(known.length)]! });
}

function die(quorum: Quorum, member: Member, random: (bound: number) => number): void {
  if (!member.isAlive) return;
  const isWritten = random(2) === 0;
  quorum.count(isWritten && member.writing !== undefined ? "written crash" : "crash");
  member.crash(isWritten);
}

function cutOrHeal(quorum: Quorum, member: Member, random: (bound: number) => number): void {
  quorum.count("cut");
  if (random(2) === 0) return quorum.heal();
  for (const other of quorum.members.keys()) {
    if (other === member.id) continue;
    // Some links are cut in one direction only.
    if (random(3) > 0) quorum.cut.add(`${member.id}>${other}`);
    if (random(3) > 0) quorum.cut.add(`${other}>${member.id}`);
  }
}

/**
 * Pauses a leader while the others elect a new one. One of those voters then loses its disk and can
 * reach only the old leader. Random events alone would produce this once in many thousand histories.
 */
function defect(quorum: Quorum, random: (bound: number) => number, { isBlank }: Weather, event: number): void {
  const [newer, older] = [...quorum.leaders].sort((one, other) => other.raft.term - one.raft.term);
  if (!isBlank || newer === undefined) return;
  if (older === undefined) {
    if (newer.asleepUntil > event || newer.raft.log.configuration.voters.length < 3) return;
    newer.asleepUntil = event + 500 + random(1_500);
    return quorum.isolate(newer.id);
  }
  const hasElected = ({ disk }: Member) => disk.hardState.term === newer.raft.term && disk.hardState.vote === newer.id;
  const voter = quorum.alive.find(
    (member) => member !== newer && member !== older && hasElected(member) && quorum.canLoseLog(member),
  );
  if (voter === undefined) return;
  quorum.count("defect");
  voter.crash(false);
  quorum.heal();
  quorum.isolate(newer.id);
  quorum.restartWithoutDisk(voter);
}

function healed(quorum: Quorum, random: (bound: number) => number): void {
  quorum.heal();
  for (const member of quorum.members.values()) {
    // The member's configured voters may all be gone, so an operator lists the current ones.
    if (member.raft.isInquiring) {
      member.crash(false);
      quorum.restartWithoutDisk(member, presentVoters(quorum));
    } else if (!member.isAlive) member.restart();
    else if (member.writing !== undefined) quorum.endWrite(member);
  }
  const leader = quorum.elect();
  const count = quorum.committedCount;
  for (let tries = 0; tries < 50; tries++) {
    const proposed = leader.raft.propose([payload(`healed ${random(1_000)}`)], leader.raft.term);
    quorum.tick(3);
    if (proposed.kind === "appended" && quorum.committedCount > count) break;
  }
  quorum.tick(30);
  const [last] = quorum.leaders;
  expect(quorum.committedCount).toBeGreaterThan(count);
  const { voters, learners } = last!.raft.log.configuration;
  for (const id of [...voters, ...learners])
    expect(quorum.member(id).applied.length, `node ${id}`).toBe(quorum.committedCount);
  quorum.checkLogs();
}
