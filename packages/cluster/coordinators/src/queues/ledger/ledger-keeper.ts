// Keeps a coordinator's job ids, outcomes and results within their limits: samples the ends of the logs that its
// queues read, deletes what has expired, and decides when a leader must wait. Without any it has no timer.

import type { JobChange, JobClaims, LogBounds } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, failureOf, type PartitionId, partitionKey } from "@varve/model";
import { type Clock, type Timer, TimeSlicer } from "@varve/runtime";
import type { ReplicatedState } from "../../shard/index.ts";
import type { PartitionKey, QueueRecord } from "../coordinator/records.ts";
import type { ShardState } from "../coordinator/state.ts";
import { type Cleanup, type Expiry, expireEntries, expireNotes, expireResults, forgetFrom } from "./cleanup.ts";
import { type LedgerGroup, type LedgerPartition, unfinishedEntryBytes } from "./ledger-state.ts";
import { ledgerBlocksPerStepMax, ledgerLimits, sendTimeSlackMs } from "./limits.ts";
import { type Period, SendTimes } from "./send-times.ts";
import { isStarted, settingsOf, storedHead, storedPartition } from "./stored-queue.ts";

export interface LedgerOptions {
  readonly clock: Clock;
  image(): MetadataImage;
  /** Whether the coordinator can move job ids to disk when its memory is short. */
  canSpill?(): boolean;
  /** Whether further results, progress and logs fit neither the memory nor the disk. */
  isFullOfNotes?(): boolean;
  /**
   * Asks the partitions' leaders where their logs start and end. Omits partitions whose leaders do not
   * respond.
   */
  logBounds(ids: readonly PartitionId[]): Promise<readonly LogBounds[]>;
}

const sweepIntervalMs = 5_000;
/** How often a partition that stores results deletes its expired ones. */
const resultExpiryIntervalMs = 1_000;
/** The fraction of `entryBytesMax` from which a coordinator that cannot spill deletes outcomes early. */
const fullShare = 0.9;
/**
 * A coordinator that is short of memory deletes finished jobs' ids and outcomes early, until they take
 * only this fraction of their memory limit.
 */
const evictionTargetShare = 0.8;
/**
 * The multiple of the memory limit for job ids up to which a group's slowest partition may still add ids.
 * Ids expire only as that partition advances, so blocking it would block the group forever.
 */
const slowestPartitionShare = 1.125;
/**
 * How many records' timestamps the coordinator samples from a request to register job ids that it
 * rejects for lack of memory. It uses them to estimate how far behind the partition is.
 */
const rejectedRecordsNoted = 3;

/**
 * Bounds the state that one queue coordinator keeps for job ids, outcomes and results. While it can spill, it deletes
 * only what has expired. Otherwise it deletes outcomes and results early when *nearly full*. It never forgets an id
 * that an unread record may duplicate, since that job would run twice. So when *full*, it makes leaders wait.
 */
export class LedgerKeeper {
  /** By group id, the Unix time at which job results or outcomes were last deleted early for lack of memory. */
  readonly evictedAtMs: Map<string, number> = new Map();
  readonly #replicated: ReplicatedState<ShardState, QueueRecord>;
  readonly #options: LedgerOptions;
  /** The estimates of when each partition's records were sent, by group id and then by `partitionKey`. */
  readonly #times = new Map<string, Map<string, SendTimes>>();
  /** The monotonic time at which each partition last began to delete its expired results. */
  readonly #resultsExpiredMs = new WeakMap<LedgerPartition, number>();
  #timer: Timer | undefined;

