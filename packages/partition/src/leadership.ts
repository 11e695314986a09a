// What a leader of one epoch may do and promise: append, move the high watermark over the in-sync set, answer who waits for it.
// It ends by `resign`, after which nothing of it has any effect; a new epoch is a new object.

import type { AppendResult, PartitionLog, ReplicaCleaning } from "@varve/log";
import { effectiveMinInSync } from "@varve/metadata";
import type { Failure, NodeId, Offset, TopicConfig } from "@varve/model";
import { invariant, offsetZero, partitionKey } from "@varve/model";
import { type CommitCallback, type CommitWait, CommitWaiters } from "./commit-waiters.ts";
import { leastSecuredEnd, type ReplicaEnds, securedEnd } from "./high-watermark.ts";
import { inSyncSet, mayJoin } from "./in-sync-rule.ts";
import { type InSyncAnswer, type InSyncRequest, InSyncSet } from "./in-sync-set.ts";
import { summarizeCleaning } from "./replica-cleaning.ts";

export interface LeaderState {
  /** This broker. */
  readonly leader: NodeId;
  readonly leaderEpoch: number;
  /** Of the sets that follow. */
  readonly partitionEpoch: number;
  readonly replicas: readonly NodeId[];
  /** Those of `replicas` that a reassignment adds and that are not needed yet. */
  readonly addingReplicas?: readonly NodeId[];
  /** The set in force; this broker is a member. */
  readonly inSyncReplicas: readonly NodeId[];
}

/** How far a follower has come, as it says. */
export interface FollowerEnds extends ReplicaEnds {
  /** Everything below it is deleted there for good. */
  readonly logStart?: Offset;
  /** Absent until its log has been compacted. */
  readonly cleanedOffset?: Offset;
}

/** What a follower has said of itself in this epoch, its log compared with the leader's. */
interface FollowerReport extends ReplicaEnds {
  readonly incarnation: string;
  logEnd: Offset;
  durableEnd: Offset;
  /** Undefined when it does not say. */
  logStart: Offset | undefined;
  cleanedOffset: number;
  /** Its stream is open, and on it this partition. */
  isCopying: boolean;
}

interface AwaitedDeletion {
  /** Where the log begins with it. */
  readonly start: Offset;
  readonly done: CommitCallback;
}

/** Somebody who copies from this leader, and must not wait to be asked. */
export interface LeadershipListener {
  /** One batch was appended at [baseOffset, end). Its bytes are the log's, and never change. */
  appended(batch: Uint8Array, baseOffset: Offset, end: Offset): void;
  /** The high watermark, the log start or `cleaning` has changed. */
  watermarksMoved(): void;
  /** The epoch is over here. */
  ended(): void;
}

/** How often `replica.lag.time.max.ms` is divided: `checkLag` is to be called so often in that time. */
export const lagChecks = 4;

export class Leadership {
  readonly leaderEpoch: number;
  /** Where the log ended when the epoch began: everything that an earlier epoch has committed lies below. */
  readonly epochStart: Offset;
  readonly #log: PartitionLog;
  readonly #waiters = new CommitWaiters();
  /** Who waits for a deletion to be everybody's. */
  readonly #deletions = new Set<AwaitedDeletion>();
  readonly #advanced: () => void;
  readonly #inSync: InSyncSet;
  readonly #reports = new Map<NodeId, FollowerReport>();
  /** Of the other members of the maximal in-sync set. */
  #awaited: (FollowerReport | undefined)[] = [];
  #listeners: readonly LeadershipListener[] = [];
  /** Where the log ended at the last checks, oldest first. */
  readonly #pastEnds: Offset[] = [];
  #endBefore: Offset | undefined;
  #state: LeaderState;
  #config: TopicConfig;
  #highWatermark: Offset;
  /** Records below it may have been answered under `durability=fsync`. That promise outlives the setting: whoever may lead has them on disk. */
  #syncPromisedEnd: Offset;
  #tooFewInSync: Failure | undefined;
  /** Where the log began when the followers were told last. */
  #toldStart: Offset;
  #cleaning: ReplicaCleaning | undefined;
  /** Why the leadership is over. */
  #resigned: Failure | undefined;

  /**
   * @param log recovered: what it holds at the start of an epoch of a single replica is durable.
   * @param highWatermark as this broker knew it before: everything below is committed. @param advanced called whenever it has risen, after the waiting writes were answered.
   */
  constructor(log: PartitionLog, state: LeaderState, config: TopicConfig, highWatermark: Offset, advanced: () => void) {
    this.#log = log;
    this.#state = state;
    this.leaderEpoch = state.leaderEpoch;
    this.epochStart = log.logEnd;
    this.#syncPromisedEnd = log.logEnd;
    this.#toldStart = log.logStart;
    this.#config = config;
    this.#advanced = advanced;
    this.#highWatermark = Math.max(log.logStart, highWatermark) as Offset;
    this.#inSync = new InSyncSet(state.partitionEpoch, state.inSyncReplicas);
    log.noteReplicaCleaning(undefined);
    log.onDurable(() => {
      this.#advance();
      if (log.cleaning.targetOffset > 0) this.#updateCleaning();
    });
    this.#setChanged();
  }

