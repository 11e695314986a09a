// The leader role for one epoch: appends, advances the high watermark and completes waiting writes.
// Each epoch gets a new instance, which is inert after `resign`.

import type { AppendResult, PartitionLog, ReplicaCleaning, WriteClass } from "@varve/log";
import { effectiveMinInSync, withoutDemoted } from "@varve/metadata";
import type { Failure, NodeId, Offset, PendingEnd, TopicConfig } from "@varve/model";
import { InvariantError, invariant, offsetZero, partitionKey } from "@varve/model";
import { baseOffsetOf } from "@varve/record";
import type { Clock } from "@varve/runtime";
import { type CommitCallback, type CommitWait, CommitWaiters } from "./commit-waiters.ts";
import { DeletionWaiters } from "./deletion-waiters.ts";
import { type FollowerEnds, type FollowerReport, isStuck } from "./follower-report.ts";
import { leastSecuredEnd, securedEnd } from "./high-watermark.ts";
import { desiredIsr, mayJoin, withoutSilent } from "./isr-rule.ts";
import { type IsrProposal, type IsrResponse, IsrState } from "./isr-state.ts";
import { JoiningFollowers } from "./joining-followers.ts";
import { summarizeCleaning } from "./replica-cleaning.ts";

export interface LeaderState {
  /** The id of this broker, which leads the partition. */
  readonly leader: NodeId;
  readonly leaderEpoch: number;
  /** The version of the partition's replica set and ISR. */
  readonly partitionEpoch: number;
  readonly replicas: readonly NodeId[];
  /** Replicas being added by a reassignment. They do not raise the effective minimum ISR. */
  readonly addingReplicas?: readonly NodeId[];
  /** The replicas that a reassignment ends with. */
  readonly targetReplicas?: readonly NodeId[];
  /** The committed ISR, which includes this broker. */
  readonly inSyncReplicas: readonly NodeId[];
}

/** Receives a leader's events. Replication listens in order to push them to a follower. */
export interface LeadershipListener {
  /**
   * Called when one batch, or several copied ones, were appended at [baseOffset, end). The bytes are valid only
   * during the call.
   */
  appended(batch: Uint8Array, baseOffset: Offset, end: Offset): void;
  /** Called when the high watermark, the log start or the replicas' compaction progress has changed. */
  watermarksMoved(): void;
  /** Called when the leader has resigned. */
  ended(): void;
}

/** How many times to call `checkLag` per `replica.lag.time.max.ms`. */
export const lagChecks = 4;

export class Leadership {
  readonly leaderEpoch: number;
  /** The log end at the start of the epoch. All records committed in earlier epochs lie below it. */
  readonly epochStart: Offset;
  /** Followers to which clients were redirected. They learn of each new high watermark at once. */
  readonly followersWithReaders: Set<NodeId> = new Set();
  /** Called when a replica may have stored more records. Set it only while an append is being timed. */
  onProgress: (() => void) | undefined;
  readonly #log: PartitionLog;
  readonly #waiters = new CommitWaiters();
  readonly #deletions = new DeletionWaiters();
  readonly #advanced: () => void;
  readonly #isr: IsrState;
  readonly #reports = new Map<NodeId, FollowerReport>();
  /** The latest reported offsets of each follower that may be in the ISR, including those of pending ISR changes. */
  #isrReports: (FollowerReport | undefined)[] = [];
  /** Defined while a follower outside the ISR replicates. */
  #joining: JoiningFollowers | undefined;
  #listeners: readonly LeadershipListener[] = [];
  /** Where the log ended at the last checks for lagging followers, oldest first. */
  readonly #pastEnds: Offset[] = [];
  #lagThreshold: Offset | undefined;
  #state: LeaderState;
  #config: TopicConfig;
  #highWatermark: Offset;
  /**
   * The offset below which records may have been acked under `durability=fsync`. Even if the setting changes, a
   * replica must fsync them before it joins the ISR.
   */
  #fsyncRequiredEnd: Offset;
  #tooFewInSync: Failure | undefined;
  /** The log start last announced to followers. */
  #announcedLogStart: Offset;
  #cleaning: ReplicaCleaning | undefined;
  /** The error that says why this leadership has ended; undefined while it lasts. */
  #resigned: Failure | undefined;

