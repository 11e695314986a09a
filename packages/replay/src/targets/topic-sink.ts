// Writes each record to a topic once. Batches get their producer id and sequence before they are
// checkpointed, so a resumed run resends identical batches and the leader drops the duplicates.
// See docs/decisions/0017-replay.md.

import { type Codec, type ConsumerRecord, partitionOfKey, type RawBatch } from "@varve/client";
import { invariant, queueHeaders } from "@varve/model";
import {
  BatchBuilder,
  checksummedAt,
  crcOf,
  encodedContentAt,
  joinedCrc32c,
  lastOffsetDeltaOf,
  placeBoundHeaders,
  type RecordReader,
  recordBytesBound,
  sequencePlus,
} from "@varve/record";
import type { Context } from "../context.ts";
import { indexesOf, nonEmpty, type PartitionRange, type TopicRange } from "../range.ts";
import { OriginTracker, reduceStep } from "./batch-origins.ts";
import { BatchSender } from "./batch-sender.ts";
import { CopiedJobs } from "./copied-jobs.ts";
import { completeStep } from "./pending-batches.ts";
import { rejected, type Sink, type Step } from "./target.ts";
import type { BatchOrigin, TopicState } from "./topic-state.ts";
import { jobWarnings, workerWarnings } from "./topic-warnings.ts";

interface TopicSinkOptions {
  readonly topic: string;
  readonly compression: Codec;
  readonly keepsPartitions: boolean;
  readonly batchBytesMax: number;
  /** The topic setting that `batchBytesMax` comes from. */
  readonly limitKey: string;
  readonly needsKeys: boolean;
  /**
   * The age up to which a checkpoint may omit records, since a resumed run can read them from the source again.
   * Undefined if it must hold all.
   */
  readonly omittedAgeMsMax: number | undefined;
}

/** What a target partition has received since the last checkpoint. */
interface OpenPartition {
  readonly builder: BatchBuilder;
  readonly batches: Uint8Array[];
  readonly tracker: OriginTracker;
}

export const batchBytes: number = 1024 * 1024;
const stepBytes = 8 * 1024 * 1024;
/** An upper bound on a batch's header and a record's length, timestamp and offset together. */
const framingBytesMax = 128;
/**
 * The initial size of a partition's batch buffer. It is small, because a replay may fill batches for thousands of
 * partitions at once.
 */
const smallBatchBytes = 8 * 1024;
/**
 * The most finished batches per partition before a checkpoint is due. A leader recognises a producer's last five
 * batches, and the `add` that finishes the fourth leaves one more, open or finished.
 */
const finishedBatchesMax = 4;
const inspectedHeaders = [...placeBoundHeaders, queueHeaders.jobId];

export class TopicSink implements Sink<TopicState> {
  readonly #context: Context;
  readonly #state: TopicState;
  readonly #options: TopicSinkOptions;
  readonly #open = new Map<number, OpenPartition>();
  readonly #sender: BatchSender;
  readonly #jobs: CopiedJobs;
  #hasCopiedCancel = false;
  #bytes = 0;
  #wasFull = false;
  isFull = false;
  readonly warnings: Set<string> = new Set();