  /** Records below it are committed. Monotonic within the epoch. */
  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  /** How far the replicas are compacted; a new object after each change. */
  get cleaning(): ReplicaCleaning | undefined {
    return this.#cleaning;
  }

  get waiting(): number {
    return this.#waiters.count;
  }

  /** Too few replicas to promise anything: why a write with acks=all is refused before it is appended. */
  get tooFewInSync(): Failure | undefined {
    return this.#tooFewInSync;
  }

  /**
   * Why nobody is told yet where the committed records end: a new leader's high watermark may lie below what the one before it has shown
   * to consumers. Source: KIP-207.
   */
  get endUnknown(): Failure | undefined {
    if (this.#highWatermark >= this.epochStart) return undefined;
    const what = `epoch ${this.leaderEpoch} began at ${this.epochStart}, committed is known up to ${this.#highWatermark}`;
    return { code: "OFFSET_NOT_AVAILABLE", message: `${partitionKey(this.#log.id)}: ${what}` };
  }

  get replicas(): readonly NodeId[] {
    return this.#state.replicas;
  }

  /** The set in force, as far as this broker knows. */
  get inSyncReplicas(): readonly NodeId[] {
    return this.#inSync.inForce;
  }

  /** Takes other sets in the same epoch; a no-op when they are not newer. */
  update(state: LeaderState): void {
    if (!this.#inSync.update(state.partitionEpoch, state.inSyncReplicas)) return;
    this.#state = state;
    this.#setChanged();
  }

  configure(config: TopicConfig): void {
    this.#config = config;
    this.#setChanged();
  }

  /** As `PartitionLog.appendAsLeader`, in this epoch. */
  append(batch: Uint8Array, nowMs: number): AppendResult {
    invariant(this.#resigned === undefined, `an append in epoch ${this.leaderEpoch} after the leadership ended`);
    const result = this.#log.appendAsLeader(batch, this.leaderEpoch, nowMs);
    if (result.kind !== "appended") return result;
    for (const listener of this.#listeners) listener.appended(batch, result.baseOffset, (result.lastOffset + 1) as Offset);
    if (this.#config.durability === "replicated") this.#advance();
    return result;
  }

  /** Calls `done` once everything below `end` is committed; at once when it is. @returns what can end the wait, where there is one. */
  whenCommitted(end: Offset, done: CommitCallback): CommitWait | undefined {
    if (end > this.#highWatermark) return this.#waiters.add(end, done);
    done(undefined);
    return undefined;
  }

  /** Records were deleted: the followers are to know soon. */
  logStartRaised(): void {
    this.#toldStart = this.#log.logStart;
    for (const listener of this.#listeners) listener.watermarksMoved();
  }

  /**
   * Calls `done` once all who may lead next have deleted what lies below `start`, as this log has; at once when they have. A leader that is not
   * one any more never hears so: it would promise what the next one shows again.
   * @returns what ends the wait.
   */
  whenDeleted(start: Offset, done: CommitCallback): () => void {
    const deletion: AwaitedDeletion = { start, done };
    if (this.#resigned === undefined) {
      this.#deletions.add(deletion);
      this.#settleDeletions();
    } else {
      done(this.#resigned);
    }
    return () => this.#deletions.delete(deletion);
  }

  /** Tells `listener` of everything from now on, until the returned function is called. */
  listen(listener: LeadershipListener): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  /**
   * Takes what a follower says of itself. It replaces what was known of that node: the caller lets nobody speak for an earlier stream or epoch.
   * @returns whether it could join the in-sync set.
   */
  hear(follower: NodeId, incarnation: string, { logEnd, durableEnd, logStart, cleanedOffset = offsetZero }: FollowerEnds): boolean {
    if (this.#resigned !== undefined) return false;
    let report = this.#reports.get(follower);
    if (report?.incarnation === incarnation) {
      report.logEnd = logEnd;
      report.durableEnd = durableEnd;
      report.logStart = logStart;
      report.cleanedOffset = cleanedOffset;
      report.isCopying = true;
    } else {
      report = { incarnation, logEnd, durableEnd, logStart, cleanedOffset, isCopying: true };
      this.#reports.set(follower, report);
      this.#await();
    }
    this.#advance();
    if (this.#deletions.size > 0) this.#settleDeletions();
    if (cleanedOffset > 0 || this.#cleaning !== undefined) this.#updateCleaning();
    if (this.#inSync.maximal.includes(follower) || !this.#state.replicas.includes(follower)) return false;
    return this.#isCandidate(report) && mayJoin(this, securedEnd(report, this.#config.durability));
  }

  /** A follower copies no longer. What it has secured stays so; but it is asked for as a new member only when it is heard again. */
  lost(follower: NodeId): void {
    const report = this.#reports.get(follower);
    if (report !== undefined) report.isCopying = false;
    this.#updateCleaning();
  }

  /**
   * Notes where the log ends, to be held against what followers have secured `replica.lag.time.max.ms` from now, and tells them what retention has
   * deleted since the last call. See `lagChecks`.
   */
  checkLag(): void {
    if (this.#log.logStart !== this.#toldStart) this.logStartRaised();
    if (this.#pastEnds.length === lagChecks) this.#endBefore = this.#pastEnds.shift();
    this.#pastEnds.push(this.#log.logEnd);
  }

  /**
   * The change of the in-sync set that is due, if any. From now on nothing is committed without the members of either set, until the answer
   * or newer metadata says which it is.
   * @param fenced brokers that are not asked in: the controller would refuse them, and until it has, writes would wait for them. Source: KIP-841.
   */
  askForInSync(fenced: readonly NodeId[] = []): InSyncRequest | undefined {
    if (this.#resigned !== undefined) return undefined;
    const { inForce } = this.#inSync;
    const members = inSyncSet({
      leader: this.#state.leader,
      replicas: this.#state.replicas,
      inSyncReplicas: inForce,
      securedEndOf: (follower) => {
        const report = this.#reports.get(follower);
        const counts = report !== undefined && (inForce.includes(follower) || (this.#isCandidate(report) && !fenced.includes(follower)));
        return counts ? securedEnd(report, this.#config.durability) : undefined;
      },
      highWatermark: this.#highWatermark,
      epochStart: this.epochStart,
      endBefore: this.#endBefore,
    });
    const request = this.#inSync.ask(members);
    if (request !== undefined) this.#await();
    return request;
  }

  /** Takes the controller's answer. */
  inSyncAnswered(request: InSyncRequest, answer: InSyncAnswer): void {
    if (this.#inSync.answered(request, answer)) this.#setChanged();
  }

  /** The incarnation of a follower that was heard in this epoch. */
  incarnationOf(follower: NodeId): string | undefined {
    return this.#reports.get(follower)?.incarnation;
  }

  /** Ends the leadership: whoever waits learns `failure`; whether their writes survive is unknown. */
  resign(failure: Failure): void {
    if (this.#resigned !== undefined) return;
    this.#resigned = failure;
    this.#log.onDurable(undefined);
    this.#waiters.fail(failure);
    for (const { done } of this.#deletions) done(failure);
    this.#deletions.clear();
    for (const listener of this.#listeners) listener.ended();
  }

  /** The sets or the configuration are others. */
  #setChanged(): void {
    const needed = effectiveMinInSync(this.#config["min.insync.replicas"], this.#state);
    // Only what is in force counts here: a set that was asked for and refused would have committed with too few.
    const { length } = this.#inSync.inForce;
    const message = `${length} of at least ${needed} replicas are in sync`;
    this.#tooFewInSync = length >= needed ? undefined : { code: "NOT_ENOUGH_REPLICAS", message };
    this.#await();
    this.#advance();
    if (this.#deletions.size > 0) this.#settleDeletions();
    this.#updateCleaning();
  }

  #updateCleaning(): void {
    if (this.#resigned !== undefined) return;
    const followers = this.#state.replicas.filter((node) => node !== this.#state.leader);
    const next = summarizeCleaning(this.#log.cleaning, followers, this.#reports);
    if (next?.targetOffset === this.#cleaning?.targetOffset && next?.cleanedByAll === this.#cleaning?.cleanedByAll) return;
    this.#cleaning = next;
    this.#log.noteReplicaCleaning(next);
    for (const listener of this.#listeners) listener.watermarksMoved();
  }

  /** Whether a follower that is no member could be one: it copies, has synced what it must, and would not show deleted records again. */
  #isCandidate({ isCopying, logStart, durableEnd }: FollowerReport): boolean {
    if (this.#config.durability === "replicated" && durableEnd < this.#syncPromisedEnd) return false;
    return isCopying && (logStart === undefined || logStart >= this.#log.logStart);
  }

  #settleDeletions(): void {
    if ((this.#resigned ?? this.#tooFewInSync) !== undefined) return;
    let least = this.#log.logStart;
    for (const report of this.#awaited) {
      if (report?.logStart === undefined) return;
      if (report.logStart < least) least = report.logStart;
    }
    for (const deletion of this.#deletions) {
      if (deletion.start > least) continue;
      this.#deletions.delete(deletion);
      deletion.done(undefined);
    }
  }

  #await(): void {
    const { leader } = this.#state;
    this.#awaited = this.#inSync.maximal.filter((node) => node !== leader).map((node) => this.#reports.get(node));
  }

  #advance(): void {
    if ((this.#resigned ?? this.#tooFewInSync) !== undefined) return;
    const next = leastSecuredEnd(this.#log, this.#awaited, this.#config.durability);
    if (next === undefined || next <= this.#highWatermark) return;
    this.#highWatermark = next;
    if (this.#config.durability === "fsync" && next > this.#syncPromisedEnd) this.#syncPromisedEnd = next;
    this.#log.noteHighWatermark(next);
    this.#waiters.release(next);
    this.#advanced();
    for (const listener of this.#listeners) listener.watermarksMoved();
  }
}
