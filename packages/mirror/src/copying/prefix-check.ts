// Checks that a mirrored log is a prefix of its source's (KIP-320), and truncates a former primary's log until it is.

import type { EpochEndOffset, SourceBounds, SourcePartition } from "@varve/api";
import type { LogCopy } from "@varve/broker";
import { isStaged } from "@varve/metadata";
import {
  ClusterError,
  catalogTopicName,
  internalTopicNames,
  type Offset,
  parseStagedEpochs,
  queueTopicName,
} from "@varve/model";
import { type Partition, type Truncation, truncationFor } from "@varve/partition";
import {
  attributesOf,
  type BatchHeader,
  batchHeaderBytes,
  hasDeleteHorizon,
  isControl,
  readBatchHeader,
} from "@varve/record";
import { sleep } from "@varve/runtime";
import { alterMirror, describeSource, type MirrorContext } from "../context.ts";
import { CopyError } from "./continue-log.ts";
import { rewindGroups } from "./rewind-groups.ts";
import type { WriterRewinds } from "./writer-rewinds.ts";

const truncationBackoffMs = 500;
const discard = "save what you need, and repeat `varve mirror create` with --discard --yes";
const startAgain = "save what you need, and delete the topic here to copy it again";

export class PrefixCheck {
  readonly #context: MirrorContext;
  readonly #copy: LogCopy;
  readonly #partition: Partition;
  readonly #writers: WriterRewinds;
  /**
   * The header of the local log's last batch, kept until the same batch has been fetched from the
   * source and compared. Equal leader epochs do not prove equal logs if the source was restored from a
   * snapshot.
   */
  #lastBatch: BatchHeader | undefined;

  constructor(context: MirrorContext, copy: LogCopy, writers: WriterRewinds) {
    this.#context = context;
    this.#copy = copy;
    this.#partition = copy.partition;
    this.#writers = writers;
  }

  /** Whether the local log's last batch must still be fetched from the source, for `compareLastBatch`. */
  get awaitsLastBatch(): boolean {
    return this.#lastBatch !== undefined;
  }

  /** The leader epoch of the log's last batch; undefined for an empty log. */
  get lastEpoch(): number | undefined {
    const { logStart, logEnd, latestEpoch } = this.#partition.log;
    return logStart === logEnd ? undefined : latestEpoch?.epoch;
  }

