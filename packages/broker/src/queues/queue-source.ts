// The log side of a queue partition: turns new records into jobs, finds the records of old ones, and
// reports the jobs whose records are gone.

import type { JobSummary } from "@varve/api";
import { type JobQueue, type NewJob, toJob } from "@varve/coordinators";
import type { Offset } from "@varve/model";
import { turn } from "@varve/runtime";
import { type CommittedRecords, readCommittedRecords } from "./committed-records.ts";
import { withoutForeignCopies } from "./foreign-copies.ts";
import type { JobRecord } from "./job-record.ts";
import { delayMsMax, jobBytesMax, jobHeadersMax } from "./limits.ts";
import type { QueueContext, QueuePlace } from "./queue-context.ts";
import type { LossCause } from "./queue-metrics.ts";
import type { RecordCache } from "./record-cache.ts";

const peekReadsMax = 256;

export class QueueSource {
  readonly #context: QueueContext;
  readonly #place: QueuePlace;
  readonly #jobs: JobQueue;
  readonly #cache: RecordCache;
  #reading: Promise<void> | undefined;

  constructor(context: QueueContext, place: QueuePlace, jobs: JobQueue, cache: RecordCache) {
    this.#context = context;
    this.#place = place;
    this.#jobs = jobs;
    this.#cache = cache;
  }

  get hasUnread(): boolean {
    return this.#jobs.head.readOffset < this.#place.leadership.lastStableOffset;
  }

  /** Infinity if the topic does not delete by age. */
  get retentionMs(): number {
    const { config } = this.#place.partition;
    return config["cleanup.policy"].includes("delete") && config["retention.ms"] >= 0
      ? config["retention.ms"]
      : Number.POSITIVE_INFINITY;
  }

  cached(offset: number): JobRecord | undefined {
    return this.#cache.get(offset);
  }

  /** Drops the jobs that retention or DeleteRecords removed. */
  followLogStart(): void {
    const { partition, leadership } = this.#place;
    const { logStart } = partition.log;
    this.reportLoss(
      this.#jobs.dropBelow(logStart, leadership.leaderEpoch),
      "deleted",
      `the log now starts at offset ${logStart}`,
    );
  }

  reportLoss(jobs: number, cause: LossCause, reason: string): void {
    if (jobs === 0) return;
    this.#context.metrics.lost.add(jobs, { cause });
    // Compaction removes superseded records by design.
    this.#jobs.noteRemoved(jobs, cause === "compacted" ? undefined : this.#context.broker.clock.wallMs());
    this.#place.logger[cause === "compacted" ? "debug" : "warn"]("queue lost unfinished jobs", { jobs, cause, reason });
  }

  /** Reads one step of new records, or waits for the read in progress. @throws {ClusterError} */
  scan(): Promise<void> {
    const from = this.#jobs.head.readOffset;
    return this.#read(from, ({ records, nextOffset, leaderEpoch, bytes, corruption }) => {
      if (this.#jobs.head.readOffset !== from || nextOffset <= from) return;
      const jobs = this.#toJobs(records);
      const soon = records.filter((_, at) => !jobs[at]!.isDelayed);
      this.#jobs.append(jobs, nextOffset, leaderEpoch);
      this.#cache.add(soon, bytes);
      if (corruption !== undefined) this.reportLoss(nextOffset - from, "corrupt", corruption);
    });
  }

  /**
   * Caches a job's record or finishes the job if it has none, or else waits for the read in progress.
   * @throws {ClusterError}
   */
  fetch(offset: number): Promise<void> {
    return this.#read(offset, ({ records, nextOffset, bytes, corruption }) => {
      this.#cache.add(
        records.filter((record) => this.#jobs.has(record.offset)),
        bytes,
      );
      if (nextOffset <= offset || records[0]?.offset === offset) return;
      const gone = this.#jobs.finishRange(offset, records[0]?.offset ?? nextOffset);
      this.reportLoss(
        gone,
        corruption === undefined ? "compacted" : "corrupt",
        corruption ?? `offset ${offset} has no record`,
      );
    });
  }

  /** What the records at and above the read position would become. */
  async peekUnread(from: number, limit: number): Promise<JobSummary[]> {
    const { partition, leadership, signal } = this.#place;
    const { clock } = this.#context.broker;
    const jobs: JobSummary[] = [];
    let next = from;
    for (let reads = 0; reads < peekReadsMax && jobs.length < limit && next < leadership.lastStableOffset; reads += 1) {
      const { records, nextOffset } = await this.#readJobRecords(next);
      for (const { offset, isDelayed, dueMs, cause } of this.#toJobs(records)) {
        const state = cause !== undefined ? "dead" : isDelayed ? "delayed" : "ready";
        jobs.push({ offset: offset as Offset, state, deliveryCount: 0, dueTimeMs: isDelayed ? dueMs : undefined });
      }
      next = Math.max(nextOffset, partition.log.logStart);
      await turn(clock);
      signal.throwIfAborted();
    }
    return jobs.slice(0, limit);
  }

  #toJobs(records: readonly JobRecord[]): NewJob[] {
    const { broker, retention } = this.#context;
    const keptMs = retention.protects(this.#place.partition)
      ? Math.max(delayMsMax, this.retentionMs)
      : this.retentionMs;
    const nowMs = broker.clock.wallMs();
    return records.map((record) => jobOf(record, keptMs, nowMs));
  }

  async #readJobRecords(from: number): Promise<CommittedRecords> {
    const { partition, leadership } = this.#place;
    const { clock, compression } = this.#context.broker;
    const read = await readCommittedRecords(partition, leadership, from, compression, clock);
    return { ...read, records: await withoutForeignCopies(this.#context, this.#place, read.records) };
  }

  #read(from: number, use: (read: CommittedRecords) => void): Promise<void> {
    const { signal } = this.#place;
    this.#reading ??= this.#readJobRecords(from)
      .then((read) => {
        signal.throwIfAborted();
        this.followLogStart();
        use(read);
      })
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }
}

/** As `toJob`, but a record that no worker could receive is dead. */
function jobOf(record: JobRecord, keptMs: number, nowMs: number): NewJob {
  const job = toJob(record, keptMs, nowMs);
  if (record.problem !== undefined) return { ...job, cause: `the record cannot be read: ${record.problem}` };
  if (record.headerCount > jobHeadersMax) {
    return {
      ...job,
      cause: `the record has ${record.headerCount} headers, which are left out here; the limit is ${jobHeadersMax}`,
    };
  }
  if (record.sizeBytes <= jobBytesMax) return job;
  return { ...job, isDelayed: false, cause: `the record exceeds ${jobBytesMax} bytes when it is decompressed` };
}
