// Schedules retention, producer expiry, compaction, the background scrub and the closing of unused
// files, one log at a time.

import { ClusterError, type PartitionId } from "@varve/model";
import { type Clock, deletionTimeMs, type Logger, stepBudgetMs, type Timer, turn } from "@varve/runtime";
import type { WriteFiles } from "../descriptors/write-files.ts";
import { isTransient } from "../io/disk-errors.ts";
import { isUnreadable } from "../io/read-retries.ts";
import type { CompactionGate, ExpiryGate } from "../log-store.ts";
import type { JournaledLog } from "../partition-log/journaled-log.ts";
import { unreadableMsMax } from "../segments/state/unreadable-end.ts";
import type { LogCleaner } from "./log-cleaner.ts";

/** How long maintenance waits for one log before it moves on to the next, in case that log's I/O hangs. */
export const stepMsMax = 5_000;
/** The interval between the steps of the scrub, the background search for corruption. */
export const scrubStepMs = 1_000;
/**
 * The fewest bytes that each log counts toward the read rate of the background search for corruption (the scrub),
 * since it costs an open and a seek.
 */
export const scrubbedLogBytesMin = 16_384;
/**
 * The interval between two background searches of all logs for corruption (scrubs). A single node, which cannot
 * repair, also waits this long for the first.
 */
export const scrubIntervalMs = 86_400_000;
/**
 * The delay before the first background search for corruption (scrub) on a broker with peers. It is short, to
 * repair corruption from while the broker was down.
 */
export const scrubFirstMs = 10_000;
/**
 * The interval at which unused segment files are closed, while many are open. A log gives up its descriptor after
 * one to two intervals without a write.
 */
export const unusedFileCheckMs = 30_000;
/**
 * By how much a log must exceed its size limit for retention to run before the periodic check. So small segments
 * cost no extra work.
 */
const earlyExcessBytesMin = 8_388_608;
/**
 * Retention runs early only if the check interval is at most this, the default. An operator who sets a longer one
 * wants to hold retention back, as after a restore.
 */
const earlyCheckIntervalMsMax = 300_000;

export interface MaintenanceOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logs: () => Iterable<JournaledLog>;
  readonly cleaner: LogCleaner | undefined;
  readonly writeFiles: WriteFiles;
  readonly retentionCheckMs: number;
  readonly checkSpace: () => void;
  readonly scrubBytesPerSecond: number;
  readonly hasPeers?: boolean;
  readonly onFailure: (error: unknown) => void;
}

interface ScrubOutcome {
  /**
   * Whether the background search for corruption has more of this log to read, is done with it, or found it
   * unreadable. "done" also covers a log that has to be skipped for now.
   */
  readonly kind: "more" | "done" | "unreadable";
  readonly readBytes: number;
}

export class Maintenance {
  /** Returns the function that limits a log's retention, if it has one. See `LogStore.gateExpiry`. */
  gateOf: ((id: PartitionId) => ExpiryGate | undefined) | undefined;
  compactionGate: CompactionGate | undefined;
  readonly #options: MaintenanceOptions;
  readonly #timers = new Set<Timer>();
  readonly #running = new Set<Promise<void>>();
  /** The running retention checks, by log. */
  readonly #retaining = new Map<JournaledLog, Promise<void>>();
  /** The running background reads that check logs for corruption (the scrub), by log. */
  readonly #scrubbing = new Map<JournaledLog, Promise<void>>();
  #isClosingUnused = false;
  #isClosed = false;

  constructor(options: MaintenanceOptions) {
    this.#options = options;
  }

