// Makes bulk appends durable by syncing their segments, so that they are written only once. Several
// partitions sync at a time, beside the journal's commits. See docs/formats/journal.md, "Direct commits".

import type { Clock, DiskError, Timer } from "@varve/runtime";
import { isTransient } from "../io/disk-errors.ts";
import type { JournalTuning } from "../journal-tuning.ts";
import { CapacityWaiters } from "./capacity-waiters.ts";
import type { JournalMetrics } from "./journal-metrics.ts";
import type { JournalPartition } from "./journal-partition.ts";
import type { StallDetector } from "./stall-detector.ts";

/** The backoff before a segment's sync is retried after a transient disk error. */
const retryMs = 500;

export interface DirectCommitterOptions {
  readonly clock: Clock;
  readonly metrics: JournalMetrics;
  readonly stallDetector: StallDetector;
  readonly tuning: JournalTuning;
  readonly waitingBytesMax: number;
  /** Syncs the partition's records up to its current end, and advances `synced`. */
  readonly sync: (partition: JournalPartition) => Promise<void>;
  /** Called when a sync has failed and will be retried. */
  readonly onTransientError: (error: DiskError) => void;
  /** Reports a fatal disk error. */
  readonly onFailure: (error: unknown) => void;
}

export class DirectCommitter {
  readonly #options: DirectCommitterOptions;
  /** For each partition, the appended bytes that no sync has covered yet. The longest-waiting partition is first. */
  readonly #waiting = new Map<JournalPartition, number>();
  #waitingBytes = 0;
  readonly #running = new Map<JournalPartition, Promise<void>>();
  /**
   * The retry timers of partitions whose sync hit a transient disk error. Each still counts toward the limit on
   * concurrent syncs.
   */
  readonly #retrying = new Map<JournalPartition, Timer>();
  readonly #capacity: CapacityWaiters;
  #isScheduled = false;
  #hasFailed = false;

  constructor(options: DirectCommitterOptions) {
    this.#options = options;
    this.#capacity = new CapacityWaiters(options.metrics);
  }

  /** Whether a transient disk error is blocking a commit. */
  get isStuck(): boolean {
    return this.#retrying.size > 0;
  }

  /** Whether the partition has appends that are waiting for a sync, or being synced. */
  isBusy(partition: JournalPartition): boolean {
    return this.#waiting.has(partition) || this.#running.has(partition);
  }

  /**
   * Checks whether there is capacity for another append that is committed by syncing its segment (a direct
   * commit).
   * @returns true if the append fits now; otherwise a promise to await before checking again.
   */
  checkCapacity(batchBytes: number): true | Promise<void> {
    const fits = this.#waitingBytes === 0 || this.#waitingBytes + batchBytes <= this.#options.waitingBytesMax;
    return fits || this.#hasFailed ? true : this.progress();
  }

  /** Resolves when the next sync starts or ends. One must be waiting or running. */
  progress(): Promise<void> {
    return this.#capacity.wait();
  }

  /** Queues a sync for batches already written to their segment. */
  append(partition: JournalPartition, batchBytes: number): void {
    this.#waiting.set(partition, (this.#waiting.get(partition) ?? 0) + batchBytes);
    this.#waitingBytes += batchBytes;
    this.#schedule();
  }

  /** Resolves when all queued appends are synced, or the journal has failed. */
  async drain(): Promise<void> {
    while (!this.#hasFailed && this.#waiting.size + this.#running.size > 0) await this.progress();
  }

  /** Stops committing and wakes all waiters. Resolves when in-flight I/O has finished. */
  async fail(): Promise<void> {
    this.#hasFailed = true;
    this.#waiting.clear();
    for (const timer of this.#retrying.values()) timer.cancel();
    this.#capacity.notify();
    await Promise.all(this.#running.values());
  }

  /** Starts the waiting syncs at the end of the event loop turn, so that the turn's appends share a sync. */
  #schedule(): void {
    if (this.#isScheduled || this.#running.size >= this.#options.tuning.directSyncsAtOnceMax) return;
    this.#isScheduled = true;
    this.#options.clock.defer(() => {
      this.#isScheduled = false;
      if (!this.#hasFailed) this.#startCommits();
    });
  }

  #startCommits(): void {
    const { metrics, stallDetector, tuning } = this.#options;
    for (const [partition, bytes] of this.#waiting) {
      if (this.#running.size >= tuning.directSyncsAtOnceMax) break;
      // A second fsync of the file would only queue behind the first, with fewer bytes.
      if (this.#running.has(partition)) continue;
      this.#waiting.delete(partition);
      this.#waitingBytes -= bytes;
      partition.load.commitStarted();
      metrics.commits.add(1);
      metrics.directCommits.add(1);
      metrics.syncs.add(1);
      stallDetector.commitStarted(partition);
      stallDetector.addBytes(bytes);
      this.#sync(partition);
      this.#capacity.notify();
    }
  }

  #sync(partition: JournalPartition): void {
    const running = this.#options.sync(partition).then(
      () => this.#complete(partition),
      (error: unknown) => this.#retry(partition, error),
    );
    this.#running.set(partition, running);
  }

  #complete(partition: JournalPartition): void {
    this.#running.delete(partition);
    this.#retrying.delete(partition);
    this.#options.stallDetector.commitEnded(partition);
    if (this.#waiting.size > 0) this.#schedule();
    this.#capacity.notify();
  }

  /** Schedules another sync after a failed one. That is safe, because a transient error leaves the segments dirty. */
  #retry(partition: JournalPartition, error: unknown): void {
    const { clock, onFailure, onTransientError } = this.#options;
    if (!isTransient(error)) return onFailure(error);
    if (this.#hasFailed) return;
    this.#retrying.set(
      partition,
      clock.setTimer(retryMs, () => this.#sync(partition)),
    );
    onTransientError(error);
  }
}
