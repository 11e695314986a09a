// Keeps retention by age, and a size limit or compaction that a topic has only by default, from removing
// unfinished jobs. Before a leader removes records, it asks every queue coordinator how far its
// groups have come. Followers remove only what their leader has removed. The gates also apply the holds of
// absent MQTT sessions, and of outstanding dead letters.

import type { CatalogApi, QueueReader } from "@varve/api";
import type { ExpiryGate } from "@varve/log";
import { offsetsTopicOf, tornRangeOf } from "@varve/metadata";
import { type Failure, failureOf, featureLevels, type Offset, offsetZero, type PartitionId } from "@varve/model";
import type { Partition } from "@varve/partition";
import { baseOffsetOf } from "@varve/record";
import { deletionTimeMs } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import { isInternal } from "../../coordinators/internal-topic.ts";
import type { QueueRouter } from "../routing/queue-router.ts";
import { BacklogGuard, type Blocker, hasDefaultLimit, queueBlocker, sessionBlocker } from "./backlog-guard.ts";
import { DelayHolds } from "./delay-holds.ts";
import { firstOutstandingLetter } from "./outstanding-letters.ts";
import { SessionHolds } from "./session-holds.ts";
import type { SessionLimit } from "./session-queries.ts";

/** A group whose unfinished jobs keep records that the topic's retention or compaction would otherwise remove. */
export interface RetentionHold {
  readonly partition: Partition;
  readonly groupId: string;
  /** The topic setting that is not being enforced because of the group's unfinished jobs. */
  readonly key: "retention.ms" | "retention.bytes" | "cleanup.policy";
}

/** Which groups held back a partition's retention or compaction when it last wanted to remove records. */
interface Check {
  /** The offset below which retention or compaction wanted to remove records. */
  readonly wanted: Offset;
  /**
   * The offset up to which the log had been compacted when the broker last asked which queues still need
   * its records.
   */
  readonly cleanedOffset: Offset;
  readonly behind: readonly QueueReader[];
  /**
   * The groups that get a health warning because their unfinished jobs block retention or compaction. A
   * group that blocks compaction is included only if it has made no progress.
   */
  readonly reported: readonly QueueReader[];
}

/**
 * How long retention and compaction remove nothing after a queue coordinator has failed to say which
 * records its queues still need. The broker then asks again.
 */
const retryAfterMs = 10_000;

/**
 * Keeps retention and compaction from removing the records of unfinished jobs. In each partition they may
 * go only up to the first unfinished job of the slowest group. While a queue coordinator is unreachable
 * nothing is removed, since any record could be a job of one of its groups.
 */
export class RetentionGates {
  readonly delays: DelayHolds;
  readonly sessions: SessionHolds;
  readonly backlogs: BacklogGuard;
  readonly #broker: BrokerContext;
  readonly #router: QueueRouter;
  readonly #signal: AbortSignal;
  /** The partitions whose last retention check found a group that still needs the records to be deleted. */
  readonly #expiries = new Map<Partition, Check>();
  /** The partitions whose last compaction check found a group that still needs the records to be compacted. */
  readonly #compactions = new Map<Partition, Check>();
  #outage: { readonly failure: Failure; readonly atMs: number } | undefined;

