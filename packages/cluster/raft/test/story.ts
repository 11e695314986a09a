// Runs a text scenario against a Raft cluster and returns the transcript. `commands` defines the
// language.

import type { Entry, Message } from "@varve/raft";
import { type Member, payload, textOf } from "./member.ts";
import { Quorum } from "./quorum.ts";
import { generator } from "./random-history.ts";

/** The random seed of every story, so that election timeouts are the same in each run. */
const seed = 1;

const commands: Readonly<Record<string, (story: Story, words: readonly string[]) => string | undefined>> = {
  /** `quorum 1 2 3`: starts a quorum of these voters, with empty disks. */
  quorum: (story, words) => story.begin(words.map(Number)),
  /** `add 4`: adds a node with an empty disk and no configuration. */
  add: ({ quorum }, [id]) => void quorum.add(Number(id)),
  /** `campaign 1`: node 1 starts an election without waiting for a timeout. */
  campaign: (story, [id]) => story.member(id).raft.campaign() as undefined,
  /** `led 1`: node 1 campaigns and is elected. The election is left out of the transcript. */
  led: (story, [id]) => story.elect(story.member(id)),
  /** `tick 5` ticks all live nodes five times, `tick 5 1 3` only nodes 1 and 3. Nothing else happens meanwhile. */
  tick: (story, [ticks, ...ids]) => story.tick(Number(ticks), ids),
  /** `settle`: persists, sends and applies until all nodes are idle. */
  settle: (story) => story.settle(),
  /** `propose 1 a b`: node 1 proposes one entry for each text. */
  propose: (story, [id, ...texts]) => story.propose(story.member(id), texts),
  read: (story, [id]) => story.quorum.read(story.member(id)) as undefined,
  /** `cut 1`: drops all messages to and from node 1. */
  cut: ({ quorum }, [id]) => quorum.isolate(Number(id)) as undefined,
  heal: ({ quorum }) => quorum.heal() as undefined,
  crash: (story, [id]) => story.member(id).crash(false) as undefined,
  restart: (story, [id]) => story.member(id).restart() as undefined,
  /** `snapshot 1`: node 1 takes a snapshot of all that it has applied, and drops older entries. */
  snapshot: (story, [id]) => story.member(id).saveSnapshot() as undefined,
  /** `change 1 promote 4`: node 1 proposes a membership change, here to promote node 4. */
  change: (story, [id, kind, node]) =>
    story.member(id).raft.proposeChange({ kind: kind as "add-learner" | "promote" | "remove", node: Number(node) }),
  /** `transfer 1 3`: node 1 transfers its leadership to node 3. */
  transfer: (story, [id, target]) => story.member(id).raft.transfer(Number(target)),
  /** `state`: prints one line for each node. */
  state: (story) => story.state(),
};

export class Story {
  quorum: Quorum = new Quorum([], generator(seed));
  #lines: string[] = [];

