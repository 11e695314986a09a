// One partition on this broker: its log, the role that the metadata gives it, and who waits for records.
// Handlers ask it to append and to read; it never parses a batch and never talks to the network.

import type { PartitionLog, ReadResult } from "@varve/log";
import type { Failure, Offset, PartitionId, TopicConfig } from "@varve/model";
import { invariant, partitionKey } from "@varve/model";
import type { ProduceBounds } from "@varve/record";
import { type FollowerState, Followership } from "./followership.ts";
import { type LeaderState, Leadership } from "./leadership.ts";
import { Replica } from "./replica.ts";

type Role =
  | { readonly kind: "idle" }
  /** It leads as soon as the last cut of its log is made. */
  | { readonly kind: "designated"; readonly state: LeaderState }
  | { readonly kind: "leader"; readonly leadership: Leadership }
  | { readonly kind: "follower"; readonly followership: Followership };

const idle: Role = { kind: "idle" };

/** The lead of the partition here, or why not. */
export type Led = { readonly kind: "leader"; readonly leadership: Leadership } | { readonly kind: "failed"; readonly failure: Failure };

function boundsOf(config: TopicConfig): ProduceBounds {
  return {
    batchBytesMax: config["max.message.bytes"],
    segmentBytesMax: config["segment.bytes"],
    timestampType: config["message.timestamp.type"],
    timestampBeforeMaxMs: config["message.timestamp.before.max.ms"],
    timestampAfterMaxMs: config["message.timestamp.after.max.ms"],
  };
}

/** What became of an append: it ran, it waits its turn, or it was refused because too many wait. */
export type AppendTurn = { readonly kind: "ran" } | { readonly kind: "refused" } | { readonly kind: "waits"; readonly cancel: () => void };

const ran: AppendTurn = { kind: "ran" };
const refused: AppendTurn = { kind: "refused" };

interface QueuedAppend {
  readonly batchBytes: number;
  /** Undefined when it was cancelled: nothing holds its batch any more. */
  append: (() => void) | undefined;
}

/** Appends that wait for room in the log, at most; past it they are refused. */
export const waitingAppendsMax = 10_000;

export class Partition {
  readonly id: PartitionId;
  readonly topicName: string;
  readonly log: PartitionLog;
  #config: TopicConfig;
  #batchBounds: ProduceBounds;
  readonly #replica: Replica;
  #role: Role = idle;
  /** The newest that was heard of. */
  #leaderEpoch = -1;
  #closed: Failure | undefined;
  readonly #readers = new Set<() => void>();
  readonly #queue: QueuedAppend[] = [];
  #queueMoves = false;

  /** @param highWatermark from a checkpoint. It enables retention, so `log` must have the topic's config. */
  constructor(topicName: string, log: PartitionLog, config: TopicConfig, highWatermark: Offset = log.logStart) {
    this.id = log.id;
    this.topicName = topicName;
    this.log = log;
    this.#replica = new Replica(log);
    this.#replica.committed(highWatermark);
    this.#config = config;
    this.#batchBounds = boundsOf(config);
  }

  get config(): TopicConfig {
    return this.#config;
  }

  /** What the topic allows a producer to send. */
  get batchBounds(): ProduceBounds {
    return this.#batchBounds;
  }

  /** What it does here now: idle while nobody is known to lead, or while it waits for its own log. */
  get role(): "leader" | "follower" | "idle" {
    return this.#role.kind === "designated" ? "idle" : this.#role.kind;
  }

  /** Whether it cannot begin to lead, or take an append as a leader, before the disk has done something. Short moments are as usual. */
  get isHeldUp(): boolean {
    return this.#replica.settled !== undefined || this.log.isHeldUp;
  }

  /** The newest leader epoch that was heard of; undefined before the first. */
  get leaderEpoch(): number | undefined {
    return this.#leaderEpoch < 0 ? undefined : this.#leaderEpoch;
  }

  /** Records below it are committed, as far as is known here: a follower, and a leader that is new, may know too little. */
  get highWatermark(): Offset {
    return this.#role.kind === "leader" ? this.#role.leadership.highWatermark : this.#replica.highWatermark;
  }

