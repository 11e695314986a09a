// One mirrored partition, for one epoch of its leader. It appends only while its log is known to be a prefix of the
// source's, which it checks again in every epoch of the source's leader (KIP-320).

import type { CopyLimit, CopyReport, EpochEndOffset, SourceBatches, SourceBounds, SourcePartition } from "@varve/api";
import type { LogCopy } from "@varve/broker";
import { ClusterError, invariant, type Offset, offsetZero } from "@varve/model";
import type { Partition } from "@varve/partition";
import { batchHeaderBytes, batchSize } from "@varve/record";
import { alterMirror, type MirrorContext } from "../context.ts";
import { CompactionGuard, lacksRecords } from "./compaction-guard.ts";
import { CopyError, continueLog, gapBatches, type LogEnd } from "./continue-log.ts";
import { PrefixCheck } from "./prefix-check.ts";
import type { SourceLog } from "./source-log.ts";
import { WriterRewinds } from "./writer-rewinds.ts";

/** How long a partition must keep failing before that is reported. A normal failover takes less. */
const quietFailureMs = 5_000;
const retryMs = 500;

export class PartitionCopy {
  readonly log: LogCopy;
  readonly partition: Partition;
  readonly compaction: CompactionGuard;
  readonly prefix: PrefixCheck;
  /**
   * For a partition that holds queue or pipeline state, how far it may be copied now without referring
   * to records that the mirror lacks. Undefined for other topics.
   */
  limit: CopyLimit | undefined;
  /** Whether a fetch from the source, or the preparation for a failover (`seal`), is in progress for this partition. */
  isBusy = false;
  isSealed = false;
  readonly #context: MirrorContext;
  readonly #writers: WriterRewinds;
  /** The source's leader epoch in which the local log was found to be a prefix of the source's. */
  #verifiedEpoch: number | undefined;
  #sourceStart: Offset = offsetZero;
  /**
   * The local log's end offset before the last append. The next fetch waits until the high watermark
   * reaches it, so that copying cannot outrun local replication.
   */
  #earlierEnd: Offset = offsetZero;
  #failure: { readonly message: string; readonly sinceMs: number; readonly retryAtMs: number } | undefined;

  constructor(context: MirrorContext, log: LogCopy) {
    this.#context = context;
    this.log = log;
    this.partition = log.partition;
    this.compaction = new CompactionGuard(context, log);
    this.#writers = new WriterRewinds(context, log);
    this.prefix = new PrefixCheck(context, log, this.#writers);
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

  get fetchOffset(): Offset {
    return Math.max(this.#sourceStart, this.partition.log.logEnd - Number(this.prefix.awaitsLastBatch)) as Offset;
  }

  get report(): CopyReport {
    const { highWatermark, lastStableOffset: stableOffset, tooFewInSync } = this.log.leadership;
    const isLasting = this.#failure !== undefined && this.#nowMs - this.#failure.sinceMs >= quietFailureMs;
    const isAtLimit = this.limit !== undefined && highWatermark >= this.limit.endOffset;
    return {
      id: this.partition.id,
      endOffset: highWatermark,
      stableOffset,
      isVerified: this.#verifiedEpoch !== undefined && !this.prefix.awaitsLastBatch,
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
    return below === undefined || this.partition.log.logEnd < below || this.prefix.awaitsLastBatch;
  }

  isVerifiedIn({ leaderEpoch }: SourcePartition): boolean {
    return this.#verifiedEpoch === leaderEpoch;
  }

  /**
   * Allows copying in the source's current leader epoch, if the local log is a prefix of the source's.
   * @throws {ClusterError} as `PrefixCheck.verify`.
   */
  async verify(source: SourcePartition, bounds: SourceBounds, epochEnd: EpochEndOffset | undefined): Promise<void> {
    await this.prefix.verify(source, bounds, epochEnd);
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
    invariant(
      this.#verifiedEpoch !== undefined,
      "a mirror appends to a log that it has not compared with the source's",
    );
    invariant(!this.isSealed, "a mirror appends to a log that is sealed for its promotion");
    const below = cutEnd ?? highWatermark;
    const { compression } = this.#context.ports;
    const { log } = this.partition;
    const [before, wasComparing] = [log.logEnd, this.prefix.awaitsLastBatch];
    this.prefix.compareLastBatch(chunks[0]);
    await this.prefix.alignWithFirstBatch(chunks[0], logStart);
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
    // Only the log start tells a reader that records are missing, and a topic that is copied up to a limit may not
    // be fetched again.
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
    invariant(this.#context.mirror.promoting, "a mirror seals a log before its promotion has begun");
    const { rollback, tornRange } = this.compaction;
    if (rollback !== undefined) {
      this.log.check();
      return this.prefix.truncate(
        rollback,
        "discarding offsets whose state is incomplete, since the source compacted them",
      );
    }
    if (tornRange !== undefined && !this.#haveFollowersTruncated) return;
    // A transaction of this cluster may have committed its offsets, although a mirrored log takes no marker.
    if (this.prefix.wasReturning) await this.#writers.beforeAbort("limited");
    await this.log.detach();
    this.isSealed = true;
  }

  /**
   * Resolves when all but the latest append to the mirrored log is committed. The latest may replicate during the
   * next fetch.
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
}

function hasWholeBatch(chunk: Uint8Array): boolean {
  return chunk.length >= batchHeaderBytes && batchSize(chunk, 0) <= chunk.length;
}
