// A local partition: its log, its current role, and the appends and fetches waiting on it.

import type { CommittedReadResult, PartitionLog, ReadResult } from "@varve/log";
import {
  type Failure,
  internalTopicNames,
  invariant,
  type Offset,
  type PartitionId,
  partitionKey,
  type ReadMemory,
  renewedSet,
  type TopicConfig,
} from "@varve/model";
import type { ProduceBounds } from "@varve/record";
import type { Truncation } from "./divergence.ts";
import { type FollowerState, Followership } from "./followership.ts";
import type { LogHistory } from "./history.ts";
import { type LeaderState, Leadership } from "./leadership.ts";
import { type ProducerRestorer, Replica, type RetryBackoff } from "./replica.ts";

type Role =
  | { readonly kind: "idle" }
  /** Elected leader, but waiting for a truncation to finish. */
  | { readonly kind: "designated"; readonly state: LeaderState }
  | { readonly kind: "leader"; readonly leadership: Leadership }
  | { readonly kind: "follower"; readonly followership: Followership };

const idle: Role = { kind: "idle" };

/** The local leadership, or the error to return to the caller. */
export type LeaderLookup =
  { readonly kind: "leader"; readonly leadership: Leadership } | { readonly kind: "failed"; readonly failure: Failure };

function boundsOf(config: TopicConfig): ProduceBounds {
  return {
    batchBytesMax: config["max.message.bytes"],
    segmentBytesMax: config["segment.bytes"],
    timestampType: config["message.timestamp.type"],
    timestampBeforeMaxMs: config["message.timestamp.before.max.ms"],
    timestampAfterMaxMs: config["message.timestamp.after.max.ms"],
  };
}

/** Whether an append ran, was queued, or was rejected because the queue is full. */
export type AppendAdmission =
  { readonly kind: "ran" } | { readonly kind: "refused" } | { readonly kind: "waits"; readonly cancel: () => void };

const ran: AppendAdmission = { kind: "ran" };
const refused: AppendAdmission = { kind: "refused" };

interface QueuedAppend {
  readonly batchBytes: number;
  /** Runs the queued append. It is cleared on cancellation, to release the batch. */
  append: (() => void) | undefined;
}

/** The most appends that may queue under backpressure. */
export const waitingAppendsMax = 10_000;

export class Partition {
  readonly id: PartitionId;
  readonly topicName: string;
  readonly log: PartitionLog;
  /** The records that clients can read. The broker replaces this whenever it starts to lead a tiered partition. */
  history: LogHistory;
  /** Called with each new leadership, before its first append. */
  onLead: ((leadership: Leadership) => void) | undefined;
  #config: TopicConfig;
  #batchBounds: ProduceBounds;
  readonly #replica: Replica;
  #role: Role = idle;
  /** The highest leader epoch seen. */
  #leaderEpoch = -1;
  #closed: Failure | undefined;
  #plannedTruncation: ((leaderEpoch: number) => void) | undefined;
  #readers = new Set<() => void>();
  readonly #queue: QueuedAppend[] = [];
  #isDrainingQueue = false;

  /**
   * Wraps a local log, without a role yet.
   * @param highWatermark from a checkpoint. It enables retention, so `log` must have the topic's config.
   */
  constructor(topicName: string, log: PartitionLog, config: TopicConfig, highWatermark: Offset = log.logStart) {
    this.id = log.id;
    this.topicName = topicName;
    this.log = log;
    this.history = log;
    this.#replica = new Replica(log);
    this.#replica.raiseHighWatermark(highWatermark);
    this.#config = config;
    this.#batchBounds = boundsOf(config);
  }

  get config(): TopicConfig {
    return this.#config;
  }

  /** The topic's limits on produced batches. */
  get batchBounds(): ProduceBounds {
    return this.#batchBounds;
  }

  /**
   * This broker's role in the partition. It is idle while there is no known leader, or while an elected leader
   * waits for a truncation.
   */
  get role(): "leader" | "follower" | "idle" {
    return this.#role.kind === "designated" ? "idle" : this.#role.kind;
  }

  /** Whether disk I/O blocks becoming leader or appending. Brief blocking is normal. */
  get isBlocked(): boolean {
    return this.#replica.pendingTruncation !== undefined || this.log.isStalled;
  }

  /** The highest leader epoch seen; undefined before the first role. */
  get leaderEpoch(): number | undefined {
    return this.#leaderEpoch < 0 ? undefined : this.#leaderEpoch;
  }

  /** The high watermark as this broker knows it, which may trail the true one on a follower or a new leader. */
  get highWatermark(): Offset {
    return this.#role.kind === "leader" ? this.#role.leadership.highWatermark : this.#replica.highWatermark;
  }