  constructor(replicated: ReplicatedState<ShardState, QueueRecord>, options: LedgerOptions) {
    this.#replicated = replicated;
    this.#options = options;
    replicated.signal.addEventListener("abort", () => this.#timer?.cancel());
    this.changed();
  }

  /** The bytes that count against `entryBytesMax`: none while the coordinator can spill. */
  get limitedBytes(): number {
    if (this.#options.canSpill?.()) return 0;
    const { entryBytes, unfinished } = this.#replicated.state.ledger;
    // Waiting does not free the ids of delayed jobs. `shardFillOf` bounds them instead, by rejecting new jobs.
    const excessBytes = unfinished * unfinishedEntryBytes - evictionTargetShare * ledgerLimits.entryBytesMax;
    return entryBytes - Math.max(0, excessBytes);
  }

  /** Whether the notes in a leader's write are kept. Health reports the group if some are not. */
  keepsNotes(groupId: string, changes: readonly JobChange[]): boolean {
    if (!this.#options.isFullOfNotes?.()) return true;
    if (changes.some(({ result, cause, progress, log }) => result || cause || progress.length > 0 || log))
      this.evictedAtMs.set(groupId, this.#options.clock.wallMs());
    return false;
  }

  /** Schedules the periodic deletion of expired job ids, outcomes and results. Call after storing any of these. */
  changed(): void {
    const { state, signal } = this.#replicated;
    if (state.ledger.groups.size === 0 || state.ledger.deferred.size > 0 || signal.aborted) return;
    this.#timer ??= this.#options.clock.setTimer(sweepIntervalMs, () => {
      void this.#sweep()
        .catch(failureOf)
        .then(() => {
          this.#timer = undefined;
          this.changed();
        });
    });
  }

  /**
   * Deletes a partition's expired job results ahead of the periodic cleanup. Call after storing results. Deleting
   * early lets new results reuse the record keys of old ones, so that the next load reads fewer tombstones; see
   * `NoteSlots`.
   */
  resultsStored(key: PartitionKey): void {
    const { clock } = this.#options;
    const { state } = this.#replicated;
    const partition = state.ledger.partition(key);
    if (partition === undefined || state.ledger.deferred.size > 0) return;
    if (clock.monotonicMs() - (this.#resultsExpiredMs.get(partition) ?? -Infinity) < resultExpiryIntervalMs) return;
    this.#resultsExpiredMs.set(partition, clock.monotonicMs());
    const cleanup = expireResults(partition, settingsOf(state, key.groupId).resultRetentionMs, clock.wallMs());
    this.run(cleanup, () => isStarted(state, key)).catch(failureOf);
  }

  timesOf(key: PartitionKey): SendTimes {
    const ofGroup = this.#times.get(key.groupId) ?? new Map<string, SendTimes>();
    const times = ofGroup.get(partitionKey(key)) ?? new SendTimes();
    this.#times.set(key.groupId, ofGroup.set(partitionKey(key), times));
    return times;
  }

  /**
   * Checks that the coordinator has memory for a partition's new job ids.
   * @throws {ClusterError} POLICY_VIOLATION if it has not.
   */
  requireCapacity({ groupId, id, claims }: JobClaims, nowMs: number): void {
    const { ledger } = this.#replicated.state;
    const { entryBytesMax, guaranteedBytes } = ledgerLimits;
    if (this.limitedBytes < entryBytesMax || (ledger.groups.get(groupId)?.entryBytes ?? 0) < guaranteedBytes) return;
    const times = this.timesOf({ groupId, ...id });
    for (const { offset, timestamp } of claims.slice(0, rejectedRecordsNoted))
      times.note(times.sentMs(offset, timestamp, nowMs));
    const { key } = this.#slowest(groupId, true);
    const isSlowest = key === undefined || partitionKey(key) === partitionKey(id);
    if (isSlowest && this.limitedBytes < slowestPartitionShare * entryBytesMax) return;
    const topicName = key && this.#options.image().topics.get(key.topicId)?.name;
    const behind = isSlowest ? "" : `, and keeps them for the unread records of ${topicName}-${key.partition}`;
    const largest = this.#largestFirst()[0]?.groupId === groupId ? "this queue" : "another queue";
    const used = `${Math.round(ledger.entryBytes / 1_048_576)} MiB, mostly for ${largest}`;
    throw new ClusterError("POLICY_VIOLATION", `its coordinator is full of job ids (${used})${behind}`);
  }

  /**
   * Runs a cleanup of stored job ids, outcomes or results step by step, and resolves once all its records
   * are committed.
   * @param isWanted stops the cleanup when it turns false.
   * @throws {ClusterError} if the coordinator's log rejects the records.
   */
  async run(
    cleanup: Cleanup,
    isWanted: () => boolean,
    onStored?: (records: readonly QueueRecord[]) => void,
    slicer: TimeSlicer = new TimeSlicer(this.#options.clock),
  ): Promise<void> {
    const replicated = this.#replicated;
    let steps = 0;
    if (!isWanted()) return;
    for (const records of cleanup) {
      if (records.length > 0) {
        replicated.accept(records);
        onStored?.(records);
        steps += 1;
        if (steps % ledgerBlocksPerStepMax === 0) await replicated.committed();
      }
      if (slicer.shouldYield) await slicer.yieldNow();
      if (!isWanted()) break;
    }
    if (steps > 0) await replicated.committed();
  }

  async #sweep(): Promise<void> {
    const { state } = this.#replicated;
    const { ledger } = state;
    await this.#sample();
    // One budget, since many small partitions would each stay within their own.
    const slicer = new TimeSlicer(this.#options.clock);
    const run = (cleanup: Cleanup, isWanted: () => boolean) => this.run(cleanup, isWanted, undefined, slicer);
    for (const group of [...ledger.groups.values()]) {
      const expiry = this.#expiryOf(group, false);
      for (const partition of [...group.partitions.values()]) {
        const { key } = partition;
        // A leader that loads the partition cleans up by itself.
        const isDeleted = () => storedPartition(state, key) === undefined;
        await run(forgetFrom(state, key, 0), isDeleted);
        await run(expireEntries(state, partition, expiry), () => isStarted(state, key));
        await run(expireNotes(state, partition, expiry), () => isStarted(state, key));
      }
    }
    if (this.limitedBytes > fullShare * ledgerLimits.entryBytesMax) await this.#evictEntries();
    for (const groupId of this.#times.keys()) if (!state.groups.has(groupId)) this.#times.delete(groupId);
    for (const groupId of this.evictedAtMs.keys()) if (!state.groups.has(groupId)) this.evictedAtMs.delete(groupId);
  }

  /**
   * Frees memory by deleting the ids and outcomes of finished jobs that deduplication no longer needs,
   * largest group first. It alternates between a group's partitions, so that the oldest jobs go first.
   */
  async #evictEntries(): Promise<void> {
    const { state } = this.#replicated;
    const isFull = () => this.limitedBytes > evictionTargetShare * ledgerLimits.entryBytesMax;
    for (const group of this.#largestFirst()) {
      const expiry = this.#expiryOf(group, true);
      const cleanups = [...group.partitions.values()].map((partition) => expireEntries(state, partition, expiry));
      await this.run(roundRobin(cleanups), isFull, () => this.evictedAtMs.set(group.groupId, expiry.nowMs));
    }
  }

  async #sample(): Promise<void> {
    const { clock } = this.#options;
    const { state } = this.#replicated;
    const keys = [...state.ledger.groups.keys()].flatMap((groupId) => this.#partitionsOf(groupId));
    const ids = new Map(
      keys.map(({ topicId, partition }) => [partitionKey({ topicId, partition }), { topicId, partition }]),
    );
    const askedMs = Math.floor(clock.wallMs());
    const found = await this.#options.logBounds([...ids.values()]);
    const nowMs = Math.floor(clock.wallMs());
    const bounds = new Map(found.map((each) => [partitionKey(each.id), each]));
    const { topics } = this.#options.image();
    for (const key of keys) {
      const partition = topics.get(key.topicId)?.partitions.get(key.partition);
      if (partition !== undefined && partition.leader === undefined)
        this.timesOf(key).sampleOffline(partition.leaderEpoch, nowMs);
      const { highWatermark, logStart = 0 } = bounds.get(partitionKey(key)) ?? {};
      if (highWatermark === undefined) continue;
      // An empty log has nothing to read, wherever the group stands.
      const endOffset = highWatermark <= logStart ? Math.min(highWatermark, this.#readOffset(key)) : highWatermark;
      this.timesOf(key).sample(endOffset, askedMs, nowMs, this.#readOffset(key));
    }
  }

  #expiryOf({ groupId }: LedgerGroup, isFull: boolean): Expiry {
    const nowMs = this.#options.clock.wallMs();
    const horizonMs = Math.min(nowMs, this.#slowest(groupId, isFull).horizonMs);
    const settings = settingsOf(this.#replicated.state, groupId);
    return { ...settings, horizonMs, gap: this.#gap(groupId, settings.windowMs, isFull), nowMs, isFull };
  }

  /**
   * Finds a period in which none of the group's unread records was sent. No unread record can duplicate a
   * job sent well inside that period, so such jobs' ids can be forgotten. Without this, one partition
   * that is offline, or idle with old unread records, would force the coordinator to keep the ids of all
   * later jobs.
   */
  #gap(groupId: string, windowMs: number, trustsTimestamps: boolean): Period {
    let [fromMs, toMs] = [0, this.#options.clock.wallMs()];
    for (const key of this.#partitionsOf(groupId)) {
      const { idle } = this.timesOf(key);
      const horizonMs = this.#horizonMs(key, trustsTimestamps);
      // A shorter period cannot free an entry.
      const isLong = idle !== undefined && idle.toMs - idle.fromMs >= 2 * (windowMs + sendTimeSlackMs);
      if (isLong && horizonMs < idle.toMs) [fromMs, toMs] = [Math.max(fromMs, idle.fromMs), Math.min(toMs, idle.toMs)];
      else toMs = Math.min(toMs, horizonMs);
    }
    return { fromMs, toMs };
  }

  /** The group's partition with the oldest unread records, and the Unix time after which they were sent. */
  #slowest(groupId: string, trustsTimestamps: boolean): { key: PartitionKey | undefined; horizonMs: number } {
    const slowest = { key: undefined as PartitionKey | undefined, horizonMs: Number.POSITIVE_INFINITY };
    for (const key of this.#partitionsOf(groupId)) {
      const horizonMs = this.#horizonMs(key, trustsTimestamps);
      if (horizonMs < slowest.horizonMs) Object.assign(slowest, { key, horizonMs });
    }
    return slowest;
  }

  #horizonMs(key: PartitionKey, trustsTimestamps: boolean): number {
    const [times, readOffset] = [this.timesOf(key), this.#readOffset(key)];
    return trustsTimestamps ? times.estimatedMs(readOffset) : times.appendedAfterMs(readOffset);
  }

  #readOffset(key: PartitionKey): number {
    return storedHead(this.#replicated.state, key)?.readOffset ?? 0;
  }

  #partitionsOf(groupId: string): PartitionKey[] {
    const { topics } = this.#options.image();
    return [...(this.#replicated.state.groups.get(groupId)?.topics.keys() ?? [])].flatMap((topicId) =>
      [...(topics.get(topicId)?.partitions.keys() ?? [])].map((partition) => ({ groupId, topicId, partition })),
    );
  }

  #largestFirst(): LedgerGroup[] {
    return [...this.#replicated.state.ledger.groups.values()].sort((one, other) => other.entryBytes - one.entryBytes);
  }
}

function* roundRobin(cleanups: readonly Cleanup[]): Cleanup {
  const open = new Set(cleanups.map((cleanup) => cleanup[Symbol.iterator]()));
  while (open.size > 0) {
    for (const cleanup of open) {
      const step = cleanup.next();
      if (step.done) open.delete(cleanup);
      else yield step.value;
    }
  }
}
