// Fires the schedules, on the leader of their catalog shard. One catalog write advances the
// schedules that are due and stores their records as intents, which the outbox then delivers. That
// write is fenced, so a deposed leader fires nothing.

import type { CatalogService, CatalogUpdate, HostedTable } from "@varve/api";
import { failureOf, type PartitionId, scheduleLimits } from "@varve/model";
import { BatchBuilder, batchHeaderBytes } from "@varve/record";
import { sleep, type Timer, TimeSlicer } from "@varve/runtime";
import type { ScheduleContext } from "./context.ts";
import { CopiedTicks } from "./copied-ticks.ts";
import { DueTimes } from "./due-times.ts";
import { Outbox, putIntent, putProgress } from "./outbox.ts";
import { Schedule } from "./schedule.ts";
import {
  cursorOf,
  fullKey,
  type Intent,
  intentCodec,
  intentPrefix,
  nameOfSpec,
  type Progress,
  partitionKey,
  progressKey,
  progressOf,
  specCodec,
  specKey,
} from "./stored.ts";
import { Usage } from "./usage.ts";

/**
 * The longest that the scheduler sleeps. Timers run on the monotonic clock, so this bounds how long a step of the
 * wall clock goes unnoticed.
 */
const sleepMsMax = 1_000;
const retryMs = 250;
const retryMsMax = 10_000;
/**
 * How long the scheduler's write of its due records and progress may stall before that is reported. A change of
 * leader or controller can take this long.
 */
const quietStallMs = 5_000;
/** The most schedules that fire in one catalog write. Each adds up to two changes to the write. */
const schedulesPerWriteMax = 450;
const ticksPerWriteMax = 2_000;
/** The size of ticks, in bytes, at which one catalog write takes no more schedules. No batch exceeds it either. */
const writeBytesTarget = 524_288;

interface Loaded {
  readonly schedule: Schedule;
  /** The version of the stored entry that holds the schedule's definition. */
  readonly version: number;
  readonly bytes: number;
}

/** The due schedules' records and updated progress, which are collected for one catalog write. */
interface Firing {
  readonly nowMs: number;
  readonly progress: Map<string, Progress>;
  /** The batch of scheduled records for each partition, by `partitionKey`. */
  readonly batches: Map<string, { readonly id: PartitionId; readonly records: BatchBuilder }>;
  bytes: number;
  written: number;
  missed: number;
}