  constructor(context: Context, state: TopicState, options: TopicSinkOptions) {
    this.#context = context;
    this.#state = state;
    this.#options = options;
    this.#jobs = new CopiedJobs(state.hasJobIds === true);
    this.#sender = new BatchSender(context, ({ partition, batch }, baseOffset) => {
      state.partitions[partition]!.end = baseOffset + lastOffsetDeltaOf(batch, 0) + 1;
    });
  }

  get repartitions(): boolean {
    return !this.#options.keepsPartitions;
  }

  add(record: ConsumerRecord, root: ConsumerRecord = record): void {
    const { timestamp, key, value, headers } = record;
    const { topic, batchBytesMax, limitKey, compression } = this.#options;
    this.#checkKey(record);
    const partition = this.#partitionOf(root.partition, root);
    if (isCancel(record)) this.#checkCancel(partition);
    const { builder, batches } = this.#open.get(partition) ?? this.#begin(partition);
    this.#bytes -= builder.sizeBytes;
    if (!builder.append(timestamp, key, value, headers)) {
      this.#finishFull(partition, builder);
      const isAppended = builder.append(timestamp, key, value, headers);
      invariant(isAppended, "an empty batch rejects a record");
    }
    // Only a lone record can exceed the limit. It may have fitted the source by being compressed.
    if (builder.sizeBytes > batchBytesMax && !this.#finish(partition, compression === "none" ? "zstd" : compression)) {
      throw rejected(record, `the record exceeds ${limitKey}=${batchBytesMax} of ${topic}, even compressed`);
    }
    this.#jobs.note(record.partition, headers);
    this.#noteAdded(builder, batches);
  }

  async finalWarnings(range: TopicRange): Promise<string[]> {
    const ofWorkers = this.#hasCopiedCancel ? await workerWarnings(this.#context, this.#options.topic) : [];
    return [...ofWorkers, ...(await this.#jobs.warnings(this.#context, range))];
  }

  noteFiltered(record: ConsumerRecord): void {
    if (isCancel(record)) this.warnings.add(jobWarnings.filteredCancel);
  }

  addTogether(records: readonly ConsumerRecord[]): boolean {
    const { batchBytesMax, compression } = this.#options;
    for (const record of records) this.#checkKey(record);
    const partition = this.#partitionOf(records[0]!.partition, records[0]!);
    if (records.some((record) => record.key !== null && this.#partitionOf(record.partition, record) !== partition))
      this.warnings.add(jobWarnings.misplacedKeys);
    const { builder, batches } = this.#open.get(partition) ?? this.#begin(partition);
    const bytes = records.reduce((sum, { key, value, headers }) => sum + recordBytesBound(key, value, headers), 0);
    if (builder.sizeBytes + bytes + framingBytesMax <= Math.min(batchBytes, batchBytesMax)) {
      for (const record of records) this.add(record, records[0]);
      return true;
    }
    this.#bytes -= builder.sizeBytes;
    if (builder.recordCount > 0) this.#finishFull(partition, builder);
    const own = this.#newBuilder(Number.MAX_SAFE_INTEGER);
    const isAppended = records.every(({ timestamp, key, value, headers }) =>
      own.append(timestamp, key, value, headers),
    );
    const codec = compression === "none" && own.sizeBytes > batchBytesMax ? "zstd" : compression;
    const fits = isAppended && this.#finish(partition, codec, own);
    own.releaseBuffer();
    if (fits) for (const record of records) this.#jobs.note(record.partition, record.headers);
    this.#noteAdded(builder, batches);
    return fits;
  }

  addEncoded(sourcePartition: number, record: RecordReader): boolean {
    const { needsKeys, batchBytesMax } = this.#options;
    const content = encodedContentAt(record.window, record.recordAt);
    if ((needsKeys && !record.hasKey) || content.length + framingBytesMax > batchBytesMax) return false;
    if (record.headerCount > 0) {
      const headers = record.headers(inspectedHeaders);
      if (headers.some(({ key }) => key !== queueHeaders.jobId)) return false;
      this.#jobs.note(sourcePartition, headers);
    }
    const partition = this.#partitionOf(sourcePartition, record);
    const { builder, batches, tracker } = this.#open.get(partition) ?? this.#begin(partition);
    this.#bytes -= builder.sizeBytes;
    if (!builder.appendEncoded(record.timestamp, content)) {
      this.#finishFull(partition, builder);
      const isAppended = builder.appendEncoded(record.timestamp, content);
      invariant(isAppended, "an empty batch rejects a record");
    }
    tracker.noteRecord(record);
    this.#noteAdded(builder, batches);
    return true;
  }

  seal(remaining: readonly PartitionRange[] = []): Step<TopicState> {
    // The last records of a partition stay in the checkpoint, so that a replay which has read its range needs no source.
    const unfinished = new Set(indexesOf(nonEmpty(remaining)));
    const { omittedAgeMsMax } = this.#options;
    const timestampMin = this.#context.varve.raw.ports.clock.wallMs() - (omittedAgeMsMax ?? 0);
    const origins: (BatchOrigin | null)[] = [];
    const pending: number[] = [];
    const chunks: Uint8Array[] = [];
    for (const [partition, { builder, batches, tracker }] of this.#open) {
      if (builder.recordCount > 0) this.#finishWithinLimit(partition);
      builder.releaseBuffer();
      pending.push(...batches.map(() => partition));
      chunks.push(...batches);
      origins.push(...((unfinished.has(partition) && tracker.originsSince(timestampMin)) || batches.map(() => null)));
    }
    this.#open.clear();
    this.#bytes = 0;
    this.#wasFull = this.isFull;
    this.isFull = false;
    const partitions = this.#state.partitions.map((state) => ({ ...state }));
    const step = {
      state: { ...this.#state, partitions, pending, hasJobIds: this.#jobs.hasAny || undefined },
      chunks,
      checksums: chunks.map((batch) => this.#checksumOf(batch)),
    };
    // Only a replay at full speed gains by omitting records.
    const reduces = this.#wasFull && omittedAgeMsMax !== undefined;
    return { ...step, reduced: reduces ? reduceStep(this.#context, step, origins) : undefined };
  }

  async write(step: Step<TopicState>): Promise<void> {
    await this.#sender.send([...this.#queues(step).values()]);
    for (const batch of step.chunks) this.#context.varve.raw.buffers.release(batch);
  }

  /** Completes a checkpointed write that an earlier run may have done in part. */
  recover(step: Step<TopicState>): Promise<void> {
    const { topic, batchBytesMax } = this.#options;
    return completeStep(this.#context, { topic, state: this.#state, batchBytesMax }, this.#queues(step), this.#sender);
  }

  #checkKey(record: ConsumerRecord): void {
    const { topic, needsKeys } = this.#options;
    if (record.key === null && needsKeys) throw rejected(record, `the record has no key, and ${topic} is compacted`);
  }

  /**
   * Adds warnings if a copied cancel record may act differently in the target. It acts on whichever job with its
   * id comes before it in its partition.
   */
  #checkCancel(partition: number): void {
    const { partitions } = this.#state;
    this.#hasCopiedCancel = true;
    if (this.repartitions && partitions.length > 1) this.warnings.add(jobWarnings.separatedCancel);
    if (partitions[partition]!.start > 0) this.warnings.add(jobWarnings.foreignCancel);
  }

  #newBuilder(bytesTarget: number): BatchBuilder {
    const { ports, buffers } = this.#context.varve.raw;
    return new BatchBuilder({ bytesTarget, bytesMax: Number.MAX_SAFE_INTEGER }, ports.compression, buffers);
  }

  #noteAdded(builder: BatchBuilder, batches: readonly Uint8Array[]): void {
    this.#bytes += builder.sizeBytes;
    this.isFull = this.#bytes >= stepBytes || batches.length >= finishedBatchesMax;
  }

  #partitionOf(partition: number, record: Pick<ConsumerRecord, "key">): number {
    if (this.#options.keepsPartitions) return partition;
    const { key } = record;
    const count = this.#state.partitions.length;
    return key === null ? partition % count : partitionOfKey(key, count);
  }

  #begin(partition: number): OpenPartition {
    const bytesTarget = Math.min(batchBytes, this.#options.batchBytesMax);
    const open = { builder: this.#newBuilder(bytesTarget), batches: [], tracker: new OriginTracker() };
    // At full speed the batch will fill up, and growing to that size would copy it repeatedly.
    const willFill = this.#wasFull && this.#open.size <= stepBytes / batchBytes;
    open.builder.provide(this.#context.varve.raw.buffers.take(willFill ? bytesTarget : smallBatchBytes));
    this.#open.set(partition, open);
    return open;
  }

  /** Finishes a full batch. The next one will probably fill up too, so it starts at that size. */
  #finishFull(partition: number, builder: BatchBuilder): void {
    const bytes = Math.min(builder.capacityBytes, batchBytes);
    this.#finishWithinLimit(partition);
    builder.reserve(bytes);
  }

  /** Finishes the open batch, which never stays above the topic's limit, since `add` finishes a lone large record. */
  #finishWithinLimit(partition: number): void {
    const fits = this.#finish(partition, this.#options.compression);
    invariant(fits, "a replay would drop a batch that exceeds the target's size limit");
  }

  /**
   * Finishes a partition's open batch, and gives it the producer's next sequence.
   * @returns false if the batch is too large for the topic; it is dropped and uses no sequence.
   */
  #finish(partition: number, codec: Codec, builder: BatchBuilder = this.#open.get(partition)!.builder): boolean {
    const { batches, tracker } = this.#open.get(partition)!;
    const { recordCount } = builder;
    const { producerId, producerEpoch, partitions } = this.#state;
    const state = partitions[partition]!;
    const producer = { id: producerId, epoch: producerEpoch, baseSequence: state.sequence };
    const batch = builder.finish({ codec, producer });
    if (batch.length > this.#options.batchBytesMax) return false;
    state.sequence = sequencePlus(state.sequence, recordCount);
    batches.push(batch);
    tracker.noteFinished(batch);
    this.#bytes += batch.length;
    return true;
  }

  #queues({ state: { topicId, pending }, chunks }: Step<TopicState>): Map<number, RawBatch[]> {
    const batches = chunks.map((batch, at) => ({
      topic: this.#options.topic,
      topicId,
      partition: pending[at]!,
      batch,
    }));
    return Map.groupBy(batches, ({ partition }) => partition);
  }

  /**
   * Computes the CRC-32C of a whole batch by extending its own checksum over its first bytes, which spares a pass
   * over the records.
   */
  #checksumOf(batch: Uint8Array): number {
    const head = this.#context.varve.raw.ports.compression.crc32c(batch.subarray(0, checksummedAt));
    return joinedCrc32c(head, crcOf(batch, 0), batch.length - checksummedAt);
  }
}

function isCancel({ headers }: ConsumerRecord): boolean {
  return headers.some(({ key }) => key === queueHeaders.cancel);
}