  /**
   * Runs one command.
   * @returns its lines of the transcript, or "ok" if there are none.
   */
  run(line: string): string {
    const [name, ...words] = line.split(" ");
    const command = commands[name!];
    if (command === undefined)
      throw new Error(`no such command: ${line}; there are ${Object.keys(commands).join(", ")}`);
    this.#lines = [];
    const said = command(this, words);
    return [...this.#lines, ...(said === undefined ? [] : [said])].join("\n") || "ok";
  }

  begin(voters: readonly number[]): undefined {
    this.quorum = new Quorum(voters, generator(seed));
  }

  elect(member: Member): undefined {
    member.raft.campaign();
    this.settle();
    this.#lines = [];
  }

  member(id: string | undefined): Member {
    return this.quorum.member(Number(id));
  }

  tick(ticks: number, ids: readonly string[]): undefined {
    const members = ids.length === 0 ? this.quorum.alive : ids.map((id) => this.member(id));
    for (let tick = 0; tick < ticks; tick++) for (const { raft } of members) raft.tick();
  }

  propose({ raft }: Member, texts: readonly string[]): string | undefined {
    const proposed = raft.propose(texts.map(payload), raft.term);
    return proposed.kind === "refused" ? `refused: ${proposed.why}` : undefined;
  }

  settle(): undefined {
    const { quorum } = this;
    for (;;) {
      const busy = quorum.alive.find((member) => member.writing !== undefined || member.raft.hasReady);
      if (busy !== undefined) this.#work(busy);
      else if (quorum.network.length > 0) this.#deliver();
      else return;
    }
  }

  state(): string {
    const lines = [...this.quorum.members.values()].map(({ id, isAlive, raft }) => {
      const { status, log } = raft;
      const role = status.kind === "follower" ? `follows ${status.leader ?? "nobody"}` : status.kind;
      const { voters, learners } = log.configuration;
      const members = `voters ${voters.join(" ")}${learners.length > 0 ? ` learners ${learners.join(" ")}` : ""}`;
      return isAlive
        ? `${id}: term ${raft.term}, ${role}, log ${log.firstIndex}-${log.lastIndex}, commit ${log.commitIndex}, ${members}`
        : `${id}: dead`;
    });
    return lines.join("\n");
  }

  #work(member: Member): void {
    const { quorum } = this;
    const before = { snapshot: member.disk.snapshot.index, status: JSON.stringify(member.raft.status) };
    if (member.writing === undefined) quorum.beginWrite(member);
    const { committed, reads } = member.writing!;
    quorum.endWrite(member);
    if (member.disk.snapshot.index !== before.snapshot)
      this.#lines.push(`${member.id} is at snapshot ${member.disk.snapshot.index}`);
    if (committed.length > 0) this.#lines.push(`${member.id} applies ${committed.map(entryText).join(", ")}`);
    for (const { index } of reads) this.#lines.push(`${member.id} may read at ${index}`);
    const { status } = member.raft;
    if (status.kind === "leader" && JSON.stringify(status) !== before.status)
      this.#lines.push(`${member.id} leads term ${status.term}`);
  }

  #deliver(): void {
    const { quorum } = this;
    const [message] = quorum.network;
    const reaches = quorum.member(message!.to).isAlive && !quorum.cut.has(`${message!.from}>${message!.to}`);
    this.#lines.push(`${message!.from} > ${message!.to} ${messageText(message!)}${reaches ? "" : " (lost)"}`);
    quorum.deliver(0);
  }
}

function entryText(entry: Entry): string {
  const { index, term, content } = entry;
  const what = content.kind === "payload" ? ` ${textOf(entry)}` : content.kind === "configuration" ? " members" : "";
  return `${index}.${term}${what}`;
}

function messageText(message: Message): string {
  const { kind, term } = message;
  switch (message.kind) {
    case "pre-vote-request":
    case "vote-request":
      return `${kind} term ${term}, log up to ${message.lastIndex}.${message.lastTerm}`;
    case "pre-vote-response":
    case "vote-response":
      return `${kind} term ${term}: ${message.granted ? "yes" : "no"}`;
    case "append":
      return `append term ${term} behind ${message.prevIndex}.${message.prevTerm}: ${message.entries.map(entryText).join(", ") || "nothing"}; commit ${message.commitIndex}`;
    case "append-accepted":
      return `has ${message.matchIndex}`;
    case "append-rejected":
      return `has not ${message.prevIndex}; try ${message.hintIndex}.${message.hintTerm}`;
    case "heartbeat":
      return `heartbeat term ${term}, round ${message.round}; commit ${message.commitIndex}`;
    case "heartbeat-response":
      return `heard round ${message.round}`;
    case "snapshot":
      return `snapshot term ${term} at ${message.snapshot.index}.${message.snapshot.term}`;
    case "read-request":
      return "asks for a read";
    case "read-response":
      return `read at ${message.index}`;
    case "timeout-now":
      return "campaign now";
    case "term-is-over":
      return `your term is over, this is ${term}`;
    case "state-request":
      return "asks what it has promised";
    case "state-response":
      return `${message.isLeader ? "leads" : "is in"} term ${term}, log up to ${message.lastIndex}.${message.lastTerm}`;
  }
}
