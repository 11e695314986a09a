// Reads a queue's unfinished jobs or its dead letters, without locking or moving anything.

import type { JobState, JobSummary } from "@varve/api";
import { ClusterError, type Offset, offsetZero, type PartitionId } from "@varve/model";
import { recordBytesBound } from "@varve/record";
import type { ClientContext } from "../client-context.ts";
import { Consumer } from "../consumer/consumer.ts";
import { ConsumerRecord } from "../consumer/consumer-record.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "../routing/leader-calls.ts";
import { DeadLetters, originOf } from "./dead-letters.ts";
import { partitionsIn, type QueueDetails, type QueueScope } from "./describe.ts";

export interface PeekOptions extends QueueScope {
  /** 1 to `peekedJobsMax`. Default 10. */
  readonly limit?: number | undefined;
  /** Stops with the job whose key, value and headers bring the total to this size. Default: no limit. */
  readonly maxBytes?: number | undefined;
  /** Shows the dead letters that a redrive would put back. The scope then selects by their origin. */
  readonly deadLetters?: boolean | undefined;
}

export interface PeekedJob {
  /** Of a dead letter: the record in the dead-letter topic, whose `varve.dlq.*` headers name its origin. */
  readonly record: ConsumerRecord;
  readonly state: JobState | "dead-lettered";
  readonly deliveryCount: number;
  /** When a delayed job is due. */
  readonly dueTimeMs: number | undefined;
  /** Why a dead letter's last delivery failed. */
  readonly error: string | undefined;
}

/** Jobs, with their records, that one `peek` returns. */
export const peekedJobsMax = 1_000;

/** The jobs found so far. */
export class PeekedJobs {
  readonly jobs: PeekedJob[] = [];
  readonly #limit: number;
  #freeBytes: number;

  constructor(limit: number, maxBytes: number) {
    this.#limit = limit;
    this.#freeBytes = maxBytes;
  }

  /** How many more fit. */
  get free(): number {
    return this.#freeBytes > 0 ? this.#limit - this.jobs.length : 0;
  }

  add(job: PeekedJob): void {
    const { key, value, headers } = job.record;
    this.jobs.push(job);
    this.#freeBytes -= recordBytesBound(key, value, headers);
  }
}

/** Partition by partition, lowest offset first. */
export async function peekJobs(
  context: ClientContext,
  queue: QueueDetails,
  found: PeekedJobs,
  scope: QueueScope,
): Promise<void> {
  for (const partition of partitionsIn(queue, scope)) {
    if (found.free === 0) break;
    if (partition.error === undefined && (partition.status?.depth ?? 0) === 0) continue;
    const summaries = await summariesOf(context, queue.groupId, partition, found.free, scope.signal);
    if (summaries.length > 0) await addRecords(context, partition, summaries, found, scope.signal);
  }
}

export async function peekDeadLetters(
  context: ClientContext,
  queue: QueueDetails,
  found: PeekedJobs,
  scope: QueueScope,
): Promise<void> {
  const { consumer } = await DeadLetters.open(context, queue, scope.signal);
  for await (const record of consumer) {
    if (originOf(record, "group") !== queue.groupId) continue;
    if (scope.topics?.includes(originOf(record, "topic") ?? "") === false) continue;
    if (scope.partitions?.includes(Number(originOf(record, "partition"))) === false) continue;
    const deliveryCount = Number(originOf(record, "attempts")) || 0;
    found.add({
      record: detached(record),
      state: "dead-lettered",
      deliveryCount,
      dueTimeMs: undefined,
      error: originOf(record, "error"),
    });
    if (found.free === 0) break;
  }
}

async function summariesOf(
  context: ClientContext,
  groupId: string,
  partition: TopicPartition,
  limit: number,
  signal: AbortSignal | undefined,
): Promise<readonly JobSummary[]> {
  const operation: LeaderCall<TopicPartition, PartitionId, readonly JobSummary[]> = {
    what: `peeking at queue ${groupId}`,
    entryOf: (_, id) => id,
    call: async ({ queues }, [id], within) => [
      { kind: "ok", value: await queues.peekQueue(groupId, id!, offsetZero, limit, within) },
    ],
  };
  try {
    return (await callLeaders(context, operation, [partition], signal))[0]!;
  } catch (error) {
    if (error instanceof ClusterError && error.code === "GROUP_ID_NOT_FOUND") return [];
    throw error;
  }
}

/** Leaves out jobs whose record has just been deleted. */
async function addRecords(
  context: ClientContext,
  { topic, partition }: TopicPartition,
  summaries: readonly JobSummary[],
  found: PeekedJobs,
  signal: AbortSignal | undefined,
): Promise<void> {
  const byOffset = new Map<Offset, JobSummary>(summaries.map((summary) => [summary.offset, summary]));
  const from = { offset: summaries[0]!.offset };
  const consumer = new Consumer(
    context,
    [{ topic, partition, from }],
    { until: "end", onOutOfRange: "earliest", signal },
    () => {},
  );
  for await (const { records, nextOffset } of consumer.batches()) {
    for (const record of records) {
      const job = byOffset.get(record.offset);
      if (job === undefined) continue;
      found.add({
        record,
        state: job.state,
        deliveryCount: job.deliveryCount,
        dueTimeMs: job.dueTimeMs,
        error: undefined,
      });
      if (found.free === 0) return;
    }
    const next = summaries.find(({ offset }) => offset >= nextOffset);
    if (next === undefined) break;
    // Millions of finished jobs can lie between two delayed ones.
    if (next.offset > nextOffset) await consumer.seek(partition, next.offset, { signal });
  }
}

/** A copy, since each record would otherwise keep its whole fetch response in memory. */
function detached({
  topic,
  partition,
  offset,
  timestamp,
  key,
  value,
  headers,
  leaderEpoch,
}: ConsumerRecord): ConsumerRecord {
  const copy = (bytes: Uint8Array | null) => bytes && new Uint8Array(bytes);
  const copiedHeaders = headers.map((header) => ({ key: header.key, value: copy(header.value) }));
  return new ConsumerRecord(topic, partition, offset, timestamp, copy(key), copy(value), copiedHeaders, leaderEpoch);
}
