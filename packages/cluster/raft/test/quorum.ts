// An in-memory Raft cluster, driven by a script or a seed. Checks the safety invariants after every
// event.

import type { NodeId } from "@varve/model";
import type { Configuration, Message, RaftOptions } from "@varve/raft";
import { Member, optionsOf, Violation } from "./member.ts";
import { SafetyChecker } from "./safety-checker.ts";

export class Quorum {
  readonly members: Map<NodeId, Member> = new Map();
  network: Message[] = [];
  /** Messages that were dropped, and that `tellOfLosses` has not handled yet. */
  readonly lost: Message[] = [];
  /** The links that drop every message, each as "from>to". */
  readonly cut: Set<string> = new Set();
  readonly counts: Map<string, number> = new Map();
  readonly #safety = new SafetyChecker(this.members, (what) => this.count(what));
  readonly #more: Partial<RaftOptions>;
  readonly #random: (bound: number) => number;

  /** @param isBlank whether the voters start with blank disks, and learn from each other that the quorum is new. */
  constructor(
    voters: readonly NodeId[],
    random: (bound: number) => number,
    more: Partial<RaftOptions> = {},
    isBlank = false,
  ) {
    this.#random = random;
    this.#more = more;
    for (const id of voters) this.add(id, { voters, learners: [] }, isBlank);
  }

  /**
   * Adds a node with an empty disk.
   * @param configuration the node's first configuration; empty for a node that the leader is to add.
   * @param isBlank whether the node first asks its peers for their state.
   */
  add(id: NodeId, configuration: Configuration = { voters: [], learners: [] }, isBlank = false): Member {
    const member = new Member(optionsOf(id, this.#random, this.#more), {
      hardState: { term: 0, vote: undefined, commitIndex: 0 },
      snapshot: { index: 0, term: 0, configuration, parts: [] },
      entries: [],
      isBlank,
    });
    this.members.set(id, member);
    return member;
  }

  get alive(): readonly Member[] {
    return [...this.members.values()].filter(({ isAlive }) => isAlive);
  }

  get leaders(): readonly Member[] {
    return this.alive.filter(({ raft }) => raft.status.kind === "leader");
  }

  get committedCount(): number {
    return this.#safety.committedCount;
  }

  member(id: NodeId): Member {
    return this.members.get(id)!;
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /**
   * Takes the member's next `Ready` batch and begins to write it.
   * @returns whether a write began.
   */
  beginWrite(member: Member): boolean {
    if (!member.isAlive || member.writing !== undefined || !member.raft.hasReady) return false;
    member.writing = member.raft.ready();
    return true;
  }

  /** Completes the member's write, then sends the batch's messages and applies its committed entries. */
  endWrite(member: Member): void {
    const ready = member.written();
    for (const message of ready.messages) this.#send(member, message);
    member.apply(ready);
    member.raft.advance();
    this.tellOfLosses();
    for (const { context, index } of ready.reads) this.#safety.checkRead(member, context, index);
    this.check();
  }

  #send(member: Member, message: Message): void {
    this.#safety.checkMessage(member, message);
    if (this.cut.has(`${message.from}>${message.to}`)) this.lost.push(message);
    else this.network.push(message);
  }

  deliver(at: number, isLast = true): void {
    const message = this.network[at]!;
    if (isLast) this.network.splice(at, 1);
    const member = this.members.get(message.to);
    if (member?.isAlive !== true || this.cut.has(`${message.from}>${message.to}`)) {
      this.lost.push(message);
      return this.tellOfLosses();
    }
    const problem = member.raft.step(message);
    if (problem !== undefined)
      throw new Violation("soundness", `a ${message.kind} was taken for a wrong one: ${problem}`);
    this.check();
  }

  lose(at: number): void {
    this.lost.push(...this.network.splice(at, 1));
    this.tellOfLosses();
  }

  /** Tells the sender of each lost snapshot that it failed, as the snapshot's own stream would in production. */
  tellOfLosses(): void {
    for (const { kind, from, to } of this.lost.splice(0))
      if (kind === "snapshot") this.member(from).raft.snapshotFailed(to);
  }