  /**
   * Starts leading a partition in one epoch.
   * @param log a recovered log. For a single replica, its contents must be durable.
   * @param highWatermark the last high watermark known to this broker.
   * @param advanced called when the high watermark rises, after waiting writes complete.
   */
  constructor(log: PartitionLog, state: LeaderState, config: TopicConfig, highWatermark: Offset, advanced: () => void) {
    this.#log = log;
    this.#state = state;
    this.leaderEpoch = state.leaderEpoch;
    this.epochStart = log.logEnd;
    this.#fsyncRequiredEnd = log.logEnd;
    this.#announcedLogStart = log.logStart;
    this.#config = config;
    this.#advanced = advanced;
    this.#highWatermark = Math.max(log.logStart, highWatermark) as Offset;
    this.#isr = new IsrState(state.partitionEpoch, state.inSyncReplicas);
    log.noteReplicaCleaning(undefined);
    log.onDurable(() => {
      this.onProgress?.();
      this.#advanceHighWatermark();
      if (log.cleaning.targetOffset > 0) this.#updateCleaning();
    });
    this.#recompute();
  }

  /** The offset below which records are committed. It never falls within the epoch. */
  get highWatermark(): Offset {
    return this.#highWatermark;
  }

  /**
   * The offset below which every transaction has a committed marker. It is at most the high watermark, and never
   * falls within the epoch. It moves only with the high watermark or the log start.
   */
  get lastStableOffset(): Offset {
    return this.#log.lastStableOffset(this.#highWatermark);
  }