export class Scheduler implements CatalogService {
  readonly outbox: Outbox;
  readonly #context: ScheduleContext;
  readonly #table: HostedTable;
  readonly #loaded = new Map<string, Loaded>();
  readonly #copied: CopiedTicks;
  readonly #due = new DueTimes();
  /** By `partitionKey`, the due schedules that wait until that partition's previous intent is delivered. */
  readonly #waiting = new Map<string, Set<string>>();
  readonly usage: Usage = new Usage((key) => this.#table.get(key) !== undefined);
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;
  /** Whether the scheduler is loading or firing schedules. It sets its timer when that work ends. */
  #isBusy = true;
  /**
   * The attempts to store the schedules' due records: when the first began, on the monotonic clock, and why the
   * last failed.
   */
  #attempts: { readonly sinceMs: number; failure?: string } | undefined;

  constructor(context: ScheduleContext, table: HostedTable) {
    this.#context = context;
    this.#table = table;
    this.#copied = new CopiedTicks(context, table);
    this.outbox = new Outbox(context, table, (keys) => this.updated(keys));
    table.signal.addEventListener("abort", () => this.#timer?.cancel(), { once: true });
    this.#load().catch(failureOf);
  }

  get size(): number {
    return this.#loaded.size;
  }

  /** The Unix time at which the next schedule is due or tried again; Infinity if never. */
  get nextDueMs(): number {
    return this.#due.firstMs;
  }

  /** Why no schedule can fire, if the scheduler's write has been stalled for a while. */
  get problem(): string | undefined {
    const attempts = this.#attempts;
    if (attempts === undefined) return undefined;
    const hasLasted = this.#context.broker.clock.monotonicMs() - attempts.sinceMs >= quietStallMs;
    return hasLasted ? (attempts.failure ?? "a write to the catalog has not completed") : undefined;
  }

  *schedules(): Generator<readonly [Schedule, Progress]> {
    for (const [name, { schedule }] of this.#loaded) yield [schedule, this.#progressOf(name)];
  }

  updated(updates: readonly Pick<CatalogUpdate, "key">[]): void {
    for (const { key } of updates) {
      const name = nameOfSpec(key);
      if (name !== undefined) this.#enqueue(name);
    }
    this.#setTimer();
  }

  async #load(): Promise<void> {
    const { clock } = this.#context.broker;
    const { signal } = this.#table;
    const slicer = new TimeSlicer(clock);
    // An intent must not be sent before it is committed.
    while (await this.#table.confirm().catch(failureOf)) await sleep(clock, retryMs, signal);
    for (let after: string | undefined, more = true; more;) {
      const page = this.#table.list({ after });
      for (const { key, value } of page.entries) {
        const name = nameOfSpec(key);
        if (name !== undefined) this.#loadSchedule(name);
        else if (key.startsWith(intentPrefix)) this.#loadIntent(intentCodec.decode(value));
        else if (key.startsWith(fullKey)) this.usage.check(key);
        if (slicer.shouldYield) await slicer.yieldNow();
        signal.throwIfAborted();
      }
      after = page.entries.at(-1)?.key;
      more = page.more;
    }
    this.#isBusy = false;
    this.#setTimer();
    if (this.#copied.needsSearch) await this.#searchCopiedTicks();
  }

  #loadSchedule(name: string): void {
    const schedule = this.#current(name);
    if (schedule !== undefined && this.#copied.needsSearch) this.#copied.addSchedule(schedule, this.#progressOf(name));
    this.#enqueue(name);
  }

  #loadIntent(intent: Intent): void {
    if (this.#copied.needsSearch) this.#copied.addIntent(intent);
    else this.outbox.deliver(intent, true);
  }

  #searchCopiedTicks(): Promise<void> {
    return this.#copied.search({
      searched: (name) => {
        this.#enqueue(name);
        this.#setTimer();
      },
      resume: async (intent, isWritten) =>
        isWritten ? this.outbox.discard(intent) : this.outbox.deliver(intent, true),
      blocked: async (id, names, cause) => {
        await this.outbox.report(id, cause);
        for (const name of names) {
          const target = this.#current(name)?.target();
          if (target !== undefined && "id" in target && target.id.topicId === id.topicId)
            await this.outbox.report(target.id, cause);
        }
      },
      unblocked: (id) => void this.outbox.clearFailure(id).catch(failureOf),
      hasMoved: (name, cursorMs) => {
        const spec = this.#current(name)?.spec;
        return spec === undefined || cursorOf(spec, this.#progressOf(name)) > cursorMs;
      },
      isBefore: (name, tickMs) => (this.#current(name)?.nextTickMs(this.#progressOf(name)) ?? Infinity) <= tickMs,
    });
  }

  /** Returns the named schedule as it is stored now, which may be newer than the last change notification. */
  #current(name: string): Schedule | undefined {
    const entry = this.#table.get(specKey(name));
    const known = this.#loaded.get(name);
    if (entry?.version === known?.version) return known?.schedule;
    if (known !== undefined) this.usage.count(known.schedule.spec.user, -1, known.bytes);
    if (entry === undefined) return void this.#loaded.delete(name);
    const schedule = new Schedule(this.#context, name, specCodec.decode(entry.value));
    this.#loaded.set(name, { schedule, version: entry.version, bytes: entry.value.length });
    this.usage.count(schedule.spec.user, 1, entry.value.length);
    return schedule;
  }

  #progressOf(name: string): Progress {
    return progressOf(this.#table.get(progressKey(name)));
  }

  #enqueue(name: string, progress: Progress = this.#progressOf(name)): void {
    const schedule = this.#current(name);
    const tickMs = schedule?.spec.isPaused === false ? schedule.nextTickMs(progress) : undefined;
    if (tickMs === undefined) this.#due.delete(name);
    else this.#due.set(name, tickMs);
  }

  /** The time at which the scheduler next has a schedule to fire. */
  #nextWorkMs(): number {
    for (const partition of this.#waiting.keys()) if (!this.outbox.isBusy(partition)) return 0;
    return this.usage.nextChange() === undefined ? this.#due.firstMs : 0;
  }

  /**
   * Yields and removes the schedules that can fire: first those whose partition is free again, then those that are
   * due.
   */
  *#takeReady(nowMs: number): Generator<string> {
    for (const [partition, names] of this.#waiting) {
      if (this.outbox.isBusy(partition)) continue;
      for (const name of names) {
        names.delete(name);
        if (names.size === 0) this.#waiting.delete(partition);
        yield name;
        // The schedule is waiting again, so the partition's batch is full.
        if (this.#waiting.get(partition)?.has(name)) return;
      }
    }
    yield* this.#due.take(nowMs);
  }

  #setTimer(): void {
    if (this.#isBusy || this.#table.signal.aborted) return;
    const dueMs = this.#nextWorkMs();
    if (dueMs >= this.#timerMs) return;
    const { clock } = this.#context.broker;
    this.#timer?.cancel();
    this.#timerMs = dueMs;
    this.#timer = clock.setTimer(Math.max(0, Math.min(sleepMsMax, dueMs - clock.wallMs())), () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.#run().catch(failureOf);
    });
  }

  async #run(): Promise<void> {
    const { clock } = this.#context.broker;
    const { signal } = this.#table;
    this.#isBusy = true;
    while (this.#nextWorkMs() <= clock.wallMs()) {
      this.#attempts ??= { sinceMs: clock.monotonicMs() };
      const attempts = this.#attempts;
      try {
        signal.throwIfAborted();
        if (this.outbox.isReady) {
          await this.#fire();
          this.#attempts = undefined;
        } else await this.outbox.prepare();
      } catch (error) {
        attempts.failure = failureOf(error).message;
        await sleep(clock, retryMs, signal);
      }
    }
    this.#attempts = undefined;
    this.#isBusy = false;
    this.#setTimer();
  }