  start(): void {
    this.#every(this.#options.retentionCheckMs, () => this.#retain());
    const { cleaner, writeFiles } = this.#options;
    writeFiles.onCrowded = () => this.#closeUnusedLater();
    this.#closeUnusedLater();
    if (cleaner !== undefined) this.#every(cleaner.backoffMs, () => cleaner.run(this.compactionGate));
    const firstMs = this.#options.hasPeers === true ? scrubFirstMs : scrubIntervalMs;
    if (this.#options.scrubBytesPerSecond > 0) this.#after(firstMs, () => this.#scrubAll());
  }

  /** Applies retention to one log now, since a flood could fill the disk before the periodic check. */
  retainEarly(log: JournaledLog | undefined, excessBytes: number): void {
    if (log === undefined || excessBytes < earlyExcessBytesMin) return;
    if (this.#options.retentionCheckMs > earlyCheckIntervalMsMax) return;
    this.#after(0, async () => {
      if (this.#mayRetain(log)) await this.#retainLog(log, deletionTimeMs(this.#options.clock));
    });
  }

  /** Resolves when all running tasks have finished. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    await Promise.all([...this.#running, ...this.#retaining.values(), ...this.#scrubbing.values()]);
  }

  #closeUnusedLater(): void {
    const { writeFiles } = this.#options;
    if (this.#isClosingUnused || !writeFiles.isCrowded) return;
    this.#isClosingUnused = true;
    this.#after(unusedFileCheckMs, async () => {
      await writeFiles.closeUnused(() => this.#isClosed);
      this.#isClosingUnused = false;
      this.#closeUnusedLater();
    });
  }

  async #retain(): Promise<void> {
    const { clock } = this.#options;
    this.#options.checkSpace();
    const nowMs = deletionTimeMs(clock);
    let budgetEndsMs = clock.monotonicMs() + stepBudgetMs;
    for (const log of [...this.#options.logs()]) {
      if (this.#isClosed) return;
      if (!this.#mayRetain(log)) continue;
      await this.#retainLog(log, nowMs);
      log.segments.expireProducers(clock.monotonicMs());
      if (clock.monotonicMs() < budgetEndsMs) continue;
      await turn(clock);
      budgetEndsMs = clock.monotonicMs() + stepBudgetMs;
    }
  }

  #mayRetain(log: JournaledLog): boolean {
    return log.offline === undefined && !this.#retaining.has(log);
  }

  #retainLog(log: JournaledLog, nowMs: number): Promise<void> {
    return this.#waitBounded(this.#retaining, log, unlessOffline(log.retain(nowMs, this.gateOf?.(log.id))));
  }

  /**
   * Waits for a maintenance task on one log, but for at most `stepMsMax`. The log stays in the map `busy` until
   * the task settles.
   */
  #waitBounded(busy: Map<JournaledLog, Promise<void>>, log: JournaledLog, work: Promise<void>): Promise<void> {
    const { clock, onFailure } = this.#options;
    return new Promise((resolve) => {
      const timer = clock.setTimer(stepMsMax, resolve);
      const ended = work.catch(onFailure).finally(() => {
        busy.delete(log);
        timer.cancel();
        resolve();
      });
      busy.set(log, ended);
    });
  }

  #scrubAll(): Promise<void> {
    return this.#scrub(this.#options.logs()[Symbol.iterator](), undefined);
  }

  /** Checks as many logs for corruption as one step's bytes allow, and schedules the next step. */
  async #scrub(logs: Iterator<JournaledLog>, current: JournaledLog | undefined, isSecondTry = false): Promise<void> {
    let leftBytes = (this.#options.scrubBytesPerSecond * scrubStepMs) / 1000;
    for (let isFirst = true; leftBytes > 0 && !this.#isClosed; isFirst = false) {
      const log = (isFirst ? current : undefined) ?? (logs.next().value as JournaledLog | undefined);
      if (log === undefined) return this.#after(scrubIntervalMs, () => this.#scrubAll());
      const { kind, readBytes } = await this.#scrubLog(log, leftBytes);
      if (kind === "more") return this.#after(scrubStepMs, () => this.#scrub(logs, log));
      // Only the scrub reads a follower's log, and it takes a second failure to tell a bad sector at
      // the log end from a transient error.
      if (kind === "unreadable" && !(isFirst && isSecondTry))
        return this.#after(unreadableMsMax, () => this.#scrub(logs, log, true));
      leftBytes -= Math.max(readBytes, scrubbedLogBytesMin);
      // An empty log needs no I/O, so nothing else would yield.
      if (readBytes === 0) await turn(this.#options.clock);
    }
    this.#after(scrubStepMs, () => this.#scrub(logs, undefined));
  }

  async #scrubLog(log: JournaledLog, bytesMax: number): Promise<ScrubOutcome> {
    let outcome: ScrubOutcome = { kind: "done", readBytes: 0 };
    if (log.offline !== undefined || this.#scrubbing.has(log)) return outcome;
    const read = async () => {
      try {
        const { reachedEnd, readBytes } = await log.scrub(bytesMax);
        outcome = { kind: reachedEnd ? "done" : "more", readBytes };
      } catch (error) {
        if (!isTransient(error)) throw error;
        if (isUnreadable(error)) outcome = { kind: "unreadable", readBytes: 0 };
        this.#options.logger.warn("the scrub could not read a segment", { error });
      }
    };
    await this.#waitBounded(this.#scrubbing, log, read());
    return outcome;
  }

  #every(ms: number, work: () => Promise<void>): void {
    this.#after(ms, async () => {
      await work();
      this.#every(ms, work);
    });
  }

  #after(ms: number, work: () => Promise<void>): void {
    if (this.#isClosed) return;
    const timer = this.#options.clock.setTimer(ms, () => {
      this.#timers.delete(timer);
      const running: Promise<void> = work()
        .catch(this.#options.onFailure)
        .finally(() => this.#running.delete(running));
      this.#running.add(running);
    });
    this.#timers.add(timer);
  }
}

/** Ignores transient disk errors, and errors from a log that went offline or was dropped. */
async function unlessOffline(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof ClusterError) && !isTransient(error)) throw error;
  }
}
