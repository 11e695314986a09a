// One queue group on one node. The node reads for all its members, and takes the records that the agreed
// membership (view) assigns to it. A record that none of them can take is offered to the other nodes.

import {
  type BusCaller,
  type BusCursor,
  type BusMessage,
  type BusReader,
  type BusSubscriber,
  type BusSubscription,
  consumedBytes,
  type Gateway,
  type InterestTable,
  matchesFilter,
  type RecordPosition,
  type SubjectFilter,
} from "@varve/gateway";
import type { NodeId, Subject } from "@varve/model";
import type { Timer } from "@varve/runtime";
import { groupBacklogBytesMax, groupBacklogMax, offerMessagesMax } from "../limits.ts";
import { isExpressible, memberKey, separator } from "../subjects.ts";
import type { Arbiter } from "./arbiter.ts";
import type { Dealer, Recipient } from "./dealer.ts";
import { NodeChooser, type View, viewOf } from "./view.ts";

/** A member of a NATS queue group: a subscription with a queue name. */
export interface Member {
  readonly queue: string | undefined;
  readonly subject: Subject;
  readonly filter: SubjectFilter;
  /** Whether the member's connection is slow or over its quota. */
  readonly isBehind: boolean;
  /**
   * Whether the member can take this message. False once it has ended, for a subject that it may not read, and for
   * its own message without `echo`.
   */
  accepts(message: BusMessage): boolean;
  take(message: BusMessage): void;
}

export interface GroupHost {
  readonly gateway: Gateway;
  readonly interest: InterestTable;
  readonly arbiter: Arbiter;
  readonly dealer: Dealer;
  /** The caller as which queue groups read. It may read everything, and each member checks its own permissions. */
  readonly caller: BusCaller;
  /**
   * Offers records to a queue group's members on another node.
   * @returns which of them a member took; undefined if that is unknown.
   */
  offer(nodeId: NodeId, queue: string, positions: readonly RecordPosition[]): Promise<readonly boolean[] | undefined>;
  dropped(reason: "subject" | "no-member" | "no-view" | "peer-failure", count: number): void;
}

/**
 * The members of a queue group that have the same subject. Those with different subjects still share the messages
 * that match both.
 */
interface Branch {
  readonly filter: SubjectFilter;
  readonly active: Member[];
  /**
   * The members that are leaving. They get only what no active member on any node takes, since their client may
   * have stopped listening.
   */
  readonly leaving: Set<Member>;
  /** The number of the queue group's members with this subject that have begun to join and not finished leaving. */
  users: number;
  /** A counter of the deliveries to these members, by which the next member is chosen round-robin. */
  turn: number;
  handle: BusSubscription;
  /**
   * Resolves once the nodes have fixed the group's membership for all records before this subject's start offsets,
   * so that its members cannot be chosen for those.
   */
  started: Promise<unknown> | undefined;
}

/**
 * How often a queue group whose members are all behind checks them again, since the end of a quota's delay has no
 * event.
 */
const behindPollMs = 50;
const noMembers = new NodeChooser("");

export class QueueGroup implements BusSubscriber<Branch>, Recipient<Branch> {
  readonly queue: string;
  readonly #host: GroupHost;
  readonly #reader: BusReader<Branch>;
  readonly #branches = new Map<Subject, Branch>();
  #chooser = noMembers;
  #offerTurn = 0;
  #poll: Timer | undefined;
  /** The messages that no member on this node could take, and that wait to be offered to other nodes' members. */
  readonly #untaken: { readonly message: BusMessage; readonly branches: readonly Branch[] }[] = [];
  #untakenBytes = 0;
  #offered: Promise<void> | undefined;
  /**
   * The start positions of the group's subjects that are new in this event loop turn. They share one call to the
   * nodes that decide its membership (arbiters).
   */
  #starting: { readonly starts: Set<BusCursor>; readonly fixed: Promise<unknown> } | undefined;
  #isResuming = false;

  constructor(host: GroupHost, queue: string) {
    this.queue = queue;
    this.#host = host;
    this.#reader = host.gateway.bus.open(host.caller, this);
  }

  get isEmpty(): boolean {
    return this.#branches.size === 0;
  }

  /** Adds a member, which gets a share of the messages once the other nodes have heard of it. Never rejects. */
  async join(member: Member, start: BusCursor): Promise<void> {
    const { subject, filter } = member;
    let branch = this.#branches.get(subject);
    if (branch === undefined) {
      branch = { filter, active: [], leaving: new Set(), users: 0, turn: 0, handle: [], started: undefined };
      this.#branches.set(subject, branch);
      branch.handle = this.#reader.add(filter, branch, start);
      branch.started = this.#fixViewsBefore(start);
    }
    branch.users += 1;
    await branch.started;
    branch.active.push(member);
    this.#host.interest.add(subject);
    this.#host.interest.add(memberKey(this.queue, subject));
    this.#resumeSoon();
  }

  /**
   * Begins a member's departure from the queue group. From now on it gets only the messages that no active member
   * takes.
   */
  beginLeave(member: Member): void {
    const branch = this.#branches.get(member.subject)!;
    branch.active.splice(branch.active.indexOf(member), 1);
    branch.leaving.add(member);
    this.#resumeSoon();
  }

  /**
   * Removes a departing member from the membership by which all nodes choose who gets a message. Call it after
   * `beginLeave`.
   */
  withdraw({ subject }: Member): void {
    this.#host.interest.remove(subject);
    this.#host.interest.remove(memberKey(this.queue, subject));
  }

  /**
   * Completes a member's departure from the queue group. Call it after `withdraw`, once every record that was
   * assigned to this node because of the member is delivered.
   */
  finishLeave(member: Member): void {
    const branch = this.#branches.get(member.subject)!;
    branch.leaving.delete(member);
    branch.users -= 1;
    if (branch.users > 0) return;
    this.#reader.remove(branch.handle);
    this.#branches.delete(member.subject);
  }

