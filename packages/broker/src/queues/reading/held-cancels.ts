// Finds the committed cancels that lie behind another, open transaction. A queue reads nothing there, so it would
// start their jobs.

import { ClusterError, latin1Of, queueHeaders } from "@varve/model";
import { producerIdOf } from "@varve/record";
import { isOpen } from "../jobs/unstable-jobs.ts";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import { headerOf, isCancel } from "../records/cancel-records.ts";
import { type CommittedRecords, readUnabortedRecords } from "../records/committed-records.ts";
import { jobHeaderEndsOf } from "../records/job-header-ends.ts";
import type { RecordRun } from "../records/record-run.ts";

/**
 * The search above the last stable offset for records that cancel a job pauses once it has found this many, until
 * the queue has read some of them.
 */
const cancelsMax = 10_000;
/** The same for stable cancels. An acquire request needs only those that arrive while it chooses jobs. */
const stableCancelsMax = 1_000;

/**
 * Finds the committed cancel records above the last stable offset, where a queue cannot read, so that their jobs
 * do not start. It stores nothing, and runs one read at a time. No job waits for a transaction, since a cancel
 * counts only once it has committed. A transaction can abort during a read, whose result then still has its
 * records. So a cancel is a *candidate* until a read that began after its transaction's end has returned it.
 */
export class HeldCancels {
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #readOffset: () => number;
  /** The offset up to which the log has been searched for records that cancel a job. */
  #position = 0;
  /**
   * The offsets of the cancel records that are not known to be committed, ascending, by producer id. No list is
   * empty.
   */
  readonly #candidates = new Map<number, number[]>();
  /** The offset of the last committed cancel, by job id. */
  readonly #committed = new Map<string, number>();
  /** The queue's read position when the job cancellations below it were last removed from memory. */
  #prunedAt = 0;
  #reading: Promise<void> | undefined;

  constructor(context: QueueContext, place: QueuePlace, readOffset: () => number) {
    this.#context = context;
    this.#place = place;
    this.#readOffset = readOffset;
  }

  /** Whether another log read (`step`) may find a committed record above the last stable offset that cancels a job. */
  get hasUnread(): boolean {
    return this.#hasUnsearched || (this.#candidates.size > 0 && this.#endedProducers().length > 0);
  }

  /** Whether any committed record that the queue has not read is known to cancel a job. */
  get hasAny(): boolean {
    return this.#committed.size > 0;
  }

  /**
   * Whether a committed record that the queue has not read yet cancels the job at `offset`. `run` describes the
   * consecutive records that include the job's record.
   */
  cancels(offset: number, run: RecordRun): boolean {
    const jobId = headerOf(run, queueHeaders.jobId);
    return jobId.length > 0 && offset < (this.#committed.get(latin1Of(jobId)) ?? 0);
  }

  /** Notes an unread cancel below the last stable offset, so that it counts before the queue has read that far. */
  noteStable(offset: number, rules: RecordRun["rules"]): void {
    this.prune();
    if (this.#committed.size < stableCancelsMax) this.#note(offset, rules);
  }

  #note(offset: number, rules: RecordRun["rules"]): void {
    const jobId = latin1Of(headerOf({ rules }, queueHeaders.cancel));
    this.#committed.set(jobId, Math.max(offset, this.#committed.get(jobId) ?? 0));
  }

  /** Forgets the job cancellations whose records the queue has read by now, and so has applied itself. */
  prune(): void {
    if (this.#committed.size === 0 || this.#prunedAt === this.#readOffset()) return;
    this.#prunedAt = this.#readOffset();
    for (const [jobId, offset] of this.#committed) if (offset < this.#prunedAt) this.#committed.delete(jobId);
  }

  /**
   * Makes one log read in search of committed records that cancel a job, or waits for the read in progress. Call
   * only while `hasUnread`.
   * @throws {ClusterError} if the log cannot be read.
   */
  step(): Promise<void> {
    this.#reading ??= (this.#endedProducers().length > 0 ? this.#confirm() : this.#search()).finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  get #searchStart(): number {
    return Math.max(this.#position, this.#place.leadership.lastStableOffset);
  }

  get #hasUnsearched(): boolean {
    const { highWatermark } = this.#place.leadership;
    const { cancelsEnd } = jobHeaderEndsOf(this.#place.leadership);
    if (this.#searchStart >= Math.min(cancelsEnd, highWatermark)) return false;
    let count = this.#committed.size;
    for (const offsets of this.#candidates.values()) count += offsets.length;
    return count < cancelsMax;
  }

  /**
   * The producers whose first unconfirmed cancel record is in no open transaction, with the offsets of their
   * cancels.
   */
  #endedProducers(): [producerId: number, offsets: number[]][] {
    return [...this.#candidates].filter(([producerId, offsets]) => !isOpen(this.#place, producerId, offsets[0]!));
  }

  async #search(): Promise<void> {
    const { runs, nextOffset } = await this.#read(this.#searchStart);
    for (const { batch, offset } of runs.filter(isCancel)) {
      const producerId = producerIdOf(batch.bytes, 0);
      if (!this.#candidates.has(producerId)) this.#candidates.set(producerId, []);
      this.#candidates.get(producerId)!.push(offset);
    }
    this.#position = nextOffset;
  }

  /** Reads the first unconfirmed cancel records whose transactions have ended, to learn whether they committed. */
  async #confirm(): Promise<void> {
    const ended = new Set<number>();
    let first = Number.POSITIVE_INFINITY;
    for (const [producerId, offsets] of this.#endedProducers()) {
      for (const offset of offsets) if (!isOpen(this.#place, producerId, offset)) ended.add(offset);
      first = Math.min(first, offsets[0]!);
    }
    // The queue finds the cancels below the last stable offset by itself.
    const { lastStableOffset } = this.#place.leadership;
    const { runs, nextOffset } =
      first < lastStableOffset ? { runs: [], nextOffset: lastStableOffset } : await this.#read(first);
    for (const { offset, rules } of runs) if (ended.has(offset)) this.#note(offset, rules);
    for (const [producerId, offsets] of this.#candidates) {
      const kept = offsets.filter((offset) => offset >= nextOffset || !ended.has(offset));
      if (kept.length === 0) this.#candidates.delete(producerId);
      else this.#candidates.set(producerId, kept);
    }
  }

  async #read(from: number): Promise<CommittedRecords> {
    const { partition, leadership } = this.#place;
    const { clock, compression } = this.#context.broker;
    const read = await readUnabortedRecords(partition, leadership, from, leadership.highWatermark, compression, clock);
    if (read.nextOffset > from) return read;
    const name = `${partition.topicName}-${partition.id.partition}`;
    throw new ClusterError("KAFKA_STORAGE_ERROR", `${name} cannot be read at offset ${from}`);
  }
}
