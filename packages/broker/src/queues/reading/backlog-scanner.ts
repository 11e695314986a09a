// Looks through a queue's unread backlog for priorities, expiries and cancels. The queue reads ahead,
// and so tracks more jobs, only as far as it finds some.

import { queueLimits, traitsOf } from "@varve/coordinators";
import type { JobTag } from "@varve/model";
import type { RecordHeader } from "@varve/record";
import type { QueueContext, QueuePlace } from "../queue-context.ts";
import { isCancel } from "../records/cancel-records.ts";
import { jobHeaderEndsOf } from "../records/job-header-ends.ts";
import { scanHeaders } from "./header-scan.ts";
import type { HeldCancels } from "./held-cancels.ts";

/**
 * Searches the headers of a queue's unread records for priorities and expiry times, without creating
 * jobs.
 *
 * Tracking a whole backlog as jobs would cost memory and stored state, so the queue reads ahead only as
 * far as this scanner has found a reason to. The scanner stores nothing, and runs one read at a time.
 */
export class BacklogScanner {
  /** The offset after the last record with a priority above 0, among the unread records searched so far. */
  priorityEnd = 0;
  /** The offset after the last record that cancels a job, among the unread records searched so far. */
  cancelEnd = 0;
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #readOffset: () => number;
  readonly #tag: () => JobTag | undefined;
  readonly #heldCancels: HeldCancels;
  #position = 0;
  /**
   * The expiry times found among the queue's unread records: the offset after the last record that has one, and
   * the earliest time, in Unix milliseconds.
   */
  #expiries = { end: 0, firstMs: Number.POSITIVE_INFINITY };
  #reading: Promise<void> | undefined;

  /**
   * Creates the scanner of one queue partition.
   * @param tag returns the header and value that the group's filter selects, or undefined unless the filter
   *   selects records by just one header value.
   */
  constructor(
    context: QueueContext,
    place: QueuePlace,
    readOffset: () => number,
    tag: () => JobTag | undefined,
    heldCancels: HeldCancels,
  ) {
    this.#heldCancels = heldCancels;
    this.#tag = tag;
    this.#context = context;
    this.#place = place;
    this.#readOffset = readOffset;
  }

  /**
   * Whether any records are left to search for priorities and expiry times. The search stays within
   * `trackedJobsMax` offsets of the queue's read position, and skips records that the leader already
   * knows to have neither.
   */
  get hasUnread(): boolean {
    const readOffset = this.#readOffset();
    const { lastStableOffset } = this.#place.leadership;
    const { lookAheadEnd } = jobHeaderEndsOf(this.#place.leadership);
    const end = Math.min(lastStableOffset, lookAheadEnd, readOffset + queueLimits.trackedJobsMax);
    return Math.max(this.#position, readOffset) < end;
  }

  /** The offset below which the scanner has searched. */
  get position(): number {
    return this.#position;
  }

  /** Whether the records that are left to search may include a cancel. */
  get mayFindCancels(): boolean {
    const { cancelsEnd } = jobHeaderEndsOf(this.#place.leadership);
    return Math.max(this.#position, this.#readOffset()) < cancelsEnd && this.hasUnread;
  }

  /** The offset up to which the queue must read to reach all records that are known to have expired; 0 if none has. */
  expiredEnd(nowMs: number): number {
    return this.#expiries.firstMs <= nowMs ? this.#expiries.end : 0;
  }

  /**
   * The earliest expiry time found among the records that have not become jobs yet, in Unix milliseconds; Infinity
   * if none.
   */
  get firstExpiryMs(): number {
    return this.#expiries.end > this.#readOffset() ? this.#expiries.firstMs : Number.POSITIVE_INFINITY;
  }

  /** Restarts the search from the queue's read position. Call after a reset or a change of the group's filter. */
  restart(): void {
    this.#position = 0;
  }

  /**
   * Searches one more log read for priorities and expiry times, or waits for the read in progress.
   * @throws {ClusterError} if the object store is unavailable.
   */
  step(): Promise<void> {
    this.#reading ??= this.#step().finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  async #step(): Promise<void> {
    const from = Math.max(this.#position, this.#readOffset());
    this.#position = from;
    if (this.#expiries.end <= this.#readOffset()) this.#expiries = { end: 0, firstMs: Number.POSITIVE_INFINITY };
    const range = { from, below: this.#place.leadership.lastStableOffset };
    const next = await scanHeaders(this.#context, this.#place, range, this.#tag(), this.#note.bind(this));
    if (this.#position === from) this.#position = next;
  }

  #note(offset: number, headers: readonly RecordHeader[]): void {
    const { priority, expiresMs } = traitsOf(headers);
    if (priority > 0) this.priorityEnd = Math.max(this.priorityEnd, offset + 1);
    if (isCancel({ rules: headers })) {
      this.cancelEnd = Math.max(this.cancelEnd, offset + 1);
      this.#heldCancels.noteStable(offset, headers);
    }
    if (expiresMs > 0) this.#expiries = { end: offset + 1, firstMs: Math.min(this.#expiries.firstMs, expiresMs) };
  }
}