  constructor(broker: BrokerContext, router: QueueRouter, catalog: CatalogApi, signal: AbortSignal) {
    this.delays = new DelayHolds(broker, catalog);
    this.sessions = new SessionHolds(broker, catalog, signal);
    this.backlogs = new BacklogGuard(broker, (partition) => this.#blockersOf(partition), signal);
    this.#broker = broker;
    this.#router = router;
    this.#signal = signal;
  }

  /** Why retention has stopped on this broker, if it has. */
  get failure(): Failure | undefined {
    const { clock, settings } = this.#broker;
    const ageMsMax = retryAfterMs + 2 * settings["log.retention.check.interval.ms"];
    return this.#outage !== undefined && clock.monotonicMs() - this.#outage.atMs < ageMsMax
      ? this.#outage.failure
      : undefined;
  }

  /** Whether retention by age waits for the partition's queues. */
  protects({ config }: Partition): boolean {
    return !config["retention.strict"];
  }

  /**
   * Whether retention by size waits for the partition's queues. It does not if a user has set the topic's
   * limit.
   */
  protectsFromSize(partition: Partition): boolean {
    if (hasDefaultLimit(partition)) return true;
    const topic = this.#broker.metadata.image.topics.get(partition.id.topicId);
    return this.protects(partition) && topic?.configTexts.has("retention.bytes") === false;
  }

  gateOf(id: PartitionId): ExpiryGate | undefined {
    const { partitions, metadata } = this.#broker;
    const partition = partitions.get(id);
    const closed = Object.assign(async () => offsetZero, { limitsSize: true });
    // A partition exists before its image is published, and that image may hold the queue topic or MQTT's.
    if (partition === undefined || !metadata.image.topics.has(id.topicId)) return closed;
    // A mirror deletes only what its source has deleted.
    if (partition.config["mirror.name"] !== "") return closed;
    if (
      (this.#mayHaveQueues(partition) || this.delays.mayExist || this.#keepsLetters(partition)) &&
      (this.protects(partition) || hasDefaultLimit(partition)) &&
      !isInternal(metadata.image, partition.topicName)
    ) {
      this.backlogs.watch(partition);
      const limitsSize = this.protectsFromSize(partition);
      const gate = (wanted: Offset) => this.#limit(this.#expiries, partition, wanted);
      if (!this.sessions.mayExist) return Object.assign(gate, { limitsSize });
      return Object.assign(gate, { limitsSize, floor: (wanted: Offset) => this.#floor(partition, wanted) });
    }
    this.#expiries.delete(partition);
    this.delays.forget(partition);
    this.sessions.noteOverdue(partition, undefined);
    return undefined;
  }

  /**
   * The offset, at most `wanted`, up to which a partition may be compacted. Compaction waits for
   * unfinished jobs if it comes from the cluster's default, but not if the topic's own `cleanup.policy`
   * asks for it.
   */
  compactionLimit(id: PartitionId, wanted: Offset): Offset | Promise<Offset> {
    const partition = this.#broker.partitions.get(id);
    // A forced promotion would truncate the range, and need the versions that its records replace.
    if (tornRangeOf(this.#broker.metadata.image, id) !== undefined) return offsetZero;
    if (this.#compactsByChoice(id)) return wanted;
    if (partition === undefined || !this.#broker.metadata.image.topics.has(id.topicId)) return offsetZero;
    return this.#mayHaveQueues(partition) || this.#keepsLetters(partition)
      ? this.#limit(this.#compactions, partition, wanted)
      : wanted;
  }

  /**
   * Tells whether a group whose first unfinished job is at `startOffset` keeps records that retention
   * would delete.
   */
  holdOf(partition: Partition, groupId: string, startOffset: number): RetentionHold | undefined {
    const isBehind = startOffset < (this.#expiries.get(partition)?.wanted ?? 0);
    return isBehind ? { partition, groupId, key: this.#exceededLimit(partition) } : undefined;
  }

  /** The offset below which all of the partition's queues have finished every job; undefined if it has none. */
  async finishedEnd({ id }: Partition, signal: AbortSignal): Promise<number | undefined> {
    const shards = [...(this.#router.topic?.partitions.keys() ?? [])];
    const readers = (await Promise.all(shards.map((shard) => this.#router.readers(shard, id, signal)))).flat();
    return readers.length === 0 ? undefined : Math.min(...readers.map(({ startOffset }) => startOffset));
  }

  *holds(): Iterable<RetentionHold> {
    for (const [partition, { reported }] of this.#expiries) {
      if (partition.role !== "leader") this.#expiries.delete(partition);
      else yield* reported.map(({ groupId }) => ({ partition, groupId, key: this.#exceededLimit(partition) }));
    }
    for (const [partition, { reported, wanted, cleanedOffset }] of this.#compactions) {
      // The gate is asked only while a pass is due, so it may never learn that the wait is over.
      const { role, config, log, id } = partition;
      const isInherited = config["cleanup.policy"].includes("compact") && !this.#compactsByChoice(id);
      const hasAdvanced = log.logStart >= wanted || log.cleaning.cleanedOffset !== cleanedOffset;
      if (role !== "leader" || !isInherited || hasAdvanced) this.#compactions.delete(partition);
      else yield* reported.map(({ groupId }): RetentionHold => ({ partition, groupId, key: "cleanup.policy" }));
    }
  }

  #compactsByChoice({ topicId }: PartitionId): boolean {
    const policy = this.#broker.metadata.image.topics.get(topicId)?.configTexts.get("cleanup.policy");
    return policy?.includes("compact") === true;
  }

  /** Whether any queue may read the partition. A follower assumes so, since its metadata may lag the leader's. */
  #mayHaveQueues({ role }: Partition): boolean {
    return this.#router.topic !== undefined || role !== "leader";
  }

  /** Whether the partition may have dead letters, and only inherits the retention that would delete them. */
  #keepsLetters(partition: Partition): boolean {
    const { image } = this.#broker.metadata;
    if (image.featureLevel < featureLevels.safeDefaults || !this.protects(partition)) return false;
    const isInherited = image.topics.get(partition.id.topicId)?.configTexts.has("retention.ms") === false;
    return isInherited && (this.#router.topic ?? offsetsTopicOf(image)) !== undefined;
  }

  #exceededLimit(partition: Partition): RetentionHold["key"] {
    const bytesMax = partition.config["retention.bytes"];
    const isLarge = bytesMax >= 0 && partition.log.byteLength > bytesMax && this.protectsFromSize(partition);
    return isLarge ? "retention.bytes" : "retention.ms";
  }

  async #limit(checks: Map<Partition, Check>, partition: Partition, wanted: Offset): Promise<Offset> {
    const isDue = partition.role === "leader" && wanted > partition.history.logStart;
    const readers = isDue ? await this.#readersOf(partition, wanted, checks === this.#expiries) : undefined;
    const behind = readers?.filter(({ startOffset }) => startOffset < wanted) ?? [];
    // Compaction is due as soon as a segment closes, when even a busy group is still behind.
    const before = new Map(checks.get(partition)?.behind.map(({ groupId, startOffset }) => [groupId, startOffset]));
    const isStalled = ({ groupId, startOffset }: QueueReader) => before.get(groupId) === startOffset;
    const reported = checks === this.#compactions ? behind.filter(isStalled) : behind;
    if (behind.length === 0) checks.delete(partition);
    else checks.set(partition, { wanted, cleanedOffset: partition.log.cleaning.cleanedOffset, behind, reported });
    if (readers === undefined) return offsetZero;
    const limit = behind.reduce((least: number, { startOffset }) => Math.min(least, startOffset), wanted) as Offset;
    if (limit <= partition.history.logStart || !this.#keepsLetters(partition)) return limit;
    const search = { broker: this.#broker, router: this.#router, signal: this.#signal };
    return firstOutstandingLetter(search, partition, limit).catch((error: unknown) => {
      this.#outage = { failure: failureOf(error), atMs: this.#broker.clock.monotonicMs() };
      return offsetZero;
    });
  }

  /**
   * The offset, at most `wanted`, up to which a size limit that a user has set may delete records. Even that limit
   * spares the records that offline MQTT sessions still need, since with enough memory they would have been read
   * in time. A follower applies such a limit by itself, so it spares them too.
   */
  async #floor(partition: Partition, wanted: Offset): Promise<Offset> {
    const limit = await this.#sessionLimit(partition, wanted);
    this.sessions.noteOverdue(partition, limit && wanted);
    return limit?.offset ?? wanted;
  }

  /**
   * The first offset that offline MQTT sessions keep from retention, if it is below `wanted`. Under
   * `retention.strict`, they hold back only the default size limit, as queues do.
   */
  async #sessionLimit(partition: Partition, wanted: Offset): Promise<SessionLimit | undefined> {
    const limit = await this.sessions.limitOf(partition, wanted);
    if (limit === undefined || this.protects(partition)) return limit;
    const offset = Math.max(limit.offset, await this.#expiredEnd(partition, wanted)) as Offset;
    return offset < wanted ? { ...limit, offset } : undefined;
  }

  async #blockersOf(partition: Partition): Promise<readonly Blocker[] | undefined> {
    const { end } = partition.log.oldestSegment;
    const readers = await this.#readersOf(partition, end, true);
    const queues = readers?.filter(({ startOffset }) => startOffset < end).map(({ groupId }) => queueBlocker(groupId));
    const nodeId = (await this.#sessionLimit(partition, end))?.nodeId;
    return nodeId === undefined ? queues : [...(queues ?? []), sessionBlocker(nodeId)];
  }

  /**
   * Lists the groups that retention or compaction must respect when it removes records below the offset
   * `wanted`, each with the first offset that the group still needs.
   * @param isExpiry true for retention, false for compaction.
   * @returns undefined if nothing may be removed: a coordinator did not respond, or the topic has delayed
   *   jobs and no queue yet.
   */
  async #readersOf(partition: Partition, wanted: Offset, isExpiry: boolean): Promise<QueueReader[] | undefined> {
    const { clock } = this.#broker;
    if (this.#outage !== undefined && clock.monotonicMs() < this.#outage.atMs + retryAfterMs) return undefined;
    const readers: QueueReader[] = [];
    const sizeOnly: QueueReader[] = [];
    const isStrict = isExpiry && !this.protects(partition);
    try {
      const shards = [...(this.#router.topic?.partitions.keys() ?? [])];
      const all = await Promise.all(shards.map((shard) => this.#router.readers(shard, partition.id, this.#signal)));
      for (const reader of all.flat()) (reader.isTemporary || isStrict ? sizeOnly : readers).push(reader);
      const mayBeHeld = isExpiry && !isStrict && readers.length === 0;
      const isHeld = mayBeHeld && (await this.delays.holds(partition, this.#signal));
      if (isExpiry && !isHeld) this.delays.forget(partition);
      this.#outage = undefined;
      if (isHeld) return undefined;
    } catch (error) {
      this.#outage = { failure: failureOf(error), atMs: clock.monotonicMs() };
      return undefined;
    }
    if (!isExpiry || !hasDefaultLimit(partition) || sizeOnly.length === 0) return readers;
    const expiredEnd = await this.#expiredEnd(partition, wanted);
    for (const { groupId, startOffset } of sizeOnly)
      readers.push({ groupId, startOffset: Math.max(startOffset, expiredEnd) as Offset });
    return readers;
  }

  /** The offset, at most `end`, after the records older than `retention.ms`. It is 0 if reading the log fails. */
  async #expiredEnd({ config, history }: Partition, end: Offset): Promise<number> {
    if (config["retention.ms"] < 0) return 0;
    try {
      const kept = await history.findByTime(deletionTimeMs(this.#broker.clock) - config["retention.ms"], end);
      if (kept === undefined) return end;
      return kept.kind === "batches" ? baseOffsetOf(kept.chunks[0]!, 0) : history.logStart;
    } catch (error) {
      failureOf(error);
      return 0;
    }
  }
}
