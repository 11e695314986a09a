// What is done to logs from time to time: old segments go, forgotten producers leave, what lies on the disk is read and checked. One log
// after the other, with turns for everybody else between them.

import { ClusterError } from "@varve/model";
import { type Clock, type Logger, stepBudgetMs, type Timer, turn } from "@varve/runtime";
import type { LogCleaner } from "./compaction/log-cleaner.ts";
import { mayPass } from "./disk-verdict.ts";
import type { JournaledLog } from "./journaled-log.ts";
import { isUnreadable } from "./persistent-reads.ts";
import { unreadableMsMax } from "./segments/unreadable-end.ts";

/** What is done to one log may take so long before the next one has its turn beside it: its folder may stand still. */
export const stepMsMax = 5_000;
/** How often the scrub reads a little. */
export const scrubStepMs = 1_000;
/** Between two readings of everything, and before the first where what is damaged cannot be helped. */
export const scrubRestMs = 86_400_000;
/** Before the first where others have copies: what was damaged while nobody looked is to be whole again soon. */
export const scrubFirstMs = 10_000;

export interface MaintenanceOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logs: () => Iterable<JournaledLog>;
  readonly cleaner: LogCleaner | undefined;
  readonly retentionCheckMs: number;
  readonly checkSpace: () => void;
  readonly scrubBytesPerSecond: number;
  readonly hasPeers?: boolean;
  readonly onFailure: (error: unknown) => void;
}

/** What a step of the scrub leaves of a log. "done": it is through, or cannot be read on for now. */
type Scrubbed = "more" | "done" | "unreadable";

export class Maintenance {
  readonly #options: MaintenanceOptions;
  readonly #timers = new Set<Timer>();
  readonly #running = new Set<Promise<void>>();
  /** Whose old segments are going. */
  readonly #retaining = new Map<JournaledLog, Promise<void>>();
  /** Of which a little is being read. */
  readonly #scrubbing = new Map<JournaledLog, Promise<void>>();
  #isClosed = false;

  constructor(options: MaintenanceOptions) {
    this.#options = options;
  }

  start(): void {
    this.#every(this.#options.retentionCheckMs, () => this.#retain());
    const { cleaner } = this.#options;
    if (cleaner !== undefined) this.#every(cleaner.backoffMs, () => cleaner.run());
    const firstMs = this.#options.hasPeers === true ? scrubFirstMs : scrubRestMs;
    if (this.#options.scrubBytesPerSecond > 0) this.#after(firstMs, () => this.#scrubAll());
  }

  /** Resolves when nothing of it runs any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    await Promise.all([...this.#running, ...this.#retaining.values(), ...this.#scrubbing.values()]);
  }

  async #retain(): Promise<void> {
    const { clock } = this.#options;
    this.#options.checkSpace();
    const nowMs = clock.wallMs();
    let budgetEndsMs = clock.monotonicMs() + stepBudgetMs;
    for (const log of [...this.#options.logs()]) {
      if (this.#isClosed) return;
      if (log.offline !== undefined || this.#retaining.has(log)) continue;
      await this.#patiently(this.#retaining, log, unlessOffline(log.retain(nowMs)));
      log.segments.expireProducers(clock.monotonicMs());
      if (clock.monotonicMs() < budgetEndsMs) continue;
      await turn(clock);
      budgetEndsMs = clock.monotonicMs() + stepBudgetMs;
    }
  }

  /** Resolves when the work is done or has failed, or after `stepMsMax`; until it ends, the log is in `busy`. */
  #patiently(busy: Map<JournaledLog, Promise<void>>, log: JournaledLog, work: Promise<void>): Promise<void> {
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

  /** Reads a little of everything, one log after the other, then rests. */
  async #scrub(logs: Iterator<JournaledLog>, present: JournaledLog | undefined, isSecondTry = false): Promise<void> {
    const log = present ?? (logs.next().value as JournaledLog | undefined);
    if (log === undefined) return this.#after(scrubRestMs, () => this.#scrubAll());
    const scrubbed = log.offline !== undefined || this.#scrubbing.has(log) ? "done" : await this.#scrubStep(log);
    // Nobody else reads a follower's log, and only a second failure tells a bad sector at its end from a bad moment.
    if (scrubbed === "unreadable" && !isSecondTry) this.#after(unreadableMsMax, () => this.#scrub(logs, log, true));
    else this.#after(scrubStepMs, () => this.#scrub(logs, scrubbed === "more" ? log : undefined));
  }

  async #scrubStep(log: JournaledLog): Promise<Scrubbed> {
    const { scrubBytesPerSecond, logger } = this.#options;
    let scrubbed: Scrubbed = "done";
    const read = async () => {
      try {
        scrubbed = (await log.scrub((scrubBytesPerSecond * scrubStepMs) / 1000)) ? "done" : "more";
      } catch (error) {
        if (!mayPass(error)) throw error;
        if (isUnreadable(error)) scrubbed = "unreadable";
        logger.warn("the scrub could not read a segment", { error });
      }
    };
    await this.#patiently(this.#scrubbing, log, read());
    return scrubbed;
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

/** A log that goes offline or is dropped meanwhile, or that the disk refuses for now, is nobody's failure. */
async function unlessOffline(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof ClusterError) && !mayPass(error)) throw error;
  }
}