  /**
   * Becomes leader, or updates the replicas and ISR if already leading in this epoch.
   * @throws {InvariantError} on an older leader epoch.
   */
  lead(state: LeaderState): void {
    if (this.#closed !== undefined) return;
    const isSameEpoch = state.leaderEpoch === this.#leaderEpoch;
    if (isSameEpoch && this.#role.kind === "leader") return this.#role.leadership.update(state);
    const role: Role = { kind: "designated", state };
    const truncate = this.#plannedTruncation;
    this.#transitionTo(role, state.leaderEpoch);
    truncate?.(state.leaderEpoch);
    this.#becomeLeader(role);
  }

  /**
   * Becomes a follower. Idempotent within an epoch.
   * @throws {InvariantError} on an older leader epoch.
   */
  follow(state: FollowerState): Followership | undefined {
    if (this.#closed !== undefined) return undefined;
    const before = this.#role;
    const isSame =
      before.kind === "follower" &&
      before.followership.leader === state.leader &&
      state.leaderEpoch === this.#leaderEpoch;
    if (isSame) return before.followership;
    this.#transitionTo(idle, state.leaderEpoch);
    this.#replica.startEpoch();
    // The log has a single durability listener, so the old role must end first.
    const followership = new Followership(
      this.#replica,
      state,
      this.#config,
      internalTopicNames.includes(this.topicName),
      () => this.#wakeReaders(),
    );
    this.#role = { kind: "follower", followership };
    return followership;
  }

  /**
   * Sets the function that restores the producer state after a follower of a tiered partition has emptied its log
   * to restart at the leader's local log start.
   */
  setProducerRestorer(restore: ProducerRestorer): void {
    this.#replica.restoreProducers = restore;
  }

  /** The truncation that an earlier role has left running, if any. */
  get pendingTruncation(): Promise<void> | undefined {
    return this.#replica.pendingTruncation;
  }

  /** Empties the log of an idle partition and restarts it at `start`. The next role waits for that. */
  resetLog(start: Offset, leaderEpoch: number, backoff: RetryBackoff): Promise<void> {
    invariant(this.#role.kind === "idle", `${this.topicName}-${this.id.partition}: a reset of a log that is in use`);
    return this.#replica.truncate({ kind: "reset", start }, leaderEpoch, backoff);
  }

  /**
   * Plans a truncation of this leader's log, which runs if this broker also leads the next epoch, before that
   * epoch starts. Within an epoch the log must only grow. The followers then truncate as after an unclean
   * election.
   */
  truncateInNextEpoch(truncation: Truncation, backoff: RetryBackoff): void {
    invariant(this.#role.kind === "leader", "only a leader plans a truncation");
    this.#plannedTruncation = (leaderEpoch) => void this.#replica.truncate(truncation, leaderEpoch, backoff);
  }

  /** Whether the log will be truncated in the next leader epoch. What is appended meanwhile would be truncated too. */
  get isTruncationPlanned(): boolean {
    return this.#plannedTruncation !== undefined;
  }

  /** Goes idle, because no leader is known. */
  becomeIdle(): void {
    if (this.#closed === undefined && this.#role.kind !== "idle") this.#transitionTo(idle, this.#leaderEpoch);
  }

  /**
   * Looks up the local leadership.
   * @param leaderEpoch the caller's epoch; undefined skips the check.
   */
  led(leaderEpoch: number | undefined): LeaderLookup {
    if (this.#closed !== undefined) return { kind: "failed", failure: this.#closed };
    if (this.log.offline !== undefined) return { kind: "failed", failure: this.log.offline };
    if (this.#role.kind !== "leader")
      return { kind: "failed", failure: this.#failure("NOT_LEADER_OR_FOLLOWER", "this broker is not the leader") };
    const { leadership } = this.#role;
    if (leaderEpoch === undefined || leaderEpoch === leadership.leaderEpoch) return this.#role;
    const code = leaderEpoch < leadership.leaderEpoch ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH";
    return {
      kind: "failed",
      failure: this.#failure(code, `requested leader epoch ${leaderEpoch}, current is ${leadership.leaderEpoch}`),
    };
  }

  /**
   * This broker's follower role, if it may serve clients' reads (KIP-392) below the role's `readableEnd`;
   * otherwise undefined.
   */
  get readableFollowership(): Followership | undefined {
    if (this.#role.kind !== "follower" || this.log.offline !== undefined) return undefined;
    const { followership } = this.#role;
    return followership.readableEnd === undefined ? undefined : followership;
  }

  /**
   * Runs `append` synchronously if the log has capacity, otherwise queues it in order. Leadership
   * may end while it is queued, so `append` must check again.
   */
  whenWritable(batchBytes: number, append: () => void): AppendAdmission {
    if (!this.#isDrainingQueue && this.log.checkCapacity(batchBytes) === true) {
      append();
      return ran;
    }
    if (this.#queue.length >= waitingAppendsMax) return refused;
    const queued: QueuedAppend = { batchBytes, append };
    this.#queue.push(queued);
    if (!this.#isDrainingQueue) {
      this.#isDrainingQueue = true;
      void this.#drainQueue();
    }
    const cancel = () => {
      queued.append = undefined;
    };
    return { kind: "waits", cancel };
  }

  /** Reads batches below the high watermark. */
  read(leadership: Leadership, from: Offset, bytesMax: number, memory?: ReadMemory): ReadResult | Promise<ReadResult> {
    return this.history.read(from, bytesMax, leadership.highWatermark, memory);
  }

  /** Reads batches below the last stable offset, and reports which of them were aborted. */
  readCommitted(
    leadership: Leadership,
    from: Offset,
    bytesMax: number,
    memory?: ReadMemory,
  ): CommittedReadResult | Promise<CommittedReadResult> {
    return this.history.readCommitted(from, bytesMax, leadership.lastStableOffset, memory);
  }

  /** Calls `wake` whenever the high watermark or the role changes, until the returned function is called. */
  onChange(wake: () => void): () => void {
    this.#readers.add(wake);
    return () => {
      this.#readers.delete(wake);
      this.#readers = renewedSet(this.#readers);
    };
  }

  /** Applies the config to validation and commit rules only. `configure` also applies it to the log. */
  applyConfig(config: TopicConfig): void {
    this.#config = config;
    this.#batchBounds = boundsOf(config);
    if (this.#role.kind === "leader") this.#role.leadership.configure(config);
    if (this.#role.kind === "follower") this.#role.followership.configure(config);
  }

  async configure(config: TopicConfig): Promise<void> {
    if (config !== this.#config) this.applyConfig(config);
    await this.log.configure(config);
  }

  /** Fails all waiters, as on topic deletion or shutdown. */
  close(failure: Failure): void {
    if (this.#closed !== undefined) return;
    this.#endRole(failure);
    this.#closed = failure;
    this.#role = idle;
    this.#runQueued();
    this.#wakeReaders();
  }

  #transitionTo(role: Role, leaderEpoch: number): void {
    invariant(
      leaderEpoch >= this.#leaderEpoch,
      `${this.topicName}-${this.id.partition}: leader epoch ${leaderEpoch} behind ${this.#leaderEpoch}`,
    );
    this.#endRole(this.#failure("NOT_LEADER_OR_FOLLOWER", `epoch ${this.#leaderEpoch} has ended here`));
    this.#leaderEpoch = leaderEpoch;
    this.#plannedTruncation = undefined;
    this.#role = role;
    this.#runQueued();
    this.#wakeReaders();
  }

  #endRole(failure: Failure): void {
    const role = this.#role;
    if (role.kind === "follower") role.followership.end();
    if (role.kind !== "leader") return;
    this.#replica.raiseHighWatermark(role.leadership.highWatermark);
    role.leadership.resign(failure);
  }

  /** Becomes the leader once pending truncations have finished, because a leader's log must only grow. */
  #becomeLeader(role: Extract<Role, { kind: "designated" }>): void {
    const { pendingTruncation } = this.#replica;
    if (pendingTruncation !== undefined) {
      void pendingTruncation.then(() => {
        if (this.#role === role) this.#becomeLeader(role);
      });
      return;
    }
    this.#replica.startEpoch();
    const leadership = new Leadership(this.log, role.state, this.#config, this.#replica.highWatermark, () =>
      this.#wakeReaders(),
    );
    this.onLead?.(leadership);
    this.#role = { kind: "leader", leadership };
    this.#wakeReaders();
  }

  /** Runs queued appends when the role ends, so that they fail fast and clients retry elsewhere. */
  #runQueued(): void {
    for (const { append } of this.#queue.splice(0)) append?.();
  }

  async #drainQueue(): Promise<void> {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      // On a closed or offline partition the append runs at once and reports the error itself.
      const skipWait = next.append === undefined || this.#closed !== undefined || this.log.offline !== undefined;
      const capacity = skipWait || this.log.checkCapacity(next.batchBytes);
      if (capacity === true) {
        this.#queue.shift();
        next.append?.();
      } else {
        await capacity.catch(() => {});
      }
    }
    this.#isDrainingQueue = false;
  }

  #wakeReaders(): void {
    if (this.#readers.size > 0) for (const wake of [...this.#readers]) wake();
  }

  #failure(code: Failure["code"], detail: string): Failure {
    return { code, message: `${this.topicName}-${this.id.partition} (${partitionKey(this.id)}): ${detail}` };
  }
}