  /** The offset below which records are fsynced on every ISR member. Undefined until each has reported. */
  get durableEnd(): Offset | undefined {
    return leastSecuredEnd(this.#log, this.#isrReports, "fsync");
  }

  /** How far the replicas are compacted; a new object after each change. */
  get cleaning(): ReplicaCleaning | undefined {
    return this.#cleaning;
  }

  get logEnd(): Offset {
    return this.#log.logEnd;
  }

  /** Whether the leader has resigned. */
  get isOver(): boolean {
    return this.#resigned !== undefined;
  }

  get waiting(): number {
    return this.#waiters.count;
  }

  /** The error for `acks=all` writes while the ISR is below the minimum. They then fail before they are appended. */
  get tooFewInSync(): Failure | undefined {
    return this.#tooFewInSync;
  }

  /**
   * The error for clients that ask for the end offset while it must be withheld: a new leader's high watermark may
   * trail the one its predecessor exposed (KIP-207).
   */
  get endUnknown(): Failure | undefined {
    if (this.#highWatermark >= this.epochStart) return undefined;
    const detail = `high watermark ${this.#highWatermark} has not reached offset ${this.epochStart}, where leader epoch ${this.leaderEpoch} began`;
    return { code: "OFFSET_NOT_AVAILABLE", message: `${partitionKey(this.#log.id)}: ${detail}` };
  }

  /** Set while the end offset is withheld (`endUnknown`), and stays so until a follower joins the ISR. */
  get pendingEnd(): PendingEnd | undefined {
    if (this.#tooFewInSync === undefined || this.#highWatermark >= this.epochStart) return undefined;
    const awaitedBrokers = this.replicas.filter((id) => !this.inSyncReplicas.includes(id));
    return { highWatermark: this.#highWatermark, logEnd: this.epochStart, minInSync: this.#minInSync, awaitedBrokers };
  }

  get replicas(): readonly NodeId[] {
    return this.#state.replicas;
  }

  /** Whether a replica is outside the ISR. One that a reassignment is still adding does not count. */
  get isUnderReplicated(): boolean {
    return this.replicas.some((id) => !this.inSyncReplicas.includes(id) && !this.#state.addingReplicas?.includes(id));
  }

  /** The committed ISR. */
  get inSyncReplicas(): readonly NodeId[] {
    return this.#isr.committed;
  }

  /** Applies a replica set and ISR within this leader epoch, unless they are stale. */
  update(state: LeaderState): void {
    invariant(state.leaderEpoch === this.leaderEpoch, "a leadership got the ISR of another leader epoch");
    if (!this.#isr.update(state.partitionEpoch, state.inSyncReplicas)) return;
    this.#state = state;
    this.#recompute();
  }

  configure(config: TopicConfig): void {
    this.#config = config;
    this.#recompute();
  }

  /** Appends a produced batch in this leader epoch, and notifies the listeners. See `PartitionLog.appendAsLeader`. */
  append(batch: Uint8Array, nowMs: number, writeClass?: WriteClass): AppendResult {
    if (this.#resigned !== undefined)
      throw new InvariantError(`an append in epoch ${this.leaderEpoch} after the leadership ended`);
    const result = this.#log.appendAsLeader(batch, this.leaderEpoch, nowMs, writeClass);
    if (result.kind !== "appended") return result;
    for (const listener of this.#listeners)
      listener.appended(batch, result.baseOffset, (result.lastOffset + 1) as Offset);
    if (this.#config.durability === "replicated") this.#advanceHighWatermark();
    return result;
  }

  /** Appends batches of earlier epochs from a copy of this log, as `PartitionLog.appendAsFollower` does. */
  appendCopies(batches: Uint8Array): void {
    invariant(this.#resigned === undefined, "an append of copies after the leadership ended");
    this.#log.appendAsFollower(batches);
    const baseOffset = baseOffsetOf(batches, 0) as Offset;
    for (const listener of this.#listeners) listener.appended(batches, baseOffset, this.#log.logEnd);
  }

  /**
   * Calls `done`, possibly synchronously, once all records below `end` are committed.
   * @returns a cancellation handle if it has to wait.
   */
  whenCommitted(end: Offset, done: CommitCallback): CommitWait | undefined {
    if (end > this.#highWatermark) return this.#waiters.add(end, done);
    done(undefined);
    return undefined;
  }

  /** Announces a new log start offset to followers. */
  logStartRaised(): void {
    this.#announcedLogStart = this.#log.logStart;
    for (const listener of this.#listeners) listener.watermarksMoved();
  }

  /**
   * Calls `done`, possibly synchronously, once the maximal ISR has deleted the records below
   * `start`. A deposed leader never gets these confirmations, so it cannot ack a deletion that its
   * successor lacks.
   * @returns a function that cancels the wait.
   */
  whenDeleted(start: Offset, done: CommitCallback): () => void {
    const cancel = this.#deletions.add(start, done);
    if (this.#resigned === undefined) this.#settleDeletions();
    else this.#deletions.fail(this.#resigned);
    return cancel;
  }

  /**
   * Subscribes to this leader's events.
   * @returns a function that unsubscribes the listener.
   */
  listen(listener: LeadershipListener): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  /**
   * Replaces a follower's recorded offsets. The caller must drop reports from older streams or
   * epochs.
   * @returns whether the follower could join the ISR, or `awaitJoining` has to see its progress.
   */
  updateFollowerState(
    follower: NodeId,
    incarnation: string,
    { logEnd, durableEnd, logStart, cleanedOffset = offsetZero }: FollowerEnds,
  ): boolean {
    if (this.#resigned !== undefined) return false;
    let report = this.#reports.get(follower);
    if (report?.incarnation === incarnation) {
      if (report.logEnd !== logEnd) report.failedAppends = 0;
      report.logEnd = logEnd;
      report.durableEnd = durableEnd;
      report.logStart = logStart;
      report.cleanedOffset = cleanedOffset;
      report.isReplicating = true;
    } else {
      report = { incarnation, logEnd, durableEnd, logStart, cleanedOffset, isReplicating: true, failedAppends: 0 };
      this.#reports.set(follower, report);
      this.#refreshIsrReports();
    }
    this.onProgress?.();
    this.#advanceHighWatermark();
    this.#settleDeletions();
    if (cleanedOffset > 0 || this.#cleaning !== undefined) this.#updateCleaning();
    if (this.#isr.maximal.includes(follower) || !this.#state.replicas.includes(follower)) return false;
    const end = securedEnd(report, this.#config.durability);
    return this.#isCandidate(report) && (mayJoin(this, end) || this.#joining?.needsUpdate(follower, end) !== false);
  }

  /**
   * Notes that a follower has stopped replicating. Its offsets stay valid, but it cannot join the ISR until it
   * reports again.
   */
  followerDisconnected(follower: NodeId): void {
    const report = this.#reports.get(follower);
    if (report !== undefined) report.isReplicating = false;
    this.#joining?.forget(follower);
    this.#updateCleaning();
  }

  /**
   * Notes that a follower asks again for batches that it was sent.
   * @returns whether it should leave the ISR.
   */
  followerFailedToAppend(follower: NodeId): boolean {
    const report = this.#reports.get(follower);
    if (report !== undefined) report.failedAppends += 1;
    return isStuck(report) && this.#isr.committed.includes(follower);
  }

  /**
   * Records the current log end, which followers must reach within `replica.lag.time.max.ms` to stay in the ISR.
   * It removes no follower itself: `proposeIsr` does. It also tells followers if retention has raised the log
   * start. Call it `lagChecks` times per `replica.lag.time.max.ms`.
   */
  checkLag(): void {
    if (this.#log.logStart !== this.#announcedLogStart) this.logStartRaised();
    if (this.#pastEnds.length === lagChecks) this.#lagThreshold = this.#pastEnds.shift();
    this.#pastEnds.push(this.#log.logEnd);
  }

  /**
   * Returns the ISR change to request, if any. Until it is resolved, commits need both the old and the new
   * members.
   * @param fenced brokers not to add: writes would wait for them until the controller rejected the change
   * (KIP-841).
   * @param silent followers that hang. They are not added either, and dropped while min ISR holds, as are those
   * that cannot append.
   * @param demoted brokers that the controller has demoted as degraded (`unseatedBrokers`). They join and stay
   * only where they are needed.
   * @param slow those of them that `slowBrokers` lists.
   */
  proposeIsr(
    fenced: readonly NodeId[] = [],
    silent: readonly NodeId[] = [],
    demoted: readonly NodeId[] = [],
    slow: readonly NodeId[] = [],
  ): IsrProposal | undefined {
    if (this.#resigned !== undefined) return undefined;
    const { committed } = this.#isr;
    const members = desiredIsr({
      leader: this.#state.leader,
      replicas: this.#state.replicas,
      inSyncReplicas: committed,
      securedEndOf: (follower) => {
        const report = this.#reports.get(follower);
        const isAway = fenced.includes(follower) || silent.includes(follower);
        const counts = report !== undefined && (committed.includes(follower) || (this.#isCandidate(report) && !isAway));
        return counts ? securedEnd(report, this.#config.durability) : undefined;
      },
      highWatermark: this.#highWatermark,
      epochStart: this.epochStart,
      lagThreshold: this.#lagThreshold,
    });
    const blocking = members.filter((node) => silent.includes(node) || isStuck(this.#reports.get(node)));
    const responsive = withoutSilent(members, blocking, this.#minInSync);
    const request = this.#isr.propose(this.#seated(responsive, demoted, slow));
    invariant(
      request?.members.every((node) => this.#isr.maximal.includes(node)) ?? true,
      "a proposed member is missing from the maximal ISR",
    );
    if (request !== undefined) this.#refreshIsrReports();
    return request;
  }

  /**
   * Lets commits wait for the followers that would join if they were not a little behind; see {@link JoiningFollowers}.
   * Call after `proposeIsr`, with its fenced and silent brokers as `away`.
   */
  awaitJoining(clock: Clock, away: readonly NodeId[], demoted: readonly NodeId[], slow: readonly NodeId[]): void {
    const { maximal } = this.#isr;
    const outside = this.replicas.filter(
      (node) => !maximal.includes(node) && this.#reports.has(node) && this.#isCandidate(this.#reports.get(node)!),
    );
    if (this.#resigned !== undefined || (outside.length === 0 && this.#joining === undefined)) return;
    const present = [...maximal, ...outside].filter((node) => !away.includes(node));
    const seated = this.#seated(present, demoted, slow);
    const endOf = (node: NodeId) =>
      seated.includes(node) ? securedEnd(this.#reports.get(node)!, this.#config.durability) : undefined;
    this.#joining ??= new JoiningFollowers(clock, () => this.#advanceHighWatermark());
    this.#joining.update(new Map(outside.map((node) => [node, endOf(node)])), this.#log.logEnd, this.#lagThreshold);
    if (outside.length === 0) this.#joining = undefined;
  }

  handleIsrResponse(request: IsrProposal, response: IsrResponse): void {
    if (this.#isr.handleResponse(request, response)) this.#recompute();
  }

  /** Whether a replica, which may be this leader, has stored the records below `end` as a commit requires. */
  hasSecured(replica: NodeId, end: Offset): boolean {
    const ends = replica === this.#state.leader ? this.#log : this.#reports.get(replica);
    return ends !== undefined && securedEnd(ends, this.#config.durability) >= end;
  }

  /** The followers that the commit of the records below `end` is waiting for. */
  awaitedFollowers(end: Offset): readonly NodeId[] {
    if (this.#highWatermark >= end) return [];
    return this.#isr.maximal.filter((node) => node !== this.#state.leader && !this.hasSecured(node, end));
  }

  /** Whether the follower is in sync, replicating, and has all committed records from `from` on. */
  canServeReads(follower: NodeId, from: Offset): boolean {
    const report = this.#reports.get(follower);
    if (report?.isReplicating !== true || !this.#isr.committed.includes(follower)) return false;
    return report.logEnd >= this.#highWatermark && from >= (report.logStart ?? 0);
  }

  /** The incarnation that a follower has reported; undefined if it has not reported in this epoch. */
  incarnationOf(follower: NodeId): string | undefined {
    return this.#reports.get(follower)?.incarnation;
  }

  /** Ends the leadership and fails all waiters. Their writes may or may not survive. */
  resign(failure: Failure): void {
    if (this.#resigned !== undefined) return;
    this.#resigned = failure;
    this.#joining?.update(new Map(), this.#log.logEnd);
    this.#log.onDurable(undefined);
    this.#waiters.fail(failure);
    this.#deletions.fail(failure);
    for (const listener of this.#listeners) listener.ended();
  }

  get #minInSync(): number {
    return effectiveMinInSync(this.#config["min.insync.replicas"], this.#state);
  }

  #seated(members: readonly NodeId[], demoted: readonly NodeId[], slow: readonly NodeId[]): readonly NodeId[] {
    const assignment = { targetReplicas: [], ...this.#state };
    const seated = withoutDemoted(members, demoted, this.#config["min.insync.replicas"], assignment, slow);
    // Only the controller can take the leader itself out of the ISR.
    return members.filter((node) => node === assignment.leader || seated.includes(node));
  }

  /** Recomputes derived state after a change to the ISR, replicas or config. */
  #recompute(): void {
    const needed = this.#minInSync;
    // Count only the committed ISR: if a proposal were rejected, writes would have had too few
    // replicas.
    const { length } = this.#isr.committed;
    const message = `${length} of at least ${needed} replicas are in sync`;
    this.#tooFewInSync = length >= needed ? undefined : { code: "NOT_ENOUGH_REPLICAS", message };
    this.#refreshIsrReports();
    this.#advanceHighWatermark();
    this.#settleDeletions();
    this.#updateCleaning();
  }

  #updateCleaning(): void {
    if (this.#resigned !== undefined) return;
    const followers = this.#state.replicas.filter((node) => node !== this.#state.leader);
    const next = summarizeCleaning(this.#log.cleaning, followers, this.#reports);
    if (next?.targetOffset === this.#cleaning?.targetOffset && next?.cleanedByAll === this.#cleaning?.cleanedByAll)
      return;
    this.#cleaning = next;
    this.#log.noteReplicaCleaning(next);
    for (const listener of this.#listeners) listener.watermarksMoved();
  }

  /**
   * Whether a follower may be considered for the ISR. It must be replicating, have fsynced what was acked as
   * fsynced, and have applied all deletions.
   */
  #isCandidate({ isReplicating, logStart, durableEnd }: FollowerReport): boolean {
    if (this.#config.durability === "replicated" && durableEnd < this.#fsyncRequiredEnd) return false;
    return isReplicating && (logStart === undefined || logStart >= this.#log.logStart);
  }

  #settleDeletions(): void {
    if ((this.#resigned ?? this.#tooFewInSync) !== undefined) return;
    this.#deletions.release(this.#log.logStart, this.#isrReports);
  }

  #refreshIsrReports(): void {
    const { leader } = this.#state;
    this.#isrReports = this.#isr.maximal.filter((node) => node !== leader).map((node) => this.#reports.get(node));
  }

  #advanceHighWatermark(): void {
    if ((this.#resigned ?? this.#tooFewInSync) !== undefined) return;
    invariant(this.#isrReports.length >= this.#isr.maximal.length - 1, "a commit ignores a member of the maximal ISR");
    const secured = leastSecuredEnd(this.#log, this.#isrReports, this.#config.durability);
    // During a change to `replicated`, a process crash still loses what the log has not fsynced.
    let next =
      secured !== undefined && this.#log.isJournaled ? (Math.min(secured, this.#log.durableEnd) as Offset) : secured;
    if (next !== undefined && this.#joining !== undefined)
      for (const node of this.#joining.awaited.keys())
        next = Math.min(next, securedEnd(this.#reports.get(node)!, this.#config.durability)) as Offset;
    if (next === undefined || next <= this.#highWatermark) return;
    this.#highWatermark = next;
    if (this.#config.durability === "fsync" && next > this.#fsyncRequiredEnd) this.#fsyncRequiredEnd = next;
    this.#log.noteHighWatermark(next);
    this.#waiters.release(next);
    this.#advanced();
    for (const listener of this.#listeners) listener.watermarksMoved();
  }
}
