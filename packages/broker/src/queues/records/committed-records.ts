// Reads a bounded amount of a partition's committed records, and groups consecutive, similar ones into runs.

import { hashBytes, ruleHeaders } from "@varve/coordinators";
import {
  appended,
  ClusterError,
  type Compression,
  type Failure,
  failureOf,
  type Offset,
  runAtOnce,
  type Steps,
} from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import {
  attributesOf,
  baseOffsetOf,
  batchSize,
  CommittedFilter,
  codecOf,
  lastOffsetOf,
  leaderEpochOf,
  maxTimestampOf,
  OversizedRecordError,
  type RecordHeader,
  RecordReader,
} from "@varve/record";
import { byteLengthOf, type Clock, runInSteps } from "@varve/runtime";
import { unreadable } from "../../local-logs/unreadable.ts";
import { jobBytesMax, jobHeadersMax } from "../limits.ts";
import { type EncodedRecords, type RecordDefect, RecordRun, type StoredBatch } from "./record-run.ts";

export interface CommittedRecords {
  /** The records from the requested offset up to `nextOffset`, without transaction markers and aborted data. */
  readonly runs: readonly RecordRun[];
  readonly nextOffset: number;
  /** An upper bound on the leader epochs of the batches below `nextOffset`. */
  readonly leaderEpoch: number;
  /** An upper bound on the memory that the returned records keep alive. */
  readonly bytes: number;
  /** The buffers that the records are views of. After a pooled read, the caller holds one reference to each. */
  readonly chunks?: readonly Uint8Array[];
  /** The error message, if the offsets from the requested one up to `nextOffset` are permanently unreadable. */
  readonly corruption?: string;
}

/**
 * Chooses the records to decode among the offsets [start, end) of a read's batches, which may begin before the
 * requested offset.
 * @returns their ascending offsets, or undefined for all from the requested offset on.
 */
export type RecordSelector = (start: number, end: number) => readonly number[] | undefined;

/** Stands in for an unreadable record: an empty value, and no key or headers. */
const emptyRecord = Uint8Array.of(12, 0, 0, 0, 1, 0, 0);
const noRules: readonly RecordHeader[] = [];
const unverified = { verify: false };
/** The size of a log read, unless the caller chooses another. */
export const readBytes = 262_144;
/**
 * How much memory the decoded records of one log read may take, on top of the bytes read. Once they take
 * this much, decoding stops at the end of the current batch.
 */
const decodedBytesTarget = 786_432;
/**
 * The most memory for the records that one log read decodes from a single batch. At this limit the read
 * stops in the middle of the batch, and the next read has to decompress the batch again.
 */
const batchBytesMax = 16_777_216;
/** The largest uncompressed size of a batch that is sent to a worker as stored. A worker decodes it in one go. */
const storedRecordsBytesMax = 4_194_304;
/**
 * The most record positions for which space is allocated before a batch is decoded. The record count in
 * the batch's header may be wrong, and must not cause a huge allocation.
 */
const preallocatedBoundsMax = 1_024;
/**
 * The estimated memory of the objects that describe one decoded record, on top of the record's bytes.
 * Similar records can share these objects (`RecordRun`), but the estimate assumes that none do.
 */
export const recordOverheadBytes = 400;
export const headerOverheadBytes = 200;

/**
 * Reads a bounded amount of committed records from the offset `from`. The result is empty at the end of
 * the log and below its start. The call is synchronous if the records are in memory.
 * @param clock if given, decompressing a large batch yields to the event loop between steps.
 * @param pooledBytes if given, reads about this much into pooled memory. The caller releases the result's `chunks`
 *   once it needs none of the records.
 * @param select if given, the result has the records that it chooses.
 * @throws {ClusterError} KAFKA_STORAGE_ERROR, also for corruption that another replica can repair.
 */
export function readCommittedRecords(
  partition: Partition,
  leadership: Leadership,
  from: number,
  compression: Compression,
  clock?: Clock,
  pooledBytes?: number,
  select?: RecordSelector,
): CommittedRecords | Promise<CommittedRecords> {
  const memory = pooledBytes === undefined ? "owned" : "pooled";
  const read = partition.readCommitted(leadership, from as Offset, pooledBytes ?? readBytes, memory);
  return read instanceof Promise
    ? read.catch(unreadable).then((loaded) => recordsOf(loaded, leadership, from, compression, clock, select))
    : recordsOf(read, leadership, from, compression, clock, select);
}

/**
 * Reads a bounded amount of records from the offsets [from, below), leaving out aborted transactions.
 * Unlike `readCommittedRecords`, it includes the records of open transactions.
 */
