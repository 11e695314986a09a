// Checks Raft's safety properties on the members of an in-memory quorum.

import type { NodeId } from "@varve/model";
import type { Configuration, Message } from "@varve/raft";
import { isAtLeastAsUpToDate } from "../src/entry.ts";
import { majority } from "../src/quorum.ts";
import { type Member, textOf, Violation } from "./member.ts";

export class SafetyChecker {
  /** The term and text of each entry that any node has committed. */
  readonly #committed: {
    readonly term: number;
    readonly text: string;
    readonly configuration: Configuration | undefined;
  }[] = [];
  readonly #leaders = new Map<number, NodeId>();
  readonly #votes = new Map<string, NodeId>();
  readonly #reads = new Map<string, number>();
  readonly #members: ReadonlyMap<NodeId, Member>;
  readonly #count: (what: string) => void;
  #contexts = 0;

  constructor(members: ReadonlyMap<NodeId, Member>, count: (what: string) => void) {
    this.#members = members;
    this.#count = count;
  }

  get committedCount(): number {
    return this.#committed.length;
  }

  /**
   * Notes how many entries are committed when a read starts, for `checkRead`.
   * @returns the read's context number.
   */
  beginRead(member: Member): number {
    this.#contexts += 1;
    this.#reads.set(`${member.id}/${this.#contexts}`, this.#committed.length);
    return this.#contexts;
  }

  diskLost(member: Member): void {
    const heardTerm = Math.max(
      ...[...this.#members.values()].filter((other) => other !== member).map(({ disk }) => disk.hardState.term),
    );
    // A self-vote in a term that no peer has seen is not binding.
    for (const key of [...this.#votes.keys()]) {
      const [id, term] = key.split("/").map(Number);
      if (id === member.id && term! > heardTerm) this.#votes.delete(key);
    }
  }

  /** Checks I1 and I6 to I11 after every event. The log itself asserts I5: no truncation of committed entries. */
  checkMember(member: Member): void {
    const { raft } = member;
    const { log } = raft;
    if (raft.isLeader) this.#checkLeader(member);
    if (
      raft.isLeader &&
      member.ledTerm === raft.term &&
      log.commitIndex > member.commitSeen &&
      log.termAt(log.commitIndex) !== raft.term
    ) {
      throw new Violation(
        "I6",
        `node ${member.id} leads term ${raft.term} and commits entry ${log.commitIndex} of an earlier one by counting`,
      );
    }
    member.ledTerm = raft.isLeader ? raft.term : undefined;
    if (log.commitIndex < member.commitSeen)
      throw new Violation("I6", `node ${member.id}: commit fell to ${log.commitIndex}`);
    member.commitSeen = log.commitIndex;
    if (log.deliveredIndex > log.commitIndex)
      throw new Violation("I9", `node ${member.id} applied what is not committed`);
    if (log.snapshot.index > log.commitIndex || log.firstIndex > log.snapshot.index + 1) {
      throw new Violation("I11", `node ${member.id}: snapshot ${log.snapshot.index}, log from ${log.firstIndex}`);
    }
    this.#noteCommitted(member);
    this.#checkApplied(member);
  }

  /**
   * Checks I4 (log matching) for every pair of members, and each member's configurations. This is costly, so it
   * does not run after every event.
   */
  checkLogs(): void {
    const members = [...this.#members.values()];
    for (const member of members) this.#checkConfigurations(member);
    for (const one of members) {
      for (const other of members) {
        let same = false;
        for (let index = Math.min(one.raft.log.lastIndex, other.raft.log.lastIndex); index > 0; index--) {
          const [mine, its] = [one.raft.log.termAt(index), other.raft.log.termAt(index)];
          if (mine === undefined || its === undefined) break;
          if (same && mine !== its)
            throw new Violation("I4", `nodes ${one.id} and ${other.id} differ at ${index} and agree behind it`);
          same ||= mine === its;
        }
      }
    }
  }

  /** I10, I11: the log's latest configuration applies, and a snapshot carries the one committed at its index. */
  #checkConfigurations({ id, raft: { log } }: Member): void {
    const { snapshot, firstIndex, lastIndex, configuration } = log;
    const changes = log
      .slice(firstIndex, lastIndex, Number.POSITIVE_INFINITY)
      .filter(({ content }) => content.kind === "configuration");
    const last = changes.at(-1)?.content;
    const expected = last?.kind === "configuration" ? last.configuration : snapshot.configuration;
    if (JSON.stringify(expected) !== JSON.stringify(configuration))
      throw new Violation("I10", `node ${id} keeps a truncated configuration`);
    if (snapshot.index > 0 && snapshot.configuration.voters.length === 0)
      throw new Violation("I11", `node ${id}: a snapshot without voters`);
    const committed = this.#committed
      .slice(0, snapshot.index)
      .findLast((entry) => entry.configuration !== undefined)?.configuration;
    if (committed === undefined || JSON.stringify(committed) === JSON.stringify(snapshot.configuration)) return;
    throw new Violation(
      "I11",
      `node ${id}: the snapshot at ${snapshot.index} bears a configuration that is not committed there`,
    );
  }

  #checkLeader({ id, raft, disk }: Member): void {
    // A sole voter leads at once. If it dies before persisting its vote, it has sent nothing, so
    // another may lead that term.
    if (disk.hardState.term !== raft.term) return;
    const known = this.#leaders.get(raft.term);
    if (known === undefined) {
      this.#count("elected");
      this.#leaders.set(raft.term, id);
      for (const [at, { term }] of this.#committed.entries()) {
        const here = raft.log.termAt(at + 1);
        const isHere = here === term || at + 1 <= raft.log.snapshot.index;
        if (!isHere)
          throw new Violation("I7", `node ${id} leads term ${raft.term} without entry ${at + 1} of term ${term}`);
      }
    } else if (known !== id) throw new Violation("I1", `nodes ${known} and ${id} lead term ${raft.term}`);
    const changes = raft.log
      .slice(Math.max(raft.log.commitIndex + 1, raft.log.firstIndex), raft.log.lastIndex, Number.POSITIVE_INFINITY)
      .filter(({ content }) => content.kind === "configuration").length;
    if (changes > 1) throw new Violation("I10", `node ${id} has ${changes} changes that are not committed`);
  }

  #noteCommitted(member: Member): void {
    const { log } = member.raft;
    for (let index = this.#committed.length + 1; index <= log.commitIndex; index++) {
      const [entry] = log.slice(index, index, 0);
      this.#checkDurable(member, index, entry!.term);
      const { content } = entry!;
      const configuration = content.kind === "configuration" ? content.configuration : undefined;
      this.#committed.push({ term: entry!.term, text: textOf(entry!), configuration });
      this.#count(content.kind);
    }
    const last = Math.min(log.commitIndex, this.#committed.length);
    for (let index = Math.max(log.firstIndex, last - 5); index <= last; index++) {
      const { term } = this.#committed[index - 1]!;
      if (log.termAt(index) === term) continue;
      throw new Violation(
        "I9",
        `node ${member.id} has term ${log.termAt(index)} committed at ${index}, others term ${term}`,
      );
    }
  }

  /** The first node to commit an entry is the leader, so its configuration applies. */
  #checkDurable({ id, raft }: Member, index: number, term: number): void {
    const { voters } = raft.log.configuration;
    const having = voters.filter((voter) => {
      const disk = this.#members.get(voter)?.disk;
      if (disk === undefined) return false;
      // A node that lost the entry still votes only for candidates that have it.
      const { lostEnd } = disk.hardState;
      if (lostEnd !== undefined && isAtLeastAsUpToDate(lostEnd, { index, term })) return true;
      return disk.snapshot.index >= index || disk.entries.some((entry) => entry.index === index && entry.term === term);
    });
    if (having.length >= majority(voters.length)) return;
    throw new Violation(
      "I8",
      `node ${id} commits entry ${index}, which is on the disks of ${having.join(", ") || "nobody"} of ${voters.join(", ")}`,
    );
  }

  #checkApplied({ id, applied }: Member): void {
    const last = applied.length;
    if (last > this.#committed.length)
      throw new Violation("I9", `node ${id} has applied ${last} entries, committed are ${this.#committed.length}`);
    for (let at = Math.max(0, last - 3); at < last; at++) {
      if (applied[at] !== this.#committed[at]!.text)
        throw new Violation("I9", `node ${id} has applied ${applied[at]} at ${at + 1}`);
    }
  }

  /** Checks I2 and I3: the term and the vote that a message states are on the sender's disk before it is sent. */
  checkMessage({ id, disk }: Member, message: Message): void {
    const { kind, term, to } = message;
    const isAhead = kind === "pre-vote-request" || (kind === "pre-vote-response" && message.granted);
    if (!isAhead && term !== disk.hardState.term) {
      // An older term's message may still leave, but no promise of that term.
      if (kind === "append-accepted")
        throw new Violation("I8", `node ${id} says in term ${disk.hardState.term} what it had in term ${term}`);
      if (kind === "vote-response" && message.granted) this.#noteVote(id, term, to, to);
      if (term > disk.hardState.term)
        throw new Violation("I3", `node ${id} says ${kind} in term ${term}, on its disk is ${disk.hardState.term}`);
      return;
    }
    if (kind === "vote-response" && message.granted) this.#noteVote(id, term, to, disk.hardState.vote);
    if (kind === "vote-request") this.#noteVote(id, term, id, disk.hardState.vote);
    if (kind === "append-accepted") this.#checkAccepted(id, message.matchIndex);
  }

  /** Entries reported as durable are on disk, without gaps, and match the log. */
  #checkAccepted(id: NodeId, matchIndex: number): void {
    const { disk, raft } = this.#members.get(id)!;
    for (const [at, { index }] of disk.entries.entries()) {
      if (index !== disk.snapshot.index + 1 + at)
        throw new Violation(
          "I11",
          `node ${id}: on its disk entry ${index} is in the place of ${disk.snapshot.index + 1 + at}`,
        );
    }
    if (matchIndex <= disk.snapshot.index) return;
    const entry = disk.entries[matchIndex - disk.snapshot.index - 1];
    if (entry === undefined)
      throw new Violation("I8", `node ${id} says that it has ${matchIndex}, its disk ends before`);
    const term = raft.log.termAt(matchIndex);
    if (term !== undefined && entry.term !== term && raft.term === disk.hardState.term) {
      throw new Violation(
        "I8",
        `node ${id} says that it has ${matchIndex} of term ${term}, its disk has term ${entry.term}`,
      );
    }
  }

  #noteVote(id: NodeId, term: number, candidate: NodeId, onDisk: NodeId | undefined): void {
    const key = `${id}/${term}`;
    const before = this.#votes.get(key);
    if (before !== undefined && before !== candidate)
      throw new Violation("I2", `node ${id} votes for ${before} and ${candidate} in term ${term}`);
    if (onDisk !== candidate) throw new Violation("I2", `node ${id} votes for ${candidate}, on its disk is ${onDisk}`);
    this.#votes.set(key, candidate);
  }

  checkRead(member: Member, context: number, index: number): void {
    const atLeast = this.#reads.get(`${member.id}/${context}`)!;
    this.#count("read");
    if (index < atLeast)
      throw new Violation(
        "I12",
        `node ${member.id}: a read at ${index}, ${atLeast} were committed before it was asked`,
      );
  }
}
