// Ends a store's I/O: with a clean-shutdown marker, without one, or at once after a fatal disk error.

import type { Failure } from "@varve/model";
import type { DiskError } from "@varve/runtime";
import { writeCleanMarker } from "../directory/clean-marker.ts";
import { settleUnlessFatal } from "../io/disk-errors.ts";
import { logsAtOnce } from "../io/map-concurrently.ts";
import type { Journal } from "../journal/journal.ts";
import type { LogStore } from "../log-store.ts";
import type { JournaledLog } from "../partition-log/journaled-log.ts";
import { clearLostLogs } from "../recovery/lost-logs.ts";
import { releaseHandles } from "../segments/state/context.ts";
import type { CheckpointWriter } from "./checkpoint-writer.ts";
import type { LogCreator } from "./log-creator.ts";
import type { Maintenance } from "./maintenance.ts";
import type { OpenedDirectory } from "./opened-directory.ts";
import type { SpaceMonitor } from "./space-monitor.ts";

export interface StoreShutdownOptions {
  readonly opened: OpenedDirectory;
  readonly store: Pick<LogStore, "lostLogs" | "mayLackUnsynced">;
  /** The store's own map of its logs, by partition key. */
  readonly logs: ReadonlyMap<string, JournaledLog>;
  /** The store's own map of the logs that are being created or deleted, by partition key. */
  readonly changing: ReadonlyMap<string, Promise<unknown>>;
  readonly journal: Journal;
  readonly space: SpaceMonitor;
  readonly maintenance: Maintenance;
  readonly creator: LogCreator;
  readonly checkpoints: CheckpointWriter;
}

export class StoreShutdown {
  readonly #options: StoreShutdownOptions;
  #abort: ((error: DiskError) => void) | undefined;

  constructor(options: StoreShutdownOptions) {
    this.#options = options;
  }

  /** Makes a running clean shutdown fail with a disk error that would otherwise block it. */
  abort(error: DiskError): void {
    this.#abort?.(error);
  }

  async cleanly(): Promise<void> {
    const { opened, store, journal, space, creator, checkpoints } = this.#options;
    const { ports, generation } = opened;
    // A transient disk error could block shutdown indefinitely, so retry only once.
    const stuck = new Promise<never>((_, reject) => {
      this.#abort = reject;
    });
    if (journal.isStuck) journal.retryFreeing();
    await Promise.race([stuck, this.#quiesce()]);
    space.close();
    await creator.clear();
    const logs = [...this.#options.logs.values()];
    await closeAll(logs, logsAtOnce(ports.disk, logs.length));
    await opened.context.deferral.removeBallast();
    await journal.close();
    const lastLsn = journal.nextLsn - 1;
    for (const { partition } of logs)
      partition.savedUpTo({ position: partition.segments.position, coveredLsn: lastLsn });
    await checkpoints.save(() => lastLsn + 1);
    const marker = { generation: generation.number, lastLsn, mayLackUnsynced: store.mayLackUnsynced };
    if (opened.recovery.lost.length > 0 && store.lostLogs.length === 0) await clearLostLogs(ports.disk);
    await writeCleanMarker(ports.disk, marker, ports.compression);
  }

  /**
   * Shuts down without the clean-shutdown marker. Waits for all I/O, so that none races with the directory's next
   * owner.
   */
  async uncleanly(cause: DiskError): Promise<void> {
    const { opened, changing, journal, maintenance, checkpoints } = this.#options;
    // No acked data is lost; the next startup just has to run recovery.
    opened.ports.logger.warn("closed without a clean-shutdown marker; the next startup will run recovery", {
      error: cause,
    });
    const failure: Failure = { code: "BROKER_NOT_AVAILABLE", message: "the broker is shutting down" };
    const abandoned = this.abandon(failure);
    await Promise.allSettled([abandoned, opened.context.deferral.stop(), maintenance.close(), ...changing.values()]);
    const logs = [...this.#options.logs.values()];
    // Includes logs whose creation has only just finished.
    for (const log of logs) log.takeOffline(failure);
    await Promise.allSettled([checkpoints.latest, ...logs.map((log) => log.quiesce())]);
    await Promise.allSettled([releaseHandles(opened.context), journal.close()]);
  }

  /** Takes all logs offline and rejects waiters. Resolves when the journal's I/O has finished. */
  abandon(failure: Failure): Promise<void> {
    const { opened, logs, journal, space } = this.#options;
    const ended = journal.fail();
    void opened.context.deferral.stop();
    space.close();
    for (const log of logs.values()) log.takeOffline(failure);
    return ended;
  }

  /**
   * Waits for the pending changes of all logs and of the journal. It waits for the logs concurrently: one may need
   * journal space that another keeps in use, and only that other log's error can abort the wait.
   */
  async #quiesce(): Promise<void> {
    const { logs, changing, journal, maintenance } = this.#options;
    const keys = new Set([...logs.keys(), ...changing.keys()]);
    await Promise.all([maintenance.close(), ...[...keys].map((key) => this.#quiesceLog(key))]);
    await journal.quiesce();
  }

  async #quiesceLog(key: string): Promise<void> {
    const { logs, changing } = this.#options;
    await Promise.allSettled([changing.get(key)]);
    const log = logs.get(key);
    if (log !== undefined && log.offline === undefined) await log.quiesce();
  }
}

/** Closes the logs, a few at a time, and starts on no further log after an error. */
function closeAll(logs: readonly JournaledLog[], closesAtOnceMax: number): Promise<void> {
  let next = 0;
  const closeRest = async () => {
    try {
      while (next < logs.length) await logs[next++]!.close();
    } finally {
      next = logs.length;
    }
  };
  return settleUnlessFatal(Array.from({ length: closesAtOnceMax }, closeRest));
}