  /**
   * Whether a dead member may lose its log without losing a committed entry: the others have their logs, and are
   * enough to elect a leader. False if the member's disk is blank, since no term or vote could survive on it.
   */
  canLoseLog(member: Member): boolean {
    if (member.disk.isBlank === true) return false;
    const members = [...this.members.values()];
    const isRedundant = members.every(
      ({ raft }) => ![1, 2].includes(raft.log.configuration.voters.length) || raft.isInquiring,
    );
    return isRedundant && members.every((other) => other === member || other.hasItsLog);
  }

  /**
   * Whether one voter may be removed from a quorum of `voters`. Two or fewer remaining voters cannot spare any, so
   * then every member must have its log.
   */
  canRemoveOneOf(voters: number): boolean {
    return voters > 3 || (voters > 1 && [...this.members.values()].every(({ hasItsLog }) => hasItsLog));
  }

  /** Restarts a member without its log. Its messages in flight are dropped, and the others are told of the restart. */
  restartWithoutLog(member: Member): void {
    this.count("lost log");
    this.network = this.network.filter(({ from }) => from !== member.id);
    member.loseLog();
    member.restart();
    for (const { raft } of this.alive) raft.restarted(member.id);
  }

  /**
   * Restarts a member with a blank disk. Its messages in flight are dropped, and the others are told of the
   * restart.
   * @param voters the configured voters; the initial ones by default.
   */
  restartWithoutDisk(member: Member, voters?: readonly NodeId[]): void {
    this.count("lost disk");
    this.network = this.network.filter(({ from }) => from !== member.id);
    this.#safety.diskLost(member);
    member.loseDisk(voters);
    member.restart();
    for (const { raft } of this.alive) raft.restarted(member.id);
  }

  read(member: Member): void {
    member.raft.read(this.#safety.beginRead(member));
  }

  /** Delivers everything, without delay or loss, until all nodes are idle. */
  settle(): void {
    for (let steps = 0; steps < 100_000; steps++) {
      const busy = this.alive.find((member) => member.writing !== undefined || member.raft.hasReady);
      if (busy !== undefined) {
        if (busy.writing === undefined) this.beginWrite(busy);
        this.endWrite(busy);
      } else if (this.network.length > 0) this.deliver(0);
      else return;
    }
    throw new Violation("liveness", "the quorum does not come to rest");
  }

  /** Ticks all nodes, settling after each tick. */
  tick(ticks = 1): void {
    for (let tick = 0; tick < ticks; tick++) {
      for (const { raft } of this.alive) raft.tick();
      this.settle();
    }
  }

  /** Runs until there is exactly one leader, and returns it. Node `id`, if given, campaigns first. */
  elect(id?: NodeId): Member {
    if (id !== undefined) this.member(id).raft.campaign();
    this.settle();
    for (let ticks = 0; ticks < 1_000; ticks++) {
      const [leader, ...others] = this.leaders;
      if (leader !== undefined && others.length === 0) return leader;
      this.tick();
    }
    throw new Violation("liveness", "no leader is elected");
  }

  /** Runs an election only until node `id` has won, so that no entry of its term is committed yet. */
  electBarely(id: NodeId): Member {
    const member = this.member(id);
    member.raft.campaign();
    while (!member.raft.isLeader) {
      for (const one of this.alive) if (this.beginWrite(one)) this.endWrite(one);
      if (!member.raft.isLeader) this.deliver(0);
    }
    return member;
  }

  isolate(id: NodeId): void {
    for (const other of this.members.keys()) {
      if (other === id) continue;
      this.cut.add(`${id}>${other}`);
      this.cut.add(`${other}>${id}`);
    }
  }

  heal(): void {
    this.cut.clear();
  }

  /** Sends urgent messages, and checks every live node. */
  check(): void {
    for (const member of this.alive) {
      for (const message of member.raft.takeUrgent()) {
        this.count("urgent");
        this.#send(member, message);
      }
      this.#safety.checkMember(member);
    }
  }

  checkLogs(): void {
    this.#safety.checkLogs();
  }
}
