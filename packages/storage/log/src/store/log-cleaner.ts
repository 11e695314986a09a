// The broker's log cleaner: compacts the logs that are due, one at a time, with one key map.

import { ClusterError, CorruptionError, type Offset, partitionKey } from "@varve/model";
import { type Counter, type Ports, TimeSlicer } from "@varve/runtime";
import { KeyMap } from "../compaction/key-map.ts";
import type { PassResources } from "../compaction/pass.ts";
import { isTransient } from "../io/disk-errors.ts";
import type { CompactionGate } from "../log-store.ts";
import type { JournaledLog } from "../partition-log/journaled-log.ts";

export interface LogCleanerOptions extends Pick<Ports, "clock" | "entropy" | "logger" | "metrics"> {
  readonly logs: () => Iterable<JournaledLog>;
  readonly raiseFormat: () => Promise<void>;
  readonly backoffMs: number;
  readonly keyMapBytesMax: number;
  readonly diskFreeBytesMin: number;
}

/** A log whose compaction keeps failing is retried after at most this many times `backoffMs`. */
const retryFactorMax = 32;

export class LogCleaner {
  readonly backoffMs: number;
  readonly #options: LogCleanerOptions;
  readonly #failures = new WeakMap<JournaledLog, { readonly factor: number; readonly retryAtMs: number }>();
  readonly #passes: Counter;
  readonly #readBytes: Counter;
  readonly #writtenBytes: Counter;
  readonly #removedRecords: Counter;

  constructor(options: LogCleanerOptions) {
    const { metrics, logs } = options;
    this.#options = options;
    this.backoffMs = options.backoffMs;
    this.#passes = metrics.counter({ name: "varve_log_cleaner_passes_total", help: "Completed compaction passes." });
    this.#readBytes = metrics.counter({
      name: "varve_log_cleaner_read_bytes_total",
      help: "Bytes read by completed passes.",
    });
    this.#writtenBytes = metrics.counter({
      name: "varve_log_cleaner_written_bytes_total",
      help: "Bytes written by completed passes.",
    });
    this.#removedRecords = metrics.counter({
      name: "varve_log_cleaner_removed_records_total",
      help: "Records removed by completed passes.",
    });
    metrics.gauge(
      { name: "varve_log_cleaner_uncleanable_partitions", help: "Partitions whose last compaction pass failed." },
      () => [...logs()].filter((log) => log.isCleanable && this.#failures.has(log)).length,
    );
  }

  /**
   * Gives each log a compaction pass in turn, and repeats while a log has more keys than one pass takes.
   * @throws {DiskError} if the disk has failed for good.
   */
  async run(gate?: CompactionGate): Promise<void> {
    const { clock, entropy, logs, keyMapBytesMax, diskFreeBytesMin } = this.#options;
    let keys: KeyMap | undefined;
    const resources: PassResources = {
      keyMap: () => (keys ??= new KeyMap(keyMapBytesMax, entropy.u32())),
      // Half of the reserve is available, so compaction can free space while writes are rejected.
      freeBytesMin: diskFreeBytesMin / 2,
    };
    const slicer = new TimeSlicer(clock);
    for (let hasMore = true; hasMore;) {
      hasMore = false;
      for (const log of [...logs()]) {
        if (!log.isCleanable) continue;
        const limitOf = gate && ((wanted: Offset) => gate(log.id, wanted));
        if (await this.#clean(log, { ...resources, limitOf })) hasMore = true;
        if (slicer.shouldYield) await slicer.yieldNow();
      }
    }
  }

  /**
   * Runs one compaction pass on a log.
   * @returns whether the log made progress and needs another pass.
   */
  async #clean(log: JournaledLog, resources: PassResources): Promise<boolean> {
    const { clock, logger } = this.#options;
    const partition = partitionKey(log.id);
    const failure = this.#failures.get(log);
    if (failure !== undefined && clock.monotonicMs() < failure.retryAtMs) return false;
    try {
      await this.#options.raiseFormat();
      const result = await log.compact(resources);
      this.#failures.delete(log);
      if (result === undefined) return false;
      const { cleanedOffset, targetOffset } = log.cleaning;
      this.#passes.add(1);
      this.#readBytes.add(result.readBytes);
      this.#writtenBytes.add(result.writtenBytes);
      this.#removedRecords.add(result.removedRecords);
      logger.debug("compacted a log", { partition, cleanedOffset, ...result });
      return cleanedOffset < targetOffset;
    } catch (error) {
      if (!(error instanceof ClusterError || error instanceof CorruptionError || isTransient(error))) throw error;
      if (log.offline !== undefined) return false;
      const factor = Math.min(retryFactorMax, 2 * (failure?.factor ?? 0.5));
      this.#failures.set(log, { factor, retryAtMs: clock.monotonicMs() + factor * this.backoffMs });
      logger.warn("log compaction failed and will be retried", { partition, reason: error.message });
      return false;
    }
  }
}