export async function readUnabortedRecords(
  partition: Partition,
  leadership: Leadership,
  from: number,
  below: Offset,
  compression: Compression,
  clock: Clock,
): Promise<CommittedRecords> {
  const read = partition.history.readCommitted(from as Offset, readBytes, below);
  return recordsOf(await Promise.resolve(read).catch(unreadable), leadership, from, compression, clock);
}

function recordsOf(
  read: Awaited<ReturnType<Partition["readCommitted"]>> | Failure,
  leadership: Leadership,
  from: number,
  compression: Compression,
  clock: Clock | undefined,
  select?: RecordSelector,
): CommittedRecords | Promise<CommittedRecords> {
  if ("code" in read) throw new ClusterError(read.code, read.message);
  const { leaderEpoch } = leadership;
  if (read.kind === "out-of-range") return { runs: [], nextOffset: from, leaderEpoch, bytes: 0 };
  if (read.kind === "damaged") {
    if (leadership.replicas.length > 1) throw new ClusterError("KAFKA_STORAGE_ERROR", read.error.message);
    const nextOffset = Math.min(read.resumeAt, leadership.lastStableOffset);
    return { runs: [], nextOffset, leaderEpoch, bytes: 0, corruption: read.error.message };
  }
  const selected =
    read.chunks.length === 0 ? undefined : select?.(baseOffsetOf(read.chunks[0]!, 0), endOf(read.chunks.at(-1)!));
  const start = Math.min(from, selected?.[0] ?? from);
  const scanner = new RunScanner(new RecordReader(compression), start, leaderEpoch, read.chunks, selected);
  const steps = scanner.scan(new CommittedFilter(read.aborted));
  return clock === undefined ? runAtOnce(steps) : runInSteps(clock, steps);
}

/** The offset after the last of these batches. */
function endOf(chunk: Uint8Array): number {
  let end = 0;
  for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) end = lastOffsetOf(chunk, at) + 1;
  return end;
}