  /**
   * Leads in the epoch of `state`; where it does already, it takes the sets when their partition epoch is newer.
   * @throws {InvariantError} on an older leader epoch.
   */
  lead(state: LeaderState): void {
    if (this.#closed !== undefined) return;
    const isSameEpoch = state.leaderEpoch === this.#leaderEpoch;
    if (isSameEpoch && this.#role.kind === "leader") return this.#role.leadership.update(state);
    const role: Role = { kind: "designated", state };
    this.#take(role, state.leaderEpoch);
    this.#beginToLead(role);
  }

  /** Follows in the epoch of `state`; the same followership as before when it does already. @throws {InvariantError} on an older leader epoch. */
  follow(state: FollowerState): Followership | undefined {
    if (this.#closed !== undefined) return undefined;
    const before = this.#role;
    const isSame = before.kind === "follower" && before.followership.leader === state.leader && state.leaderEpoch === this.#leaderEpoch;
    if (isSame) return before.followership;
    this.#take(idle, state.leaderEpoch);
    this.#replica.epochBegins();
    // Only now: one after the other they listen to the log.
    const followership = new Followership(this.#replica, state, this.#config);
    this.#role = { kind: "follower", followership };
    return followership;
  }

  /** Nobody is known to lead. */
  standBy(): void {
    if (this.#closed === undefined && this.#role.kind !== "idle") this.#take(idle, this.#leaderEpoch);
  }

  /** @param leaderEpoch the epoch that the caller believes in; undefined skips the check. */
  led(leaderEpoch: number | undefined): Led {
    if (this.#closed !== undefined) return { kind: "failed", failure: this.#closed };
    if (this.log.offline !== undefined) return { kind: "failed", failure: this.log.offline };
    if (this.#role.kind !== "leader") return { kind: "failed", failure: this.#failure("NOT_LEADER_OR_FOLLOWER", "not led here") };
    const { leadership } = this.#role;
    if (leaderEpoch === undefined || leaderEpoch === leadership.leaderEpoch) return this.#role;
    const code = leaderEpoch < leadership.leaderEpoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH";
    return { kind: "failed", failure: this.#failure(code, `epoch ${leaderEpoch} was named, ${leadership.leaderEpoch} is in force`) };
  }

  /**
   * Runs `append` when the log has room for a batch of that size: in this call when it has, else when its turn comes, in order, unless it
   * is cancelled before. By then the leadership may have ended: `append` asks again.
   */
  whenRoom(batchBytes: number, append: () => void): AppendTurn {
    if (!this.#queueMoves && this.log.room(batchBytes) === true) {
      append();
      return ran;
    }
    if (this.#queue.length >= waitingAppendsMax) return refused;
    const queued: QueuedAppend = { batchBytes, append };
    this.#queue.push(queued);
    if (!this.#queueMoves) {
      this.#queueMoves = true;
      void this.#drainQueue();
    }
    const cancel = () => {
      queued.append = undefined;
    };
    return { kind: "waits", cancel };
  }

  /** Committed batches from `from` on. */
  read(leadership: Leadership, from: Offset, bytesMax: number): ReadResult | Promise<ReadResult> {
    return this.log.read(from, bytesMax, leadership.highWatermark);
  }

  /** Calls `wake` whenever the high watermark or the role changes, until the returned function is called. */
  onChange(wake: () => void): () => void {
    this.#readers.add(wake);
    return () => this.#readers.delete(wake);
  }

  /** What it accepts and promises from now on. Its log hears of it by `configure`. */
  promise(config: TopicConfig): void {
    this.#config = config;
    this.#batchBounds = boundsOf(config);
    if (this.#role.kind === "leader") this.#role.leadership.configure(config);
    if (this.#role.kind === "follower") this.#role.followership.configure(config);
  }

  async configure(config: TopicConfig): Promise<void> {
    if (config !== this.#config) this.promise(config);
    await this.log.configure(config);
  }

  /** The topic is gone, or the broker shuts down: everyone who waits here learns why. */
  close(failure: Failure): void {
    if (this.#closed !== undefined) return;
    this.#endRole(failure);
    this.#closed = failure;
    this.#role = idle;
    this.#runQueued();
    this.#wakeReaders();
  }

  /** Ends the role that it has, and takes another one. */
  #take(role: Role, leaderEpoch: number): void {
    invariant(
      leaderEpoch >= this.#leaderEpoch,
      `${this.topicName}-${this.id.partition}: leader epoch ${leaderEpoch} behind ${this.#leaderEpoch}`,
    );
    this.#endRole(this.#failure("NOT_LEADER_OR_FOLLOWER", `epoch ${this.#leaderEpoch} has ended here`));
    this.#leaderEpoch = leaderEpoch;
    this.#role = role;
    this.#runQueued();
    this.#wakeReaders();
  }

  #endRole(failure: Failure): void {
    const role = this.#role;
    if (role.kind === "follower") role.followership.end();
    if (role.kind !== "leader") return;
    this.#replica.committed(role.leadership.highWatermark);
    role.leadership.resign(failure);
  }

  /** At once, or when no cut is under way any more: a leader's log only grows. */
  #beginToLead(role: Extract<Role, { kind: "designated" }>): void {
    const { settled } = this.#replica;
    if (settled !== undefined) {
      void settled.then(() => {
        if (this.#role === role) this.#beginToLead(role);
      });
      return;
    }
    this.#replica.epochBegins();
    const leadership = new Leadership(this.log, role.state, this.#config, this.#replica.highWatermark, () => this.#wakeReaders());
    this.#role = { kind: "leader", leadership };
    this.#wakeReaders();
  }

  /** What waits for room in the log need not wait for it to learn that its epoch has ended: it may be written elsewhere at once. */
  #runQueued(): void {
    for (const { append } of this.#queue.splice(0)) append?.();
  }

  async #drainQueue(): Promise<void> {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      // An append to a closed or offline partition runs at once: it finds out by itself, and answers why.
      const isOver = next.append === undefined || this.#closed !== undefined || this.log.offline !== undefined;
      const room = isOver || this.log.room(next.batchBytes);
      if (room === true) {
        this.#queue.shift();
        next.append?.();
      } else {
        await room.catch(() => {});
      }
    }
    this.#queueMoves = false;
  }

  #wakeReaders(): void {
    for (const wake of [...this.#readers]) wake();
  }

  #failure(code: Failure["code"], what: string): Failure {
    return { code, message: `${this.topicName}-${this.id.partition} (${partitionKey(this.id)}): ${what}` };
  }
}
