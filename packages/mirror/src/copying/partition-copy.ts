// One mirrored partition, for one epoch of its leader. It appends only while its log is known to be a prefix of the
// source's, which it checks again in every epoch of the source's leader (KIP-320).

import type { CopyLimit, CopyReport, EpochEndOffset, SourceBatches, SourceBounds, SourcePartition } from "@varve/api";
import type { LogCopy } from "@varve/broker";
import { isStaged } from "@varve/metadata";
import {
  ClusterError,
  catalogTopicName,
  featureLevels,
  internalTopicNames,
  type Offset,
  offsetZero,
  parseStagedEpochs,
  queueTopicName,
} from "@varve/model";
import { type Partition, type Truncation, truncationFor } from "@varve/partition";
import {
  attributesOf,
  type BatchHeader,
  batchHeaderBytes,
  batchSize,
  hasDeleteHorizon,
  isControl,
  readBatchHeader,
} from "@varve/record";
import { sleep } from "@varve/runtime";
import { alterMirror, describeSource, type MirrorContext } from "../context.ts";
import { CompactionGuard, lacksRecords } from "./compaction-guard.ts";
import { CopyError, continueLog, gapBatches, type LogEnd } from "./continue-log.ts";
import { type RewoundLog, rewindGroups, rewindWriters } from "./rewind-groups.ts";
import type { SourceLog } from "./source-log.ts";
import { findTailWriters, type TailWriters } from "./tail-writers.ts";

/** How long a partition must keep failing before that is reported. A normal failover takes less. */
const quietFailureMs = 5_000;
const retryMs = 500;

export class PartitionCopy {
  readonly log: LogCopy;
  readonly partition: Partition;
  readonly compaction: CompactionGuard;
  /**
   * For a partition that holds queue or pipeline state, how far it may be copied now without referring
   * to records that the mirror lacks. Undefined for other topics.
   */
  limit: CopyLimit | undefined;
  /** Whether a fetch or a promotion step is in progress for this partition. */
  isBusy = false;
  isSealed = false;
  readonly #context: MirrorContext;
  /** The source's leader epoch in which the local log was found to be a prefix of the source's. */
  #verifiedEpoch: number | undefined;
  #sourceStart: Offset = offsetZero;
  /**
   * The header of the local log's last batch, kept until the same batch has been fetched from the
   * source and compared. Equal leader epochs do not prove equal logs if the source was restored from a
   * snapshot.
   */
  #lastBatch: BatchHeader | undefined;
  /**
   * The local log's end offset before the last append. The next fetch waits until the high watermark
   * reaches it, so that copying cannot outrun local replication.
   */
  #earlierEnd: Offset = offsetZero;
  #failure: { readonly message: string; readonly sinceMs: number; readonly retryAtMs: number } | undefined;
  /** The writers of the tail that is about to be discarded, kept so that a retry need not read it again. */
  #tail: { readonly from: Offset; readonly writers: TailWriters } | undefined;

  constructor(context: MirrorContext, log: LogCopy) {
    this.#context = context;
    this.log = log;
    this.partition = log.partition;
    this.compaction = new CompactionGuard(context, log);
  }

  get isFailing(): boolean {
    return this.#failure !== undefined;
  }

