// Reads a queue's unfinished jobs or its dead letters, without locking or moving anything.

import type { JobState, JobSummary } from "@varve/api";
import { ClusterError, type Offset, offsetZero, type PartitionId } from "@varve/model";
import type { ClientContext } from "../client-context.ts";
import { Consumer } from "../consumer/consumer.ts";
import { ConsumerRecord } from "../consumer/consumer-record.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "../leader-calls.ts";
import { DeadLetters, originOf } from "./dead-letters.ts";
import { partitionsIn, type QueueDetails, type QueueScope } from "./describe.ts";

export interface PeekOptions extends QueueScope {
  /** 1 to `peekedJobsMax`. Default 10. */
  readonly limit?: number | undefined;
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

/** Partition by partition, lowest offset first. */
export async function peekJobs(
  context: ClientContext,
  queue: QueueDetails,
  limit: number,
  scope: QueueScope,
): Promise<readonly PeekedJob[]> {
  const jobs: PeekedJob[] = [];
  for (const partition of partitionsIn(queue, scope)) {
    if (jobs.length === limit) break;
    if (partition.error === undefined && (partition.status?.depth ?? 0) === 0) continue;
    const summaries = await summariesOf(context, queue.groupId, partition, limit - jobs.length, scope.signal);
    if (summaries.length > 0) jobs.push(...(await withRecords(context, partition, summaries, scope.signal)));
  }
  return jobs;
}

export async function peekDeadLetters(
  context: ClientContext,
  queue: QueueDetails,
  limit: number,
  scope: QueueScope,
): Promise<readonly PeekedJob[]> {
  const { consumer } = await DeadLetters.open(context, queue, scope.signal);
  const jobs: PeekedJob[] = [];
  for await (const record of consumer) {
    if (originOf(record, "group") !== queue.groupId) continue;
    if (scope.topics?.includes(originOf(record, "topic") ?? "") === false) continue;
    if (scope.partitions?.includes(Number(originOf(record, "partition"))) === false) continue;
    const deliveryCount = Number(originOf(record, "attempts")) || 0;
    jobs.push({ record: detached(record), state: "dead-lettered", deliveryCount, dueTimeMs: undefined, error: originOf(record, "error") });
    if (jobs.length === limit) break;
  }
  return jobs;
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
    call: async ({ queues }, [id], within) => [{ kind: "ok", value: await queues.peekQueue(groupId, id!, offsetZero, limit, within) }],
  };
  try {
    return (await callLeaders(context, operation, [partition], signal))[0]!;
  } catch (error) {
    if (error instanceof ClusterError && error.code === "GROUP_ID_NOT_FOUND") return [];
    throw error;
  }
}

/** Leaves out jobs whose record has just been deleted. */
async function withRecords(
  context: ClientContext,
  { topic, partition }: TopicPartition,
  summaries: readonly JobSummary[],
  signal: AbortSignal | undefined,
): Promise<readonly PeekedJob[]> {
  const byOffset = new Map<Offset, JobSummary>(summaries.map((summary) => [summary.offset, summary]));
  const from = { offset: summaries[0]!.offset };
  const consumer = new Consumer(context, [{ topic, partition, from }], { until: "end", onOutOfRange: "earliest", signal }, () => {});
  const jobs: PeekedJob[] = [];
  for await (const { records, nextOffset } of consumer.batches()) {
    for (const record of records) {
      const job = byOffset.get(record.offset);
      if (job !== undefined)
        jobs.push({
          record: detached(record),
          state: job.state,
          deliveryCount: job.deliveryCount,
          dueTimeMs: job.dueTimeMs,
          error: undefined,
        });
    }
    const next = summaries.find(({ offset }) => offset >= nextOffset);
    if (next === undefined) break;
    // Millions of finished jobs can lie between two delayed ones.
    if (next.offset > nextOffset) await consumer.seek(partition, next.offset, { signal });
  }
  return jobs;
}

/** A copy, since each record would otherwise keep its whole fetch response in memory. */
function detached({ topic, partition, offset, timestamp, key, value, headers, leaderEpoch }: ConsumerRecord): ConsumerRecord {
  const copy = (bytes: Uint8Array | null) => bytes && new Uint8Array(bytes);
  const copiedHeaders = headers.map((header) => ({ key: header.key, value: copy(header.value) }));
  return new ConsumerRecord(topic, partition, offset, timestamp, copy(key), copy(value), copiedHeaders, leaderEpoch);
}
