// Checks the invariants on replica offsets: P5, P6, P8, P9 and P15 in table.ts.

import type { TopicImage } from "@varve/metadata";
import { type NodeId, type PartitionId, partitionKey } from "@varve/model";
import type { LossTracker } from "../loss-tracker.ts";
import type { BucketHolds } from "./bucket-contents.ts";
import type { PartitionContext, ReplicaChange, ReplicaState } from "./replicas.ts";
import { failInvariant } from "./table.ts";

export class ReplicaBoundsInvariants {
  readonly #losses: LossTracker;
  /** The true high watermark: the highest that any leader ever had. */
  readonly #committedEnds = new Map<string, number>();
  /** The same, but it goes on after a partition's guarantee has ended. */
  readonly #highestEnds = new Map<string, number>();
  readonly #shortened = new Set<string>();
  readonly #bucketHolds: BucketHolds;
  /** The highest log end that any replica has had. */
  readonly #writtenEnds = new Map<string, number>();
  /** The end of the records that a restore has put into the bucket, and that no replica was ever sent. */
  readonly #adoptedEnds = new Map<string, number>();

  constructor(losses: LossTracker, bucketHolds: BucketHolds) {
    this.#losses = losses;
    this.#bucketHolds = bucketHolds;
  }

  committedEnd(id: PartitionId): number {
    return this.#committedEnds.get(partitionKey(id)) ?? 0;
  }

  hasPermittedLoss(id: PartitionId): boolean {
    return this.#shortened.has(partitionKey(id));
  }

  /** Checks one replica after it changed. */
  changed({ id, nodeId, before, after }: ReplicaChange, context: PartitionContext): void {
    const { topic, partition } = context;
    // Leaders only: a reset follower copies whole batches, which may start below the log start.
    if (before?.role === "leader" && after.logStart < before.logStart) {
      failInvariant("P15", `${whereIs(id, nodeId)}: the log start falls from ${before.logStart} to ${after.logStart}`);
    }
    this.#noteAdoption(id, before, after);
    if (topic === undefined || partition === undefined) return;
    const isGuaranteed = this.#losses.isGuaranteed(topic, partition);
    if (after.role === "leader") {
      const key = partitionKey(id);
      const end = this.#highestEnds.get(key) ?? 0;
      if (after.highWatermark > end) this.#highestEnds.set(key, after.highWatermark);
      if (!isGuaranteed && after.logEnd < end) this.#shortened.add(key);
    }
    if (!isGuaranteed) return;
    const hadRecords = before !== undefined && before.logEnd > before.logStart;
    if (hadRecords && after.logEnd < Math.min(before.highWatermark, before.logEnd)) {
      failInvariant(
        "P8",
        `${whereIs(id, nodeId)}: truncated to ${after.logEnd}, and it knows that ${before.highWatermark} was committed`,
      );
    }
    if (after.role === "leader") this.#checkLeader(id, nodeId, after, context);
    else if (before?.role === "follower" && after.highWatermark > before.highWatermark)
      this.#checkFollower(id, nodeId, after.highWatermark, context);
    if (before === undefined || after.logEnd < before.logEnd) this.#checkCandidate(id, nodeId, after.logEnd, context);
  }