  /**
   * The leader epoch whose end offset `verify` needs from the source, to detect divergence. It is the epoch of the
   * local log's last batch or, for an empty log, the last epoch before the failover that made the source the
   * primary.
   */
  get comparedEpoch(): number {
    return this.lastEpoch ?? Math.max(0, this.#partition.config["mirror.promoted.epoch"] - 1);
  }

  /**
   * Whether this log may still have held unverified records from this cluster's time as the primary, when the
   * current failover back to this cluster began. Unverified records were never compared with the source's. That
   * failover has raised `mirror.promoted.epoch`, so the answer comes from the earlier epoch in
   * `mirror.staged.since`.
   */
  get wasReturning(): boolean {
    const { host, mirror } = this.#context;
    // Early in a return the mirror is not staged, and a promotion then does not record the earlier epoch.
    if (!isStaged(host.metadata.image, mirror.name)) return mirror.protocol === "varve";
    return (this.lastEpoch ?? 0) < (parseStagedEpochs(this.#partition.config["mirror.staged.since"]).at(-1) ?? 0);
  }

  /**
   * Checks that the local log is a prefix of the source's (KIP-320). If it has diverged, starts a
   * truncation where that is allowed, and throws.
   * @param epochEnd where `comparedEpoch` ends in the source.
   * @throws {ClusterError}
   */
  async verify(source: SourcePartition, bounds: SourceBounds, epochEnd: EpochEndOffset | undefined): Promise<void> {
    const { log } = this.#partition;
    const { lastEpoch } = this;
    // A deposed leader's log may have grown since the source was asked.
    this.#copy.check();
    if (this.#partition.isTruncationPlanned) return this.#renewEpoch();
    this.#lastBatch = undefined;
    if (lastEpoch === undefined) {
      // A returning cluster may have deleted offsets at which the source has other records.
      if (log.logStart > bounds.logStart) {
        const sharedEnd = epochEnd?.endOffset ?? bounds.logStart;
        if (this.#isReturning && this.#context.mirror.discard && sharedEnd < log.logEnd)
          await this.#writers.beforeDiscard(sharedEnd);
        return this.truncate({ kind: "reset", start: bounds.logStart });
      }
    } else if (lastEpoch > source.leaderEpoch) {
      const problem = `the source is in leader epoch ${source.leaderEpoch}, and this copy has records of epoch ${lastEpoch}`;
      throw new ClusterError("FENCED_LEADER_EPOCH", `${problem}; was it restored from an older snapshot?`);
    } else if (log.logEnd <= bounds.logStart) await this.#checkMissed(bounds);
    else {
      if (epochEnd?.epoch !== lastEpoch || epochEnd.endOffset < log.logEnd)
        return this.#diverged(epochEnd ?? { epoch: lastEpoch, endOffset: bounds.logStart });
      const batch = await this.#copy.lastBatch();
      this.#lastBatch = batch !== undefined && isAsProduced(batch) ? readBatchHeader(batch) : undefined;
    }
    if (this.#isReturning) {
      // The source's markers abort the open transactions, even if the mirror may discard nothing.
      await this.#writers.beforeAbort("unlimited");
      if (!this.#context.mirror.discard) return;
      // The source's epochs expire with its records, so it may never have had the offsets that both have deleted.
      if (log.logStart > 0 && log.logEnd <= bounds.logStart) await this.#writers.takeBackRedrives();
      await rewindGroups(this.#context, this.#copy);
    }
  }

  /**
   * Checks that the local log's last batch equals the source's batch at the same offset, with which the fetched
   * bytes (`chunk`) begin.
   * @throws {CopyError} if they differ.
   */
  compareLastBatch(chunk: Uint8Array | undefined): void {
    const ours = this.#lastBatch;
    // The source's new leader may not have committed it yet.
    if (ours === undefined || chunk === undefined || chunk.length < batchHeaderBytes) return;
    const theirs = readBatchHeader(chunk);
    const isOther = theirs.baseOffset !== ours.baseOffset || (isAsProduced(chunk) && theirs.crc !== ours.crc);
    if (isOther && theirs.recordCount > 0 && theirs.baseOffset <= ours.lastOffset)
      throw new CopyError(`the source has other records at offset ${ours.lastOffset}; ${startAgain}`);
    this.#lastBatch = undefined;
  }

  /**
   * Plans to empty a former primary's log if it ends inside the source's first batch, which could then never be
   * appended. `verify` cannot detect that, since the source has deleted every offset that the two logs might
   * share.
   * @throws {ClusterError} once the truncation is planned.
   */
  async alignWithFirstBatch(chunk: Uint8Array | undefined, sourceStart: Offset): Promise<void> {
    const { logEnd } = this.#partition.log;
    if (logEnd > sourceStart || !this.#isReturning || chunk === undefined || chunk.length < batchHeaderBytes) return;
    const { baseOffset, lastOffset, recordCount } = readBatchHeader(chunk);
    if (recordCount === 0 || baseOffset >= logEnd || lastOffset < logEnd) return;
    this.#copy.check();
    await this.truncate({ kind: "reset", start: baseOffset as Offset });
  }

  /** Plans a truncation of the mirrored log for the next leader epoch, starts that epoch, and throws. */
  truncate(truncation: Truncation, message = "discarding offsets that the mirror's source lacks"): Promise<never> {
    const { id, topicName, log } = this.#partition;
    const { clock, logger } = this.#context.ports;
    logger.warn(message, {
      partition: `${topicName}-${id.partition}`,
      from: truncation.kind === "truncate" ? truncation.end : truncation.start,
      below: log.logEnd,
    });
    this.#partition.truncateInNextEpoch(truncation, () => sleep(clock, truncationBackoffMs));
    return this.#renewEpoch();
  }

  /**
   * Whether this log's records date from before a failover to the cluster that it now mirrors. That is
   * the case when a former primary returns as a standby, and its log may then have diverged.
   */
  get #isReturning(): boolean {
    return (this.lastEpoch ?? 0) < this.#partition.config["mirror.promoted.epoch"];
  }

  async #diverged(epochEnd: EpochEndOffset): Promise<never> {
    const { log, topicName } = this.#partition;
    const truncation = truncationFor(log, epochEnd) ?? { kind: "reset", start: log.logStart };
    const from = truncation.kind === "truncate" ? truncation.end : truncation.start;
    if (this.#isReturning && this.#context.mirror.discard) {
      await this.#writers.beforeDiscard(from);
      return this.truncate(truncation);
    }
    const lacked = `the source lacks offsets ${from} to ${log.logEnd - 1}`;
    if (!this.#isReturning) throw new CopyError(`${lacked}, so it was truncated; ${startAgain}`);
    // An idle cluster writes leases and epochs too. Like a group's offsets, a queue's progress is the source's.
    if (topicName === queueTopicName) {
      const own = await this.#ownTopic();
      this.#copy.check();
      if (own === undefined) return this.truncate(truncation);
      throw new CopyError(`${lacked}, and the topic ${own}, whose queues would lose their progress; ${discard}`);
    }
    if (topicName !== catalogTopicName) throw new CopyError(`${lacked}, which this cluster wrote; ${discard}`);
    const tables = await this.#copy.lastingTablesFrom(from);
    this.#copy.check();
    if (tables.length === 0) return this.truncate(truncation);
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

  async #renewEpoch(): Promise<never> {
    await alterMirror(this.#context, { renewals: [this.#partition.id] });
    throw new ClusterError("NOT_LEADER_OR_FOLLOWER", "its log is being truncated");
  }

  /**
   * Handles a source partition that has deleted all the offsets of the local log, so that the two logs
   * cannot be compared. Warns of any offsets that were deleted before they were copied.
   * @throws {CopyError} if this cluster is a former primary whose log may hold unexpired records that
   *   the source never got, unless the mirror may discard them.
   */
  async #checkMissed({ logStart }: SourceBounds): Promise<void> {
    const { log, config, topicName } = this.#partition;
    const { mirror, ports } = this.#context;
    const deletes = config["cleanup.policy"].includes("delete");
    const keptFromMs = deletes && config["retention.ms"] >= 0 ? ports.clock.wallMs() - config["retention.ms"] : 0;
    if (this.#isReturning && !mirror.discard && (await this.#copy.hasRecordsSince(Math.max(0, keptFromMs))))
      throw new CopyError(
        `the source starts at offset ${logStart}, so it may lack what this cluster wrote; ${discard}`,
      );
    // The source's epochs expire with its records, so nothing tells whether it ever had this output.
    if (this.#isReturning && mirror.discard) await this.#writers.beforeDiscard(log.logStart);
    if (log.logEnd === logStart) return;
    ports.logger.warn(`the source has deleted offsets ${log.logEnd} to ${logStart - 1} before they were copied`, {
      partition: `${topicName}-${log.id.partition}`,
    });
  }
}

/** Whether this is a data batch that compaction has not rewritten. */
function isAsProduced(batch: Uint8Array): boolean {
  const { baseOffset, lastOffset, recordCount } = readBatchHeader(batch);
  const attributes = attributesOf(batch, 0);
  return recordCount === lastOffset - baseOffset + 1 && !hasDeleteHorizon(attributes) && !isControl(attributes);
}