  /**
   * Stores the due schedules' records and progress in one catalog write. It reads and writes in one event
   * loop turn, so that no other write comes in between.
   */
  async #fire(): Promise<void> {
    const { broker, ticks } = this.#context;
    const slicer = new TimeSlicer(broker.clock);
    const nowMs = broker.clock.wallMs();
    const firing: Firing = { nowMs, progress: new Map(), batches: new Map(), bytes: 0, written: 0, missed: 0 };
    for (const name of this.#takeReady(nowMs)) {
      // A change can make a waiting schedule due as well.
      if (!firing.progress.has(name)) this.#add(firing, name);
      const { progress, bytes, written } = firing;
      const isFull = progress.size >= schedulesPerWriteMax || bytes >= writeBytesTarget || written >= ticksPerWriteMax;
      if (isFull || slicer.shouldYield) break;
    }
    const intents = Array.from(firing.batches.values(), ({ id, records }) => this.outbox.intentOf(id, records));
    const changes = intents.map(putIntent);
    for (const [name, progress] of firing.progress) {
      changes.push(putProgress(name, progress));
      this.#enqueue(name, progress);
    }
    const fullChange = this.usage.nextChange();
    if (fullChange !== undefined) changes.push(fullChange);
    if (changes.length === 0) return slicer.yieldNow();
    try {
      await this.#table.write(changes);
    } catch (error) {
      // Either nothing has changed, or the shard is unloaded.
      this.#table.signal.throwIfAborted();
      this.outbox.retireProducer();
      for (const name of firing.progress.keys()) this.#enqueue(name);
      throw error;
    }
    ticks.add(firing.written, { result: "fired" });
    ticks.add(firing.missed, { result: "missed" });
    for (const intent of intents) this.outbox.deliver(intent, false);
  }

  /**
   * Adds the records of a schedule's due firings to the pending write, or queues the schedule again for when it
   * may be able to write.
   */
  #add(firing: Firing, name: string): void {
    const { nowMs, batches } = firing;
    const schedule = this.#current(name);
    if (schedule === undefined || schedule.spec.isPaused || this.#copied.isUnsearched(name)) return;
    const before = this.#progressOf(name);
    const dueMs = schedule.nextTickMs(before);
    if (dueMs === undefined) return;
    if (dueMs > nowMs) return this.#due.set(name, dueMs);
    const target = schedule.target();
    if ("code" in target)
      return this.#due.set(name, nowMs + retryMs + Math.min(retryMsMax, Math.floor((nowMs - dueMs) / 4)));
    const copied = this.#copied.nextRun(schedule, before);
    const caughtUp = copied && schedule.withCopied(before, copied, nowMs);
    if (caughtUp !== undefined) return void firing.progress.set(name, caughtUp);
    // After a growth, the schedule's last ticks may still be on their way to its former partition.
    const partition = this.outbox.partitionOf(name) ?? partitionKey(target.id);
    const bytesMax = Math.min(target.batchBytesMax, writeBytesTarget);
    let records = batches.get(partition)?.records;
    const capacity = Math.floor(
      (bytesMax - Math.max(batchHeaderBytes, records?.sizeBytes ?? 0)) / schedule.recordBytes,
    );
    if (capacity === 0 || this.outbox.isBusy(partition))
      return void this.#waiting.set(partition, (this.#waiting.get(partition) ?? new Set<string>()).add(name));

    const progress = schedule.withMissed(before, nowMs);
    const untilMs = copied === undefined ? nowMs : Math.min(nowMs, copied.firstMs - 1);
    const ticksMs = schedule.ticksAfter(progress, untilMs, Math.min(capacity, scheduleLimits.catchUpMax));
    const { key = null, value = null } = schedule.spec.definition;
    for (const tickMs of ticksMs) {
      if (records === undefined) {
        records = new BatchBuilder({ bytesTarget: bytesMax, bytesMax }, this.#context.broker.compression);
        batches.set(partition, { id: target.id, records });
      }
      records.append(nowMs, key, value, schedule.headersAt(tickMs, false));
    }
    const lastTickMs = ticksMs.at(-1) ?? progress.lastTickMs;
    firing.progress.set(name, { ...progress, runs: progress.runs + ticksMs.length, lastTickMs });
    firing.bytes += ticksMs.length * schedule.recordBytes;
    firing.written += ticksMs.length;
    firing.missed += progress.missedTicks - before.missedTicks;
  }
}
