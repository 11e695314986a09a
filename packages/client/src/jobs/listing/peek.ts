// Lists a queue's unfinished jobs or its dead letters in pages, without locking or moving anything.

import type { JobPage, JobQuery, JobState, JobSummary } from "@varve/api";
import { type Offset, offsetZero } from "@varve/model";
import { recordBytesBound } from "@varve/record";
import { type ConsumerRecord, detached } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { Consumer } from "../../log/consumer/consumer.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { expiryOf, idOf, nameOf, priorityOf } from "../../log/job-records/job-fields.ts";
import type { DeadLetterOptions, DeadLetterOwner } from "../dead-letters/dead-letter-owner.ts";
import { originOf, originPositionOf, outstandingLetters } from "../dead-letters/dead-letters.ts";
import { partitionsIn, type QueueScope, type QueueState } from "../queue-state/describe.ts";
import { type JobPosition, parseCursor, printPosition } from "../queue-state/job-position.ts";
import { callQueueLeader } from "../queue-state/leader-call.ts";

export interface PageOptions extends QueueScope {
  /** The most jobs in one page, from 1 to 1,000. Default 10. */
  readonly limit?: number | undefined;
  /**
   * Ends the page with the job whose key, value and headers bring the total to this many bytes. Default:
   * no limit.
   */
  readonly maxBytes?: number | undefined;
  /** The cursor at which to continue the list: the `next` of the previous page. */
  readonly after?: string | undefined;
}

export interface ListJobsOptions extends PageOptions {
  /** Lists only the jobs in these states. Default: all unfinished jobs. */
  readonly states?: readonly JobState[] | undefined;
}

/**
 * The options for listing dead letters. `topics` and `partitions` select by where the failed jobs were,
 * not by the dead-letter topic.
 */
export interface ListDeadLettersOptions extends PageOptions, DeadLetterOptions {}

export interface PeekOptions extends Omit<PageOptions, "after"> {
  /**
   * Lists dead letters instead of unfinished jobs. `topics` and `partitions` then select by where the
   * failed jobs were.
   */
  readonly deadLetters?: boolean | undefined;
}

/** An unfinished job or a dead letter, as a list shows it without locking it. */
export interface PeekedJob {
  /** The job's record. For a dead letter, this is the record in the dead-letter topic. */
  readonly record: ConsumerRecord;
  readonly state: JobState | "dead-lettered";
  readonly deliveryCount: number;
  /** When a delayed job is due, in milliseconds since the Unix epoch. */
  readonly dueTimeMs: number | undefined;
  /** The error of the last failed delivery; see `JobStatus.error`. */
  readonly error: string | undefined;
  /** The name, stack and causes of the error that dead-lettered the job, if known. */
  readonly stack?: string | undefined;
  /** For a dead letter, the position of the failed job in its original topic. */
  readonly origin?: JobPosition | undefined;
  readonly id?: string | undefined;
  /** The job's name, as given to `queue.add`. */
  readonly name?: string | undefined;
  readonly priority?: number | undefined;
  /** When the job expires, in milliseconds since the Unix epoch. */
  readonly expiresAtMs?: number | undefined;
}

export interface JobList {
  readonly jobs: readonly PeekedJob[];
  /** The cursor to pass as `after` for the next page. Undefined on the last page. */
  readonly next: string | undefined;
}

export type Limits = { readonly limit: number; readonly maxBytes: number };

/** The most jobs or dead letters that one page of a list may hold. */
export const peekedJobsMax = 1_000;
export const jobStates: readonly JobState[] = ["ready", "locked", "delayed", "blocked", "dead"];

/** Lists a page of a queue's unfinished jobs with their records, partition by partition, lowest offset first. */
export function listJobs(
  context: ClientContext,
  queue: QueueState,
  options: ListJobsOptions & Limits,
): Promise<JobList> {
  const { states = [], limit, signal } = options;
  const after = parseCursor(options.after);
  const orderOf = ({ topic, partition }: TopicPartition) =>
    after === undefined ? 1 : topic === after.topic ? partition - after.partition : topic < after.topic ? -1 : 1;
  async function* all(): AsyncGenerator<PeekedJob> {
    for (const each of partitionsIn(queue, options)) {
      if (orderOf(each) < 0 || (each.error === undefined && (each.status?.depth ?? 0) === 0)) continue;
      const fromOffset = orderOf(each) === 0 ? ((after!.offset + 1) as Offset) : offsetZero;
      yield* unfinishedJobs(context, each, { groupId: queue.groupId, fromOffset, limit: limit + 1, states }, signal);
    }
  }
  return pageOf(all(), options);
}