class RunScanner {
  readonly #reader: RecordReader;
  readonly #result: {
    runs: RecordRun[];
    nextOffset: number;
    leaderEpoch: number;
    bytes: number;
    chunks: readonly Uint8Array[];
  };
  /** The memory use of the decoded records, in bytes, at which decoding stops in the middle of the current batch. */
  #bytesMax = 0;
  #records: EncodedRecords | undefined;
  /** How many records have been decoded from the current buffer of uncompressed records. */
  #recordCount = 0;
  /**
   * The group of consecutive, similar records that the next decoded record may join. Undefined if the previous
   * record must stay alone, because it is unreadable or has a queue header such as a delay.
   */
  #open: RecordRun | undefined;
  /** The ascending offsets of the records to decode, or undefined to decode all. */
  readonly #selected: readonly number[] | undefined;
  #selectedAt = 0;

  constructor(
    reader: RecordReader,
    from: number,
    leaderEpoch: number,
    chunks: readonly Uint8Array[],
    selected: readonly number[] | undefined,
  ) {
    this.#selected = selected;
    this.#reader = reader;
    this.#result = { runs: [], nextOffset: from, leaderEpoch, bytes: byteLengthOf(chunks), chunks };
  }

  *scan(filter: CommittedFilter): Steps<CommittedRecords> {
    const result = this.#result;
    const { chunks } = result;
    const bytesTarget = result.bytes + decodedBytesTarget;
    for (let index = 0; index < chunks.length; index += 1) {
      const chunk = chunks[index]!;
      for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
        this.#bytesMax = result.bytes + batchBytesMax;
        if (!filter.drops(chunk, at) && this.#nextWanted <= lastOffsetOf(chunk, at)) {
          const size = batchSize(chunk, at);
          const batch = {
            bytes: size === chunk.length ? chunk : chunk.subarray(at, at + size),
            recordsBytes: undefined,
          };
          for (let isFirst = true; !this.#scanPiece(batch, isFirst); isFirst = false) yield;
          this.#reader.close();
        }
        if (!this.#isFull) result.nextOffset = lastOffsetOf(chunk, at) + 1;
        result.leaderEpoch = leaderEpochOf(chunk, at);
        if (result.bytes >= bytesTarget) return result;
      }
    }
    return result;
  }

  /** The lowest offset that may still be decoded. */
  get #nextWanted(): number {
    const { nextOffset } = this.#result;
    const selected = this.#selected;
    if (selected === undefined) return 0;
    while (this.#selectedAt < selected.length && selected[this.#selectedAt]! < nextOffset) this.#selectedAt += 1;
    return selected[this.#selectedAt] ?? Number.POSITIVE_INFINITY;
  }

  get #isFull(): boolean {
    return this.#result.bytes >= this.#bytesMax;
  }

  /**
   * Decodes the records of a batch, or of the next decompressed piece of a large batch, into the read's result.
   * @returns true if the batch is done, or the decoded records have reached their memory limit.
   */
  #scanPiece(batch: StoredBatch, isFirst: boolean): boolean {
    const reader = this.#reader;
    const { bytes } = batch;
    try {
      // The log verifies checksums when it appends a batch and when it reads one from disk.
      if (isFirst) reader.open(bytes, 0, unverified);
      else if (reader.needsWindow) reader.nextWindow();
      while (!reader.needsWindow) {
        if (this.#selected !== undefined) {
          if (this.#nextWanted > lastOffsetOf(bytes, 0)) return true;
          reader.skipBelow(this.#nextWanted);
          if (reader.needsWindow) break;
        }
        if (!reader.next()) {
          if (reader.decompressedBytes <= storedRecordsBytesMax) batch.recordsBytes = reader.decompressedBytes;
          return true;
        }
        if (this.#addCurrent(batch)) return true;
      }
      return false;
    } catch (error) {
      const { nextOffset } = this.#result;
      if (error instanceof OversizedRecordError)
        return error.offset >= nextOffset && this.#addUnreadable(batch, error.offset, error.message);
      const { code, message } = failureOf(error);
      if (code === "UNSUPPORTED_COMPRESSION_TYPE") throw error;
      let offset = Math.max(nextOffset, baseOffsetOf(bytes, 0));
      while (offset <= lastOffsetOf(bytes, 0) && !this.#addUnreadable(batch, offset, message)) offset += 1;
      return true;
    }
  }

  /**
   * Adds the record that was just decoded to the read's result.
   * @returns whether the decoded records have reached their memory limit.
   */
  #addCurrent(batch: StoredBatch): boolean {
    const reader = this.#reader;
    const { offset, window, keyAt, keyLength, headerCount } = reader;
    if (offset < this.#result.nextOffset || offset < this.#nextWanted) return false;
    if (this.#records?.bytes !== window) {
      // A record keeps its whole decompressed buffer alive.
      const isCompressed = codecOf(attributesOf(batch.bytes, 0)) !== "none";
      if (isCompressed && window.buffer !== this.#records?.bytes.buffer) this.#result.bytes += window.buffer.byteLength;
      const bounds = new Array<number>(Math.min(reader.recordCount, preallocatedBoundsMax) + 1);
      bounds[0] = reader.recordAt;
      this.#records = { batch, bytes: window, bounds };
      this.#recordCount = 0;
      this.#open = undefined;
    }
    if (this.#records.bounds[this.#recordCount] !== reader.recordAt) {
      // The records in between were not selected.
      this.#records.bounds[++this.#recordCount] = reader.recordAt;
    }
    const index = this.#recordCount++;
    this.#records.bounds[index + 1] = reader.recordEnd;
    const keyHash = keyLength < 0 ? 0 : hashBytes(window, keyAt, keyAt + keyLength);
    const defect = defectOf(headerCount, reader.recordEnd - reader.recordAt);
    const rules = headerCount === 0 || headerCount > jobHeadersMax ? noRules : reader.headers(ruleHeaders);
    const isPlain = rules.length === 0 && defect === undefined;
    const open = this.#open;
    if (isPlain && open?.end === offset && open.timestamp === reader.timestamp && open.keyHash === keyHash)
      open.count += 1;
    else {
      const run = new RecordRun(this.#records, index, { offset, timestamp: reader.timestamp, keyHash, rules }, defect);
      this.#result.runs = appended(this.#result.runs, run);
      this.#open = isPlain ? run : undefined;
    }
    return this.#count(offset, rules.length);
  }

  /**
   * Adds a placeholder for a record that cannot be decoded, so that its job is dead-lettered.
   * @returns whether the decoded records have reached their memory limit.
   */
  #addUnreadable(batch: StoredBatch, offset: number, problem: string): boolean {
    const records = { batch, bytes: emptyRecord, bounds: [0, emptyRecord.length] };
    const first = { offset, timestamp: maxTimestampOf(batch.bytes, 0), keyHash: 0, rules: noRules };
    const defect = { cause: `the record cannot be read: ${problem}`, isOpaque: true };
    this.#result.runs.push(new RecordRun(records, 0, first, defect));
    return this.#count(offset, 0);
  }

  #count(offset: number, rules: number): boolean {
    this.#result.nextOffset = offset + 1;
    this.#result.bytes += recordOverheadBytes + rules * headerOverheadBytes;
    return this.#isFull;
  }
}

function defectOf(headerCount: number, sizeBytes: number): RecordDefect | undefined {
  if (headerCount > jobHeadersMax) {
    const cause = `the record has ${headerCount} headers, which are left out here; the limit is ${jobHeadersMax}`;
    return { cause, isOpaque: true };
  }
  if (sizeBytes <= jobBytesMax) return undefined;
  return { cause: `the record exceeds ${jobBytesMax} bytes when it is decompressed`, isOpaque: false };
}
