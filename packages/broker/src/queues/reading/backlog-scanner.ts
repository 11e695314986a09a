// Looks through a queue's unread backlog for records with a priority or an expiry. The queue reads ahead,
// and so tracks more jobs, only as far as it finds some.

import { queueLimits, ruleHeaders, traitsOf } from "@varve/coordinators";
import { ClusterError, failureOf, featureLevels, type JobTag, type Offset, type Steps } from "@varve/model";
import { batchSize, lastOffsetOf, type RecordHeader, RecordReader } from "@varve/record";
import { releaseAll, runInSteps } from "@varve/runtime";
import { unreadable } from "../../handlers/unreadable.ts";
import { jobHeadersMax } from "../limits.ts";
import type { QueueContext, QueuePlace } from "../queue-context.ts";

const readBytes = 1_048_576;

/**
 * Searches the headers of a queue's unread records for priorities and expiry times, without creating
 * jobs.
 *
 * Tracking a whole backlog as jobs would cost memory and stored state, so the queue reads ahead only as
 * far as this scanner has found a reason to. The scanner stores nothing, and runs one read at a time.
 */
export class BacklogScanner {
  /** The offset after the last scanned record that has a priority above 0. */
  priorityEnd = 0;
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #readOffset: () => number;
  readonly #tag: () => JobTag | undefined;
  #position = 0;
  /**
   * The offset after the last scanned record that expires, and the earliest expiry found, in Unix
   * milliseconds.
   */
  #expiries = { end: 0, firstMs: Number.POSITIVE_INFINITY };
  #reading: Promise<void> | undefined;

  /**
   * Creates a scanner that searches a queue's unread records for priorities and expiry times.
   * @param tag returns the header and value that the group's filter selects, or undefined unless the
   *   filter selects records by just one header value.
   */
  constructor(context: QueueContext, place: QueuePlace, readOffset: () => number, tag: () => JobTag | undefined) {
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
    const { lastStableOffset, lookAheadEnd } = this.#place.leadership;
    const end = Math.min(lastStableOffset, lookAheadEnd, readOffset + queueLimits.trackedJobsMax);
    const isEnabled = this.#context.broker.metadata.image.featureLevel >= featureLevels.jobs;
    return isEnabled && Math.max(this.#position, readOffset) < end;
  }

  /** The offset up to which the queue must read to find all scanned records that have expired; 0 if none has. */
  expiredEnd(nowMs: number): number {
    return this.#expiries.firstMs <= nowMs ? this.#expiries.end : 0;
  }

  /**
   * The earliest expiry among the records that were scanned but have not become jobs yet, in Unix
   * milliseconds; Infinity if none.
   */
  get firstExpiryMs(): number {
    return this.#expiries.end > this.#readOffset() ? this.#expiries.firstMs : Number.POSITIVE_INFINITY;
  }

  /**
   * Restarts the search for priorities and expiry times from the queue's read position. Call after a
   * reset or a change of the group's filter.
   */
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
    const { partition, leadership } = this.#place;
    const from = Math.max(this.#position, this.#readOffset());
    this.#position = from;
    if (this.#expiries.end <= this.#readOffset()) this.#expiries = { end: 0, firstMs: Number.POSITIVE_INFINITY };
    const tag = this.#tag();
    if (tag !== undefined && (await this.#stepByTag(from, tag))) return;
    const reading = partition.readCommitted(leadership, from as Offset, readBytes, "pooled");
    const read = await Promise.resolve(reading).catch(unreadable);
    // An outage of the object store must not make the scanner skip the backlog.
    if ("code" in read && read.code === "KAFKA_STORAGE_ERROR" && from < partition.log.logStart)
      throw new ClusterError(read.code, read.message);
    let next = leadership.lastStableOffset as number;
    // The queue itself reports what cannot be read, when it gets there.
    if ("kind" in read && read.kind === "damaged") next = read.resumeAt;
    else if ("chunks" in read && read.chunks.length > 0)
      next = await runInSteps(this.#context.broker.clock, this.#search(read.chunks));
    if (this.#position === from) this.#position = next;
  }

  /**
   * Reads the next records that have the header value `tag`, which the group's filter selects. Remembers how far the
   * queue must read to reach those with a priority or an expiry time.
   * @returns false if that read failed or made no progress.
   */
  async #stepByTag(from: number, tag: JobTag): Promise<boolean> {
    const read = await this.#context.taggedReads.read(this.#place, from, tag).catch((error) => void failureOf(error));
    if (read === undefined || read.nextOffset <= from) return false;
    for (const { offset, rules } of read.runs) this.#note(offset, rules);
    if (this.#position === from) this.#position = read.nextOffset;
    return true;
  }

  #note(offset: number, headers: readonly RecordHeader[]): void {
    const { priority, expiresMs } = traitsOf(headers);
    if (priority > 0) this.priorityEnd = Math.max(this.priorityEnd, offset + 1);
    if (expiresMs > 0) this.#expiries = { end: offset + 1, firstMs: Math.min(this.#expiries.firstMs, expiresMs) };
  }

  /**
   * Notes the priorities and expiry times in these batches, and gives their buffers back to the pool.
   * @returns the offset after the last batch.
   */
  *#search(chunks: readonly Uint8Array[]): Steps<number> {
    const reader = new RecordReader(this.#context.broker.compression);
    const visit = () => {
      if (reader.headerCount === 0 || reader.headerCount > jobHeadersMax) return;
      this.#note(reader.offset, reader.headers(ruleHeaders));
    };
    let next = 0;
    for (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        next = lastOffsetOf(chunk, at) + 1;
        try {
          reader.open(chunk, at, { verify: false });
          yield* reader.scan(visit);
        } catch (error) {
          failureOf(error);
        }
      }
    }
    reader.close();
    releaseAll(chunks);
    return next;
  }
}