export function listDeadLetters(
  context: ClientContext,
  owner: DeadLetterOwner,
  options: ListDeadLettersOptions & Limits,
): Promise<JobList> {
  const { topics, partitions, signal } = options;
  const after = parseCursor(options.after);
  async function* all(): AsyncGenerator<PeekedJob> {
    for await (const letter of outstandingLetters(context, owner, after, signal)) {
      if (topics?.includes(originOf(letter, "topic") ?? "") === false) continue;
      if (partitions?.includes(Number(originOf(letter, "partition"))) !== false) yield peekedLetter(letter);
    }
  }
  return pageOf(all(), options);
}

async function pageOf(all: AsyncIterable<PeekedJob>, { limit, maxBytes }: Limits): Promise<JobList> {
  const jobs: PeekedJob[] = [];
  let bytes = 0;
  for await (const job of all) {
    if (jobs.length === limit || bytes >= maxBytes) return { jobs, next: printPosition(jobs.at(-1)!.record) };
    jobs.push(job);
    bytes += recordBytesBound(job.record.key, job.record.value, job.record.headers);
  }
  return { jobs, next: undefined };
}

export function peekedLetter(letter: ConsumerRecord): PeekedJob {
  return {
    record: detached(letter),
    state: "dead-lettered",
    deliveryCount: Number(originOf(letter, "attempts")) || 0,
    dueTimeMs: undefined,
    error: originOf(letter, "error"),
    stack: originOf(letter, "stack"),
    origin: originPositionOf(letter),
    id: idOf(letter),
    priority: priorityOf(letter),
    ...namedAs(letter),
  };
}

/**
 * Yields one partition's unfinished jobs with their records, from `query.fromOffset` on. `query.limit`
 * bounds each request, not the total.
 */
export async function* unfinishedJobs(
  context: ClientContext,
  partition: TopicPartition,
  query: Omit<JobQuery, "id">,
  signal: AbortSignal | undefined,
): AsyncGenerator<PeekedJob, void> {
  for (let fromOffset: Offset | undefined = query.fromOffset; fromOffset !== undefined;) {
    const page: JobPage | undefined = await summariesOf(context, partition, { ...query, fromOffset }, signal);
    if (page !== undefined) yield* withRecords(context, partition, page.jobs, signal);
    fromOffset = page?.nextOffset;
  }
}

/**
 * Asks a partition's leader for a page of unfinished jobs, without their records. Undefined if the queue
 * has not read the partition.
 */
export function summariesOf(
  context: ClientContext,
  partition: TopicPartition,
  query: Omit<JobQuery, "id">,
  signal: AbortSignal | undefined,
): Promise<JobPage | undefined> {
  const { groupId } = query;
  return callQueueLeader(context, partition, `listing the jobs of queue ${groupId}`, signal, (queues, id, within) =>
    queues.listJobs({ ...query, id }, within),
  ).catch(ignoreMissingGroup);
}

/** Fetches the record of each listed job. Jobs whose records have been deleted meanwhile are left out. */
export async function* withRecords(
  context: ClientContext,
  partition: TopicPartition,
  summaries: readonly JobSummary[],
  signal: AbortSignal | undefined,
): AsyncGenerator<PeekedJob, void> {
  for await (const [summary, record] of recordsAt(context, partition, summaries, signal)) {
    const { state, deliveryCount, dueTimeMs, cause } = summary;
    const fields = {
      id: idOf(record),
      priority: priorityOf(record),
      expiresAtMs: expiryOf(record),
      ...namedAs(record),
    };
    yield { record, state, deliveryCount, dueTimeMs, error: cause, ...fields };
  }
}

export function namedAs(record: ConsumerRecord): { readonly name?: string } {
  const name = nameOf(record);
  return name === undefined ? {} : { name };
}

/**
 * Yields each item with a copy of the record at its offset, and skips items whose records are deleted.
 * @param items sorted by ascending offset.
 */
export async function* recordsAt<Item extends { readonly offset: Offset }>(
  context: ClientContext,
  { topic, partition }: TopicPartition,
  items: readonly Item[],
  signal: AbortSignal | undefined,
): AsyncGenerator<[Item, ConsumerRecord], void> {
  if (items.length === 0) return;
  const byOffset = new Map<Offset, Item>(items.map((item) => [item.offset, item]));
  const from = { offset: items[0]!.offset };
  const consumer = new Consumer(
    context,
    [{ topic, partition, from }],
    { until: "end", onOutOfRange: "earliest", includeRedriven: true, signal },
    () => {},
  );
  for await (const { records, nextOffset } of consumer.batches()) {
    for (const record of records)
      if (byOffset.has(record.offset)) yield [byOffset.get(record.offset)!, detached(record)];
    const next = items.find(({ offset }) => offset >= nextOffset);
    if (next === undefined) break;
    // Millions of finished jobs can lie between two delayed ones.
    if (next.offset > nextOffset) await consumer.seek(partition, next.offset, { signal });
  }
}
