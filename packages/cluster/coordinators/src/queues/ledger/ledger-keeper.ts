// Keeps a shard's ledger within its limits: samples the ends of the logs that its queues read, deletes
// what has expired, and decides when a leader must wait. Without entries it has no timer.

import type { JobClaims, LogBounds } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, failureOf, type PartitionId, partitionKey } from "@varve/model";
import { type Clock, type Timer, TimeSlicer } from "@varve/runtime";
import type { ReplicatedState } from "../../shard/index.ts";
import type { PartitionKey, QueueRecord } from "../coordinator/records.ts";
import type { ShardState } from "../coordinator/state.ts";
import { type Cleanup, type Expiry, evictNotes, expireEntries, expireNotes, forgetFrom } from "./cleanup.ts";
import type { LedgerGroup } from "./ledger-state.ts";
import { ledgerBlocksPerStepMax, ledgerLimits, sendTimeSlackMs } from "./limits.ts";
import { type Period, SendTimes } from "./send-times.ts";
import { isStarted, settingsOf, storedHead, storedPartition } from "./stored-queue.ts";

export interface LedgerOptions {
  readonly clock: Clock;
  image(): MetadataImage;
  /** Omits the partitions whose leaders do not respond. */
  logBounds(ids: readonly PartitionId[]): Promise<readonly LogBounds[]>;
}

const sweepIntervalMs = 5_000;
/** The shares of a limit at which early deletion begins and ends. */
const fullShare = 0.9;
const evictionTargetShare = 0.8;
/** The partition that is furthest behind may exceed the limit, since entries expire only as it advances. */
const slowestPartitionShare = 1.125;
/** Between sweeps, notes may exceed their limit by this much. Further ones are dropped. */
const noteBurstShare = 1.5;
/** Of a rejected request, only the first records tell where its partition stands. */
const rejectedRecordsNoted = 3;

export class LedgerKeeper {
  /** When results or endings of a group were last deleted early. */
  readonly evictedAtMs: Map<string, number> = new Map();
  readonly #replicated: ReplicatedState<ShardState, QueueRecord>;
  readonly #options: LedgerOptions;
  /** By group and `partitionKey`. */
  readonly #times = new Map<string, Map<string, SendTimes>>();
  #timer: Timer | undefined;
  #isEvicting = false;
  /** What the last eviction could not bring within the limit, since flows need it. Each sweep forgets it. */
  #unevictableBytes = 0;

  constructor(replicated: ReplicatedState<ShardState, QueueRecord>, options: LedgerOptions) {
    this.#replicated = replicated;
    this.#options = options;
    replicated.signal.addEventListener("abort", () => this.#timer?.cancel());
    this.changed();
  }

  get hasNoteCapacity(): boolean {
    return this.#replicated.state.ledger.noteBytes < noteBurstShare * ledgerLimits.noteBytesMax;
  }

  /** Call after the ledger has grown. */
  changed(): void {
    const { state, signal } = this.#replicated;
    if (state.ledger.groups.size === 0 || signal.aborted) return;
    if (state.ledger.noteBytes > ledgerLimits.noteBytesMax && this.#unevictableBytes === 0)
      this.#evictNotes().catch(failureOf);
    this.#timer ??= this.#options.clock.setTimer(sweepIntervalMs, () => {
      void this.#sweep()
        .catch(failureOf)
        .then(() => {
          this.#timer = undefined;
          this.changed();
        });
    });
  }

  timesOf(key: PartitionKey): SendTimes {
    const ofGroup = this.#times.get(key.groupId) ?? new Map<string, SendTimes>();
    const times = ofGroup.get(partitionKey(key)) ?? new SendTimes();
    this.#times.set(key.groupId, ofGroup.set(partitionKey(key), times));
    return times;
  }

  /** @throws {ClusterError} POLICY_VIOLATION */
  requireCapacity({ groupId, id, claims }: JobClaims, nowMs: number): void {
    const { ledger } = this.#replicated.state;
    const { entryBytesMax, guaranteedBytes } = ledgerLimits;
    if (ledger.entryBytes < entryBytesMax || (ledger.groups.get(groupId)?.entryBytes ?? 0) < guaranteedBytes) return;
    const times = this.timesOf({ groupId, ...id });
    for (const { offset, timestamp } of claims.slice(0, rejectedRecordsNoted))
      times.note(times.sentMs(offset, timestamp, nowMs));
    const { key } = this.#slowest(groupId, true);
    const isSlowest = key === undefined || partitionKey(key) === partitionKey(id);
    if (isSlowest && ledger.entryBytes < slowestPartitionShare * entryBytesMax) return;
    const topicName = key && this.#options.image().topics.get(key.topicId)?.name;
    const behind = isSlowest ? "" : `, and keeps them for the unread records of ${topicName}-${key.partition}`;
    const largest = this.#largestFirst()[0]?.groupId === groupId ? "this queue" : "another queue";
    const used = `${Math.round(ledger.entryBytes / 1_048_576)} MiB, mostly for ${largest}`;
    throw new ClusterError("POLICY_VIOLATION", `its coordinator is full of job ids (${used})${behind}`);
  }

  /**
   * Stores the records of each step, and resolves once they are committed.
   * @param isWanted stops the cleanup when it turns false.
   * @throws {ClusterError} as `ReplicatedState.accept`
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
    this.#unevictableBytes = 0;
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
    if (ledger.entryBytes > fullShare * ledgerLimits.entryBytesMax) await this.#evictEntries();
    for (const groupId of this.#times.keys()) if (!state.groups.has(groupId)) this.#times.delete(groupId);
    for (const groupId of this.evictedAtMs.keys()) if (!state.groups.has(groupId)) this.evictedAtMs.delete(groupId);
  }

  /** Deletes what de-duplication no longer needs. The partitions take turns, so the oldest entries go first. */
  async #evictEntries(): Promise<void> {
    const { state } = this.#replicated;
    const isFull = () => state.ledger.entryBytes > evictionTargetShare * ledgerLimits.entryBytesMax;
    for (const group of this.#largestFirst()) {
      const expiry = this.#expiryOf(group, true);
      const cleanups = [...group.partitions.values()].map((partition) => expireEntries(state, partition, expiry));
      await this.run(roundRobin(cleanups), isFull, () => this.evictedAtMs.set(group.groupId, expiry.nowMs));
    }
  }

  async #evictNotes(): Promise<void> {
    if (this.#isEvicting) return;
    this.#isEvicting = true;
    const onEvict = (groupId: string) => this.evictedAtMs.set(groupId, this.#options.clock.wallMs());
    try {
      await this.run(evictNotes(this.#replicated.state, fullShare * ledgerLimits.noteBytesMax, onEvict), () => true);
      this.#unevictableBytes = Math.max(0, this.#replicated.state.ledger.noteBytes - ledgerLimits.noteBytesMax);
    } finally {
      this.#isEvicting = false;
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
   * A period in which none of the unread records was sent. It keeps a partition that is offline, or
   * idle with old unread records, from holding the entries of all later jobs.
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

  /** The partition with the oldest unread records. */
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