  cursor(): BusCursor {
    return this.#reader.cursor();
  }

  /** Resolves once the messages so far have been offered to other nodes. Undefined if they have. */
  get offered(): Promise<void> | undefined {
    return this.#offered;
  }

  close(): void {
    this.#poll?.cancel();
    this.#reader.close();
  }

  deliver(message: BusMessage, branches: readonly Branch[]): boolean {
    if (isExpressible(message.subject)) return this.#host.dealer.add(this, message, branches);
    this.#host.dropped("subject", 1);
    return true;
  }

  deal(message: BusMessage, branches: readonly Branch[], view: View | undefined): void {
    // A guess could give the message to a second member.
    if (view === undefined) return this.#host.dropped("no-view", 1);
    if (this.#chooser.view !== view) this.#chooser = new NodeChooser(view);
    if (this.#chooser.choose(message) !== this.#host.gateway.nodeId || this.#give(message, branches)) return;
    this.#untaken.push({ message, branches });
    this.#untakenBytes += consumedBytes(message.record);
    if (this.#isFull) this.#reader.pause();
    if ((this.#untaken.length - 1) % offerMessagesMax > 0) return;
    const offered: Promise<void> = Promise.resolve(this.#offered).then(async () => {
      await this.#offerNext();
      if (this.#offered === offered) this.#offered = undefined;
    });
    this.#offered = offered;
  }

  /**
   * Delivers a message that another node could not deliver to one of this node's members. Returns whether a member
   * took it.
   */
  takeOffered(message: BusMessage): boolean {
    const matching = [...this.#branches.values()].filter(({ filter }) =>
      matchesFilter(filter, message.subject, separator),
    );
    return matching.length > 0 && this.#give(message, matching);
  }

  /**
   * Resumes reading the queue group's messages, unless too many are waiting or every member is slow or over its
   * quota.
   */
  resume(): void {
    if (this.#isFull) return;
    if (!this.#areAllBehind()) return this.#reader.resume();
    this.#pauseForMembers();
  }

  /** Schedules one check of all members, however many join or leave in this turn. */
  #resumeSoon(): void {
    if (this.#isResuming) return;
    this.#isResuming = true;
    void Promise.resolve().then(() => {
      this.#isResuming = false;
      this.resume();
    });
  }

  get #isFull(): boolean {
    return this.#untaken.length >= groupBacklogMax || this.#untakenBytes >= groupBacklogBytesMax;
  }

  #areAllBehind(): boolean {
    const branches = [...this.#branches.values()];
    const active = branches.flatMap((branch) => branch.active);
    const members = active.length > 0 ? active : branches.flatMap(({ leaving }) => [...leaving]);
    return members.length > 0 && members.every(({ isBehind }) => isBehind);
  }

  #pauseForMembers(): void {
    this.#reader.pause();
    this.#poll ??= this.#host.gateway.ports.clock.setTimer(behindPollMs, () => {
      this.#poll = undefined;
      this.resume();
    });
  }

  /**
   * Delivers a message to the next member in round-robin order. A member that is slow or over its quota gets it
   * only if no other can.
   */
  #give(message: BusMessage, branches: readonly Branch[]): boolean {
    const members = branches.length === 1 ? branches[0]!.active : branches.flatMap(({ active }) => active);
    const first = branches[0]!;
    let behind: Member | undefined;
    for (let tried = 0; tried < members.length; tried += 1) {
      const member = members[first.turn++ % members.length]!;
      if (!member.accepts(message)) continue;
      if (!member.isBehind) {
        member.take(message);
        return true;
      }
      behind ??= member;
    }
    if (behind === undefined) return false;
    first.turn += 1;
    behind.take(message);
    this.#pauseForMembers();
    return true;
  }

  async #offerNext(): Promise<void> {
    const { gateway, interest } = this.#host;
    let left = this.#untaken.splice(0, offerMessagesMax);
    for (const { message } of left) this.#untakenBytes -= consumedBytes(message.record);
    const others = [...new NodeChooser(viewOf(gateway, interest, this.queue)).nodeIds].filter(
      (id) => id !== gateway.nodeId,
    );
    const first = this.#offerTurn++;
    for (let tried = 0; tried < others.length && left.length > 0; tried += 1) {
      const positions = left.map(({ message }) => message.position);
      const taken = await this.#host.offer(others[(first + tried) % others.length]!, this.queue, positions);
      // Trying another node could deliver them twice.
      if (taken === undefined) this.#host.dropped("peer-failure", left.length);
      left = left.filter((_, at) => taken?.[at] === false);
    }
    for (const { message, branches } of left) {
      if (this.#give(message, branches)) continue;
      const member = branches.flatMap(({ leaving }) => [...leaving]).find((leaving) => leaving.accepts(message));
      if (member === undefined) this.#host.dropped("no-member", 1);
      else member.take(message);
    }
    this.resume();
  }

  #fixViewsBefore(start: BusCursor): Promise<unknown> {
    this.#starting ??= { starts: new Set(), fixed: Promise.resolve().then(() => this.#proposeStarts()) };
    this.#starting.starts.add(start);
    return this.#starting.fixed;
  }

  #proposeStarts(): Promise<unknown> {
    const cursor = [...this.#starting!.starts, this.#reader.cursor()].flat();
    this.#starting = undefined;
    const view = viewOf(this.#host.gateway, this.#host.interest, this.queue);
    return this.#host.arbiter.ask(
      cursor.flatMap(({ topicId, offsets }) =>
        offsets.map((to, partition) => ({ queue: this.queue, topicId, partition, from: to, to, view })),
      ),
    );
  }
}
