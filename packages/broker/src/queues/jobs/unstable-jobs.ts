// Makes a call about a committed job wait while its record lies above the last stable offset, where no queue reads.
// No other record makes it wait, because the caller may be inside the transaction that holds the queue back.

import type { JobState, PurgeRequest } from "@varve/api";
import { toJob } from "@varve/coordinators";
import { stateTopicOf } from "@varve/metadata";
import { ClusterError, coordinatorPartitionOf, heldBackJobText, type Offset, transactionTopicName } from "@varve/model";
import { producerIdOf } from "@varve/record";
import { anySignal, turn } from "@varve/runtime";
import { callLeader } from "../../coordinators/call-leader.ts";
import { peerCallMsMax } from "../../transactions/transaction-peers.ts";
import type { QueueContext } from "../queue-context.ts";
import { readUnabortedRecords } from "../records/committed-records.ts";
import type { RecordRun } from "../records/record-run.ts";
import type { LedPartition } from "./reused-offsets.ts";
import { SearchProgress } from "./search-progress.ts";

export interface WantedRecords {
  /**
   * Identifies what a search of the log looks for, such as a job id. A retry with the same value
   * continues where the previous search stopped.
   */
  readonly subject: string;
  /** The lowest offset that a wanted record can have; 0 by default. */
  readonly start?: number;
  /** The offset below which all wanted records lie; by default the end of the log. */
  readonly end?: number;
  matches(run: RecordRun): boolean;
}

/**
 * How long a request to look up or change a job waits for an earlier, open transaction that keeps the
 * queue from reading the job's record. This outlasts a typical short transaction, and ends before the
 * client sends a second copy of its request.
 */
const waitMsMax = 200;
const searchMsMax = 2_000;
const progress = new SearchProgress();

/**
 * Waits until the committed records that match `wanted` are below the last stable offset, where a queue
 * can read them. Otherwise a request to look up or cancel a job would miss it while an earlier
 * transaction is open.
 * @throws {ClusterError} UNSTABLE_OFFSET_COMMIT, or another retriable error.
 */
export async function awaitStableJobs(context: QueueContext, led: LedPartition, wanted: WantedRecords): Promise<void> {
  const { clock, compression } = context.broker;
  const { partition, leadership } = led;
  const name = `${partition.topicName}-${partition.id.partition}`;
  const start = Math.max(leadership.lastStableOffset, wanted.start ?? 0);
  const storedEnd = storedEndOf(led);
  const end = Math.min(storedEnd, wanted.end ?? storedEnd);
  const deadlineMs = clock.monotonicMs() + searchMsMax;
  const askedProducers = new Set<number>();
  let hasMatch = false;
  for (let next = progress.resumeAt(leadership, wanted.subject, start); next < end; await turn(clock)) {
    context.signal.throwIfAborted();
    if (!hasMatch && clock.monotonicMs() >= deadlineMs)
      throw new ClusterError("REQUEST_TIMED_OUT", `${name} has ${end - next} unread records left to search`);
    const { runs, nextOffset } = await readUnabortedRecords(partition, leadership, next, storedEnd, compression, clock);
    for (const run of runs.filter(wanted.matches)) {
      hasMatch = true;
      const producerId = producerIdOf(run.batch.bytes, 0);
      if (isOpen(led, producerId, run.offset) && !askedProducers.has(producerId)) {
        askedProducers.add(producerId);
        await awaitCommitMarker(context, led, producerId);
      }
      if (isOpen(led, producerId, run.offset) || (await becomesStable(context, led, run.offset))) continue;
      const problem = heldBackJobText(partition.topicName, partition.id.partition, run.offset);
      throw new ClusterError("UNSTABLE_OFFSET_COMMIT", `${problem}; retry when that has ended, and see varve txn ls`);
    }
    const readEnd = Math.max(nextOffset, leadership.lastStableOffset);
    if (readEnd <= next) throw new ClusterError("KAFKA_STORAGE_ERROR", `${name} cannot be read at offset ${next}`);
    next = readEnd;
    if (!hasMatch) progress.ruleOut(leadership, wanted.subject, start, nextOffset);
  }
}

/** Returns the criteria for {@link awaitStableJobs} that select the records at exactly these offsets. */
export function recordsAt(offsets: readonly number[]): WantedRecords {
  return {
    subject: `offsets ${offsets}`,
    start: Math.min(...offsets),
    end: Math.max(...offsets) + 1,
    matches: (run) => offsets.some((offset) => run.offset <= offset && offset < run.end),
  };
}

/**
 * Returns the criteria for {@link awaitStableJobs} that select the records below `end` whose jobs are in one
 * of these states at `nowMs`.
 */
export function jobsInStates(states: PurgeRequest["states"], end: number, nowMs: number): WantedRecords {
  const stateOf = (run: RecordRun): JobState => (toJob(run, Infinity, nowMs).isDelayed ? "delayed" : "ready");
  return {
    // A delayed job that one search rules out may be ready at the next.
    subject: `${states} below ${end}${states.includes("delayed") ? "" : ` at ${nowMs}`}`,
    end,
    matches: (run) => run.offset < end && states.includes(stateOf(run)),
  };
}

/** The end of the acknowledged records. A new leader's high watermark can be below those of its predecessor. */
export function storedEndOf({ leadership }: LedPartition): Offset {
  return Math.max(leadership.highWatermark, leadership.epochStart) as Offset;
}

/** Whether the producer's record at `offset` is in a transaction that has no marker yet. */
export function isOpen({ partition }: Pick<LedPartition, "partition">, producerId: number, offset: number): boolean {
  const start = partition.log.producer(producerId)?.transactionStart ?? -1;
  return start >= 0 && start <= offset;
}

/**
 * Waits for the producer's commit marker, if its transaction has committed. The transaction coordinator
 * confirms a commit before it writes the markers, so only that coordinator knows whether a marker is to
 * come.
 */
async function awaitCommitMarker(
  { broker, signal }: QueueContext,
  { partition }: LedPartition,
  producerId: number,
): Promise<void> {
  const topic = stateTopicOf(broker.metadata.image, transactionTopicName);
  const shard = coordinatorPartitionOf(producerId);
  if (!topic?.partitions.has(shard) || partition.config["mirror.name"] !== "") return;
  const leader = topic.partitions.get(shard)!.leader ?? broker.nodeId;
  const open = { id: partition.id, producerId, producerEpoch: partition.log.producer(producerId)!.epoch };
  await callLeader(broker, leader, peerCallMsMax, anySignal([signal]), async (within) => {
    if (leader === broker.nodeId)
      return broker.commitHolds.holdCommits("", [{ topicId: topic.topicId, partition: shard }], within);
    const { transactions } = broker.peers.node(leader);
    const [outcome] = await transactions.checkTransactions([{ ...open, awaitsCommit: true }], within);
    if (outcome?.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
  });
}

/** Waits up to `waitMsMax` for the last stable offset to pass `offset`, and returns whether it did. */
async function becomesStable(
  { broker }: QueueContext,
  { partition, leadership }: LedPartition,
  offset: number,
): Promise<boolean> {
  const isStable = () => offset < leadership.lastStableOffset;
  if (isStable()) return true;
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = broker.clock.setTimer(waitMsMax, resolve);
  const stopWatching = partition.onChange(() => isStable() && resolve());
  await promise;
  timer.cancel();
  stopWatching();
  return isStable();
}
