// Tells a job that the log has lost from the job that has its offset now, by their records' epochs and timestamps.

import type { AwaitedJob } from "@varve/api";
import { ClusterError, epochMargin, type Offset, type PartitionId, queueHeaders } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import type { BrokerContext } from "../../context.ts";
import type { QueueContext } from "../queue-context.ts";
import { type CommittedRecords, readCommittedRecords } from "../records/committed-records.ts";
import { unavailable } from "../routing/queue-router.ts";
import { inspectAtLeaders } from "./ask-leaders.ts";

type RecordIdentity = Pick<AwaitedJob, "timestamp" | "leaderEpoch">;
type SentJob = RecordIdentity & Pick<AwaitedJob, "position">;

/**
 * Asks the leaders which of these jobs were lost in a log truncation, and have had their offsets reused.
 * @throws {ClusterError} COORDINATOR_NOT_AVAILABLE if a leader cannot tell.
 */
export async function findLostJobs(
  context: QueueContext,
  groupId: string,
  jobs: readonly SentJob[],
  signal: AbortSignal,
): Promise<ReadonlySet<SentJob>> {
  const suspects = jobs
    .filter(
      ({ position, timestamp, leaderEpoch }) =>
        (timestamp ?? leaderEpoch) !== undefined && mayReuseOffsets(context.broker, position.id),
    )
    .sort(
      ({ position: one }, { position: other }) => one.id.partition - other.id.partition || one.offset - other.offset,
    );
  const lost = new Set<SentJob>();
  if (suspects.length === 0) return lost;
  const partitions = suspects.map(({ position: { id, offset }, timestamp, leaderEpoch }) => ({
    id,
    offset,
    timestamp,
    leaderEpoch,
  }));
  const outcomes = await inspectAtLeaders(context, { groupId, partitions, jobId: "" }, signal);
  for (const [at, outcome] of outcomes.entries()) {
    if (outcome.kind === "failed") throw unavailable(outcome.failure);
    if (outcome.value.isOtherRecord) lost.add(suspects[at]!);
  }
  return lost;
}

/**
 * Whether the partition may have lost committed records, in an unclean election, a restore or a mirror's
 * promotion.
 */
function mayReuseOffsets({ metadata }: BrokerContext, { topicId, partition }: PartitionId): boolean {
  const topic = metadata.image.topics.get(topicId);
  const leaderEpoch = topic?.partitions.get(partition)?.leaderEpoch ?? 0;
  return leaderEpoch >= (topic?.config["unclean.leader.election.enable"] ? 1 : epochMargin);
}

export interface LedPartition {
  readonly partition: Partition;
  readonly leadership: Leadership;
}

/**
 * Whether `offset` holds another record than when a client saw it in `leaderEpoch`, because the topic
 * has since been restored from a backup or failed over to a mirror. If the record at `offset` is
 * deleted, its age is unknown. The offset then counts as reused once the log has no record left from
 * before the restore or failover.
 */
export function isFromLaterPromotion(
  { partition, leadership }: LedPartition,
  offset: Offset,
  leaderEpoch: number | undefined,
): boolean {
  if (leaderEpoch === undefined || offset >= partition.log.logEnd) return false;
  // The caller's metadata may have missed some elections, which lose no record.
  const epochMax = leaderEpoch + epochMargin / 2;
  return epochMax < leadership.leaderEpoch && offset >= (partition.history.endOfEpoch(epochMax)?.endOffset ?? 0);
}

/**
 * Checks, on a leader and for one request, whether offsets still hold the records that a client sent. The
 * checks run one at a time, so that ascending offsets share a log read.
 */
export class RecordChecks {
  readonly #broker: BrokerContext;
  #lastRead: (CommittedRecords & { readonly leadership: Leadership; readonly from: Offset }) | undefined;
  #lastCheck: Promise<unknown> | undefined;

  constructor(broker: BrokerContext) {
    this.#broker = broker;
  }

  /**
   * Whether `offset` now holds another record than the one that was sent, judging by leader epoch and
   * timestamp. Timestamps are compared only for committed records.
   * @throws {ClusterError} KAFKA_STORAGE_ERROR, or LEADER_NOT_AVAILABLE while a new leader catches up.
   */
  isOtherRecord(led: LedPartition, offset: Offset, sent: RecordIdentity): Promise<boolean> {
    if (isFromLaterPromotion(led, offset, sent.leaderEpoch)) return Promise.resolve(true);
    const check = Promise.allSettled([this.#lastCheck]).then(() => this.#check(led, offset, sent));
    this.#lastCheck = check;
    return check;
  }

  async #check(
    { partition, leadership }: LedPartition,
    offset: Offset,
    { timestamp, leaderEpoch }: RecordIdentity,
  ): Promise<boolean> {
    if (timestamp === undefined) return false;
    if (offset < leadership.epochStart && offset >= leadership.highWatermark)
      throw new ClusterError("LEADER_NOT_AVAILABLE", "the new leader's high watermark has not reached the job yet");
    if (offset >= leadership.lastStableOffset || offset < partition.history.logStart) return false;
    let read = this.#lastRead;
    if (read?.leadership !== leadership || offset < read.from || offset >= read.nextOffset) {
      const { compression, clock } = this.#broker;
      read = {
        ...(await readCommittedRecords(partition, leadership, offset, compression, clock)),
        leadership,
        from: offset,
      };
      this.#lastRead = read;
    }
    const run = read.runs.find((each) => each.offset <= offset && offset < each.end);
    if (run === undefined || run.timestamp === timestamp) return false;
    // The sender of a flow does not learn the time that the broker gives its records, but it always has an epoch.
    if (leaderEpoch === undefined) return true;
    const hasBrokerTime = partition.config["message.timestamp.type"] === "LogAppendTime";
    return !(hasBrokerTime && run.rules.some(({ key }) => key === queueHeaders.flow));
  }
}
