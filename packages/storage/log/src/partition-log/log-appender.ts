// A log's append path: admits, validates and stamps batches, then writes them to the segment and the
// journal. `PartitionLog` states the contracts.

import { ClusterError, type Failure, InvariantError, type Offset, partitionKey, type TopicConfig } from "@varve/model";
import { checkKeys, lastOffsetDeltaOf, stampBatch, stampLogAppendTime } from "@varve/record";
import { DiskError } from "@varve/runtime";
import { isCompacted } from "../compaction/plan.ts";
import type { JournalPartition } from "../journal/journal-partition.ts";
import type { AppendResult, WriteClass } from "../log.ts";
import type { SegmentedLog } from "../segmented-log/segmented-log.ts";
import { FlushSchedule } from "./flush-schedule.ts";
import { checkStamped, trimLeadingGap } from "./follower-batches.ts";
import { ignoreClusterError, type LogChanges } from "./log-changes.ts";
import type { JournaledLogOptions } from "./options.ts";
import type { SegmentRoller } from "./segment-roller.ts";

export interface AppendTarget {
  readonly segments: SegmentedLog;
  readonly partition: JournalPartition;
  readonly changes: LogChanges;
  readonly roller: SegmentRoller;
  readonly config: TopicConfig;
}

export class LogAppender {
  /** The topic config that applies to the next append. */
  config: TopicConfig;
  /** The wall time of the last append since the log was opened. A file's time lags while appends are deferred. */
  appendedMs: number = Infinity;
  readonly #segments: SegmentedLog;
  readonly #partition: JournalPartition;
  readonly #changes: LogChanges;
  readonly #roller: SegmentRoller;
  readonly #options: JournaledLogOptions;
  readonly #flushes: FlushSchedule;
  /** The base offset of the segment that took the last append. */
  #lastAppendedBase = -1;

  constructor({ segments, partition, changes, roller, config }: AppendTarget, options: JournaledLogOptions) {
    this.config = config;
    this.#segments = segments;
    this.#partition = partition;
    this.#changes = changes;
    this.#roller = roller;
    this.#options = options;
    this.#flushes = new FlushSchedule(options.clock, () => ignoreClusterError(roller.flush()));
  }

  checkCapacity(batchBytes: number): true | Promise<void> {
    if (this.#changes.offline !== undefined || this.#changes.blockedBy !== undefined) return true;
    if (!this.#changes.locks.end.isFree) return this.#changes.locks.end.released();
    if (this.#segments.mustRoll(batchBytes, this.#options.clock.wallMs()))
      return ignoreClusterError(this.#changes.atEnd(() => this.#roller.roll()));
    const ready = this.#options.journal.checkCapacity(this.#partition, batchBytes);
    if (ready !== true) return ready;
    const writable = this.#segments.checkWritable(batchBytes, this.#partition.writesFrames);
    return writable === true || ignoreClusterError(this.#changes.handleDiskErrors(() => writable));
  }

  appendAsLeader(batch: Uint8Array, leaderEpoch: number, nowMs: number, writeClass: WriteClass): AppendResult {
    const rejection = this.#changes.rejection(writeClass);
    if (rejection !== undefined) return { kind: "refused", failure: rejection };
    const check = this.#segments.checkProducer(batch, this.#options.clock.monotonicMs());
    if (check.kind !== "new") return check;
    const invalid = isCompacted(this.config) ? checkKeys(batch, this.#options.compression) : undefined;
    if (invalid !== undefined) return { kind: "refused", failure: invalid };
    const baseOffset = this.#segments.logEnd;
    if (baseOffset + lastOffsetDeltaOf(batch, 0) >= Number.MAX_SAFE_INTEGER)
      return { kind: "refused", failure: this.#offsetOverflow() };
    stampBatch(batch, 0, baseOffset, leaderEpoch);
    if (this.config["message.timestamp.type"] === "LogAppendTime")
      stampLogAppendTime(batch, 0, nowMs, this.#options.compression);
    const failure = this.#write(batch, writeClass);
    if (failure !== undefined) return { kind: "refused", failure };
    return { kind: "appended", baseOffset, lastOffset: (this.#segments.logEnd - 1) as Offset, appendTimeMs: nowMs };
  }

  isNewBatch(batch: Uint8Array): boolean {
    return this.#segments.checkProducer(batch, this.#options.clock.monotonicMs()).kind === "new";
  }

  appendAsFollower(received: Uint8Array, writeClass: WriteClass): void {
    const rejection = this.#changes.rejection(writeClass);
    if (rejection !== undefined) throw new ClusterError(rejection.code, rejection.message);
    const { logEnd, latestEpoch } = this.#segments;
    const batches = trimLeadingGap(received, logEnd, this.#options.compression);
    checkStamped(
      batches,
      { name: partitionKey(this.#partition.id), end: logEnd, epoch: latestEpoch?.epoch ?? -1 },
      this.#options.compression,
    );
    const failure = this.#write(batches, writeClass);
    if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
  }

  /** Cancels the flush that `flush.ms` has scheduled. */
  close(): void {
    this.#flushes.cancel();
  }

  /** Writes batches to the segment and then to the journal, so that no frame is journaled for a failed append. */
  #write(batches: Uint8Array, writeClass: WriteClass): Failure | undefined {
    if (!this.#changes.locks.end.isFree)
      throw new InvariantError(`${partitionKey(this.#partition.id)}: append during a change to the log end`);
    const segments = this.#segments;
    const { activeBase: segmentBase, logEnd } = segments;
    try {
      segments.appendStamped(batches, this.#partition.writesFrames);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return this.#changes.appendFailed(error);
    }
    this.#options.journal.append(this.#partition, segmentBase, batches);
    this.#options.onAppended(batches.length, writeClass);
    const bytesMax = this.config["retention.bytes"];
    if (bytesMax >= 0 && segments.activeBase !== this.#lastAppendedBase && segments.byteLength > bytesMax)
      this.#options.onOversized(this.#partition.id, segments.byteLength - bytesMax);
    this.#lastAppendedBase = segments.activeBase;
    this.appendedMs = this.#options.clock.wallMs();
    if (!this.#partition.isJournaled) this.#flushes.appended(segments.logEnd - logEnd, this.config);
    return undefined;
  }

  #offsetOverflow(): Failure {
    const message = `${partitionKey(this.#partition.id)}: the log ends at ${this.#segments.logEnd}, and offsets cannot exceed 2^53 - 1; write to another topic`;
    return { code: "POLICY_VIOLATION", message };
  }
}