  /** Checks P9 for every ISR and ELR member after a metadata change. */
  committed(id: PartitionId, context: PartitionContext): void {
    const { topic, partition } = context;
    if (topic === undefined || partition === undefined || !this.#losses.isGuaranteed(topic, partition)) return;
    for (const nodeId of [...partition.inSyncReplicas, ...partition.eligibleReplicas]) {
      const replica = context.replicaOn(nodeId);
      if (replica !== undefined) this.#checkCandidate(id, nodeId, replica.log.logEnd, context);
    }
  }

  /** Checks P6 for an acked record. The acking broker may no longer be the leader. */
  acknowledged(id: PartitionId, offset: number, context: PartitionContext): void {
    const { topic, partition } = context;
    if (topic === undefined || partition === undefined || !this.#losses.isGuaranteed(topic, partition)) return;
    const late = this.#laggingMember(offset + 1, topic, context);
    if (late !== undefined) failInvariant("P6", `${partitionKey(id)}: ${offset} was acknowledged, ${late}`);
    if (offset >= this.committedEnd(id)) this.#committedEnds.set(partitionKey(id), offset + 1);
  }

  /**
   * A restore restarts a log past everything that any replica has stored. The bucket must then hold the
   * records between, in place of the ISR. P6 still requires every later leader to continue after them.
   */
  #noteAdoption(id: PartitionId, before: ReplicaState | undefined, { logStart, logEnd }: ReplicaState): void {
    const key = partitionKey(id);
    const writtenEnd = this.#writtenEnds.get(key) ?? 0;
    if (logEnd <= writtenEnd) return;
    this.#writtenEnds.set(key, logEnd);
    if (before !== undefined && logStart === logEnd && this.#bucketHolds(id, writtenEnd, logEnd))
      this.#adoptedEnds.set(key, logEnd);
  }

  #isAdopted(id: PartitionId, end: number): boolean {
    return end === this.#adoptedEnds.get(partitionKey(id));
  }

  #checkLeader(
    id: PartitionId,
    nodeId: NodeId,
    { highWatermark, leaderEpoch, logEnd }: ReplicaState,
    context: PartitionContext,
  ): void {
    const { topic, partition } = context;
    const end = this.committedEnd(id);
    if (highWatermark > end) {
      const isHeldByIsr = topic !== undefined && !this.#isAdopted(id, highWatermark);
      const late = isHeldByIsr ? this.#laggingMember(highWatermark, topic, context) : undefined;
      if (late !== undefined)
        failInvariant("P5", `${whereIs(id, nodeId)}: the high watermark rises to ${highWatermark}, ${late}`);
      this.#committedEnds.set(partitionKey(id), highWatermark);
    } else if (partition?.leader === nodeId && partition.leaderEpoch === leaderEpoch && logEnd < end) {
      failInvariant(
        "P6",
        `${whereIs(id, nodeId)}: it leads with a log that ends at ${logEnd}, and ${end} was committed`,
      );
    }
  }

  /** Consumers in the follower's rack read up to its high watermark. */
  #checkFollower(id: PartitionId, nodeId: NodeId, highWatermark: number, context: PartitionContext): void {
    if (context.topic === undefined || highWatermark <= this.committedEnd(id)) return;
    const late = this.#laggingMember(highWatermark, context.topic, context);
    if (late !== undefined)
      failInvariant("P5", `${whereIs(id, nodeId)}: the follower's high watermark rises to ${highWatermark}, ${late}`);
  }

  /** Describes an ISR member that has not stored everything below `end`, if any. */
  #laggingMember(end: number, topic: TopicImage, { partition, replicaOn }: PartitionContext): string | undefined {
    const isSynced = this.#losses.isSynced(topic);
    for (const member of partition?.inSyncReplicas ?? []) {
      const log = replicaOn(member)?.log;
      const secured = isSynced ? log?.durableEnd : log?.logEnd;
      if (secured !== undefined && secured < end) return `node ${member} is in sync and has ${secured}`;
    }
    return undefined;
  }

  #checkCandidate(id: PartitionId, nodeId: NodeId, logEnd: number, { partition }: PartitionContext): void {
    const end = this.committedEnd(id);
    if (logEnd >= end || this.#isAdopted(id, end)) return;
    if (partition?.inSyncReplicas.includes(nodeId) !== true && partition?.eligibleReplicas.includes(nodeId) !== true)
      return;
    failInvariant("P9", `${whereIs(id, nodeId)}: it may lead, and its log ends at ${logEnd}, and ${end} was committed`);
  }
}

function whereIs(id: PartitionId, nodeId: NodeId): string {
  return `${partitionKey(id)} on node ${nodeId}`;
}