  get isReady(): boolean {
    const isDue = (this.#failure?.retryAtMs ?? 0) <= this.#nowMs && this.partition.config["mirror.paused"] === "";
    return (
      isDue && !this.isBusy && !this.compaction.isComparing && this.log.leadership.highWatermark >= this.#earlierEnd
    );
  }

  /** The leader epoch of the log's last batch; undefined for an empty log. */
  get lastEpoch(): number | undefined {
    const { logStart, logEnd, latestEpoch } = this.partition.log;
    return logStart === logEnd ? undefined : latestEpoch?.epoch;
  }

  /** The epoch whose end in the source `verify` needs. For an empty log, the last before the source's promotion. */
  get comparedEpoch(): number {
    return this.lastEpoch ?? Math.max(0, this.partition.config["mirror.promoted.epoch"] - 1);
  }

  get fetchOffset(): Offset {
    return Math.max(this.#sourceStart, this.partition.log.logEnd - Number(this.#lastBatch !== undefined)) as Offset;
  }

  get report(): CopyReport {
    const { highWatermark, lastStableOffset: stableOffset, tooFewInSync } = this.log.leadership;
    const isLasting = this.#failure !== undefined && this.#nowMs - this.#failure.sinceMs >= quietFailureMs;
    const isAtLimit = this.limit !== undefined && highWatermark >= this.limit.endOffset;
    return {
      id: this.partition.id,
      endOffset: highWatermark,
      stableOffset,
      isVerified: this.#verifiedEpoch !== undefined && this.#lastBatch === undefined,
      isSealed: this.isSealed,
      needsLaterCut: isAtLimit ? highWatermark < (this.compaction.tornRange?.endOffset ?? 0) : this.#awaitsState,
      problem: tooFewInSync?.message ?? (isLasting ? this.#failure!.message : ""),
    };
  }

  /**
   * Whether the next fetch from the source should include this partition.
   * @param below the offset at which copying must stop for now, if there is one.
   */
  needsFetch(below: Offset | undefined): boolean {
    if (this.#awaitsState) return false;
    return below === undefined || this.partition.log.logEnd < below || this.#lastBatch !== undefined;
  }

  isVerifiedIn({ leaderEpoch }: SourcePartition): boolean {
    return this.#verifiedEpoch === leaderEpoch;
  }

  /**
   * Checks that the local log is a prefix of the source's (KIP-320). If it has diverged, starts a
   * truncation where that is allowed, and throws.
   * @param epochEnd where `comparedEpoch` ends in the source.
   * @throws {ClusterError}
   */
  async verify(source: SourcePartition, bounds: SourceBounds, epochEnd: EpochEndOffset | undefined): Promise<void> {
    const { log } = this.partition;
    const { lastEpoch } = this;
    // A deposed leader's log may have grown since the source was asked.
    this.log.check();
    if (this.partition.isTruncationPlanned) return this.#renewEpoch();
    this.#lastBatch = undefined;
    if (lastEpoch === undefined) {
      // A returning cluster may have deleted offsets at which the source has other records.
      if (log.logStart > bounds.logStart) {
        const sharedEnd = epochEnd?.endOffset ?? bounds.logStart;
        if (this.#isReturning && this.#context.mirror.discard && sharedEnd < log.logEnd)
          await this.#rewindWriters(sharedEnd);
        return this.#truncate({ kind: "reset", start: bounds.logStart });
      }
    } else if (lastEpoch > source.leaderEpoch) {
      const problem = `the source is in leader epoch ${source.leaderEpoch}, and this copy has records of epoch ${lastEpoch}`;
      throw new ClusterError("FENCED_LEADER_EPOCH", `${problem}; was it restored from an older snapshot?`);
    } else if (log.logEnd <= bounds.logStart) await this.#checkMissed(bounds);
    else {
      if (epochEnd?.epoch !== lastEpoch || epochEnd.endOffset < log.logEnd)
        return this.#diverged(epochEnd ?? { epoch: lastEpoch, endOffset: bounds.logStart });
      const batch = await this.log.lastBatch();
      this.#lastBatch = batch !== undefined && isAsProduced(batch) ? readBatchHeader(batch) : undefined;
    }
    if (this.#isReturning) {
      // The source's markers abort the open transactions, even if the mirror may discard nothing.
      await this.#rewindWriters(log.logEnd);
      if (this.#context.mirror.discard) await rewindGroups(this.#context, this.partition.topicName, this.#rewoundLog);
    }
    this.#sourceStart = bounds.logStart;
    this.#verifiedEpoch = source.leaderEpoch;
  }

  /**
   * Appends batches from the source to the local log. The caller still owns their buffers.
   * @param cutEnd the offset at which copying must stop for now, if there is one.
   * @throws {ClusterError}
   */
  async append(
    { chunks, logStart, highWatermark }: SourceBatches,
    cutEnd: Offset | undefined,
    source: SourceLog,
  ): Promise<void> {
    const below = cutEnd ?? highWatermark;
    const { compression } = this.#context.ports;
    const { log } = this.partition;
    const [before, wasComparing] = [log.logEnd, this.#lastBatch !== undefined];
    this.#compareLastBatch(chunks[0]);
    const isCompacted = this.partition.config["cleanup.policy"].includes("compact");
    if (isCompacted && lacksRecords(chunks, Math.max(before, logStart), below)) {
      await this.compaction.checkTombstones(logStart, source);
      if (cutEnd !== undefined) await this.compaction.openTornRange((await source.bounds()).highWatermark);
    }
    const limits = { offset: below, epoch: this.log.leadership.leaderEpoch };
    for (const chunk of chunks)
      for (const batches of continueLog(chunk, this.#end, limits, compression)) await this.log.append(batches);
    // The source has deleted all that may be copied now.
    if (logStart >= below && logStart === this.fetchOffset && log.logEnd < below) {
      for (const gap of gapBatches(this.#end, below, compression)) await this.log.append(gap);
      await this.log.commit();
    }
    if (log.logEnd > before) this.#earlierEnd = before;
    else if (chunks.some(hasWholeBatch) && !wasComparing)
      throw new ClusterError("UNKNOWN_LEADER_EPOCH", `the source's batch at offset ${before} cannot be appended yet`);
    // Only the start tells a reader that records are missing, and a topic that follows cuts may not be fetched again.
    if (cutEnd !== undefined && logStart > before) await this.log.commit();
    const start = Math.min(logStart, this.limit?.startOffset ?? logStart, this.log.leadership.highWatermark) as Offset;
    if (start > log.logStart) await this.log.raiseStart(start);
    this.#failure = undefined;
  }

  /**
   * Prepares a mirrored log to become writable in a failover, by aborting its open transactions. If
   * the log ends inside a range that the source had compacted, some keys may lack a value, so it is
   * first truncated to that range's start. Repeat the call until `isSealed` is true.
   * @throws {ClusterError}
   */
  async seal(): Promise<void> {
    const { rollback, tornRange } = this.compaction;
    if (rollback !== undefined) {
      this.log.check();
      return this.#truncate(rollback, "discarding offsets whose state is incomplete, since the source compacted them");
    }
    if (tornRange !== undefined && !this.#haveFollowersTruncated) return;
    // A transaction of this cluster may have committed its offsets, although a mirrored log takes no marker.
    if (this.#wasReturning) await this.#rewindWriters(this.partition.log.logEnd);
    await this.log.detach();
    this.isSealed = true;
  }

  /**
   * Resolves when all but the latest append is committed. The latest may replicate during the next
   * fetch.
   */
  async whenReplicated(): Promise<void> {
    await this.log.commit(this.#earlierEnd);
  }

  /**
   * Forgets the last error in copying this partition. Called when the log matches the source's and
   * there is nothing to fetch.
   */
  clearFailure(): void {
    this.#failure = undefined;
  }

  async fail(error: ClusterError): Promise<void> {
    const { id, topicName } = this.partition;
    const sinceMs = this.#failure?.sinceMs ?? this.#nowMs;
    this.#failure = { message: error.message, sinceMs, retryAtMs: this.#nowMs + retryMs };
    this.#verifiedEpoch = undefined;
    if (!(error instanceof CopyError)) return;
    this.log.check();
    const cause = `partition ${id.partition}: ${error.message}`;
    await alterMirror(this.#context, { pauses: [{ topicId: id.topicId, cause }] });
    this.#context.ports.logger.error("a mirror has paused a topic", { topic: topicName, cause });
  }

  get #nowMs(): number {
    return this.#context.ports.clock.monotonicMs();
  }

  /** Whether this partition's followers have truncated their logs to match the leader's. */
  get #haveFollowersTruncated(): boolean {
    // A follower reports to a new leader only once its log matches.
    return this.log.leadership.durableEnd !== undefined;
  }

  /**
   * Whether mirroring a stream pipeline's repartition topic must pause. The source deletes that
   * topic's records once their effects are in the pipeline's changelog. If it has deleted records that
   * were never copied, the mirror may skip them only after it has copied that part of the changelog.
   */
  get #awaitsState(): boolean {
    const { startOffset = this.#sourceStart } = this.limit ?? {};
    return this.#sourceStart > Math.max(this.partition.log.logEnd, startOffset);
  }

  get #end(): LogEnd {
    const { logEnd, latestEpoch } = this.partition.log;
    return { offset: logEnd, epoch: latestEpoch?.epoch ?? 0 };
  }

  /**
   * Whether this log's records date from before a failover to the cluster that it now mirrors. That is
   * the case when a former primary returns as a standby, and its log may then have diverged.
   */
  get #isReturning(): boolean {
    return (this.lastEpoch ?? 0) < this.partition.config["mirror.promoted.epoch"];
  }

  /** Whether this log may have been returning when its promotion began, which has raised `mirror.promoted.epoch`. */
  get #wasReturning(): boolean {
    const { host, mirror } = this.#context;
    // Early in a return the mirror is not staged, and a promotion then does not record the earlier epoch.
    if (!isStaged(host.metadata.image, mirror.name)) return mirror.protocol === "varve";
    return (this.lastEpoch ?? 0) < (parseStagedEpochs(this.partition.config["mirror.staged.since"]).at(-1) ?? 0);
  }

  get #rewoundLog(): RewoundLog {
    const { id, log } = this.partition;
    return { id, leaderEpoch: this.log.leadership.leaderEpoch, endOffset: log.logEnd };
  }

  /** Moves back the groups whose transactions or redrives have written this log's records from `from` on. */
  async #rewindWriters(from: Offset): Promise<void> {
    if (this.#context.host.metadata.image.featureLevel < featureLevels.rewoundGroups) return;
    if (this.#tail?.from !== from) this.#tail = { from, writers: await findTailWriters(this.#context, this.log, from) };
    await rewindWriters(this.#context, this.#rewoundLog, this.#tail.writers);
    this.log.check();
  }

  async #diverged(epochEnd: EpochEndOffset): Promise<never> {
    const { log, topicName } = this.partition;
    const truncation = truncationFor(log, epochEnd) ?? { kind: "reset", start: log.logStart };
    const from = truncation.kind === "truncate" ? truncation.end : truncation.start;
    if (this.#isReturning && this.#context.mirror.discard) {
      await this.#rewindWriters(from);
      return this.#truncate(truncation);
    }
    const lacked = `the source lacks offsets ${from} to ${log.logEnd - 1}`;
    if (!this.#isReturning) throw new CopyError(`${lacked}, so it was truncated; ${startAgain}`);
    // An idle cluster writes leases and epochs too. Like a group's offsets, a queue's progress is the source's.
    if (topicName === queueTopicName) {
      const own = await this.#ownTopic();
      this.log.check();
      if (own === undefined) return this.#truncate(truncation);
      throw new CopyError(`${lacked}, and the topic ${own}, whose queues would lose their progress; ${discard}`);
    }
    if (topicName !== catalogTopicName) throw new CopyError(`${lacked}, which this cluster wrote; ${discard}`);
    const tables = await this.log.lastingTablesFrom(from);
    this.log.check();
    if (tables.length === 0) return this.#truncate(truncation);
    const effect = "until then, no schema, schedule, binding or session is copied";
    throw new CopyError(`${lacked}, in which this cluster changed its ${tables.join(", ")}; ${discard}; ${effect}`);
  }

  /**
   * Returns the name of any user topic that this cluster has and the mirror's source lacks, or
   * undefined if there is none.
   */
  async #ownTopic(): Promise<string | undefined> {
    const ids = new Set<string>((await describeSource(this.#context)).topics.map(({ topicId }) => topicId));
    const topics = [...this.#context.host.metadata.image.topics.values()];
    return topics.find(({ topicId, name }) => !ids.has(topicId) && !internalTopicNames.includes(name))?.name;
  }

  #truncate(truncation: Truncation, message = "discarding offsets that the mirror's source lacks"): Promise<never> {
    const { id, topicName, log } = this.partition;
    const { clock, logger } = this.#context.ports;
    logger.warn(message, {
      partition: `${topicName}-${id.partition}`,
      from: truncation.kind === "truncate" ? truncation.end : truncation.start,
      below: log.logEnd,
    });
    this.partition.truncateInNextEpoch(truncation, () => sleep(clock, retryMs));
    return this.#renewEpoch();
  }

  async #renewEpoch(): Promise<never> {
    await alterMirror(this.#context, { renewals: [this.partition.id] });
    throw new ClusterError("NOT_LEADER_OR_FOLLOWER", "its log is being truncated");
  }

  /**
   * Handles a source partition that has deleted all the offsets of the local log, so that the two logs
   * cannot be compared. Warns of any offsets that were deleted before they were copied.
   * @throws {CopyError} if this cluster is a former primary whose log may hold unexpired records that
   *   the source never got, unless the mirror may discard them.
   */
  async #checkMissed({ logStart }: SourceBounds): Promise<void> {
    const { log, config, topicName } = this.partition;
    const { mirror, ports } = this.#context;
    const deletes = config["cleanup.policy"].includes("delete");
    const keptFromMs = deletes && config["retention.ms"] >= 0 ? ports.clock.wallMs() - config["retention.ms"] : 0;
    if (this.#isReturning && !mirror.discard && (await this.log.hasRecordsSince(Math.max(0, keptFromMs))))
      throw new CopyError(
        `the source starts at offset ${logStart}, so it may lack what this cluster wrote; ${discard}`,
      );
    // The source's epochs expire with its records, so nothing tells whether it ever had this output.
    if (this.#isReturning && mirror.discard) await this.#rewindWriters(log.logStart);
    if (log.logEnd === logStart) return;
    ports.logger.warn(`the source has deleted offsets ${log.logEnd} to ${logStart - 1} before they were copied`, {
      partition: `${topicName}-${log.id.partition}`,
    });
  }

  #compareLastBatch(chunk: Uint8Array | undefined): void {
    const ours = this.#lastBatch;
    // The source's new leader may not have committed it yet.
    if (ours === undefined || chunk === undefined || chunk.length < batchHeaderBytes) return;
    const theirs = readBatchHeader(chunk);
    const isOther = theirs.baseOffset !== ours.baseOffset || (isAsProduced(chunk) && theirs.crc !== ours.crc);
    if (isOther && theirs.recordCount > 0 && theirs.baseOffset <= ours.lastOffset)
      throw new CopyError(`the source has other records at offset ${ours.lastOffset}; ${startAgain}`);
    this.#lastBatch = undefined;
  }
}

const discard = "save what you need, and repeat `varve mirror create` with --discard --yes";
const startAgain = "save what you need, and delete the topic here to copy it again";

function hasWholeBatch(chunk: Uint8Array): boolean {
  return chunk.length >= batchHeaderBytes && batchSize(chunk, 0) <= chunk.length;
}

/** Whether this is a data batch that compaction has not rewritten. */
function isAsProduced(batch: Uint8Array): boolean {
  const { baseOffset, lastOffset, recordCount } = readBatchHeader(batch);
  const attributes = attributesOf(batch, 0);
  return recordCount === lastOffset - baseOffset + 1 && !hasDeleteHorizon(attributes) && !isControl(attributes);
}
