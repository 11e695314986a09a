// Reads and decodes one step's worth of a partition's committed records.

import {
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
  RecordReader,
} from "@varve/record";
import { type Clock, runInSteps } from "@varve/runtime";
import { unreadable } from "../handlers/unreadable.ts";
import { JobRecord, type StoredBatch } from "./job-record.ts";
import { jobHeadersMax } from "./limits.ts";

export interface CommittedRecords {
  /** Those in [from, nextOffset), without transaction markers and aborted data. */
  readonly records: readonly JobRecord[];
  readonly nextOffset: number;
  /** No batch below `nextOffset` has a higher one. */
  readonly leaderEpoch: number;
  /** The memory that the records keep alive. */
  readonly bytes: number;
  /** Set if [from, nextOffset) is permanently unreadable. */
  readonly corruption?: string;
}

const noBytes = new Uint8Array(0);
const readBytes = 262_144;
/** Decoding stops at the first batch boundary after this much memory. */
const decodedBytesTarget = 1_048_576;
/** Decoding stops inside a batch whose records take this much memory. Resuming decompresses it again. */
const batchBytesMax = 16_777_216;
/** A worker decodes a stored batch in one go, so a larger one is never sent whole. */
const storedRecordsBytesMax = 4_194_304;
export const recordOverheadBytes = 400;
export const headerOverheadBytes = 200;

/**
 * Makes no progress at the end of the log, or below its start. Returns or throws at once if the records are in memory.
 * @param clock lets a large batch be decompressed in steps.
 * @throws {ClusterError} KAFKA_STORAGE_ERROR, also for corruption that another replica can repair.
 */
export function readCommittedRecords(
  partition: Partition,
  leadership: Leadership,
  from: number,
  compression: Compression,
  clock?: Clock,
): CommittedRecords | Promise<CommittedRecords> {
  const read = partition.readCommitted(leadership, from as Offset, readBytes);
  return read instanceof Promise
    ? read.catch(unreadable).then((loaded) => recordsOf(loaded, leadership, from, compression, clock))
    : recordsOf(read, leadership, from, compression, clock);
}

function recordsOf(
  read: Awaited<ReturnType<Partition["readCommitted"]>> | Failure,
  leadership: Leadership,
  from: number,
  compression: Compression,
  clock: Clock | undefined,
): CommittedRecords | Promise<CommittedRecords> {
  const nothing: CommittedRecords = { records: [], nextOffset: from, leaderEpoch: leadership.leaderEpoch, bytes: 0 };
  if ("code" in read) throw new ClusterError(read.code, read.message);
  if (read.kind === "out-of-range") return nothing;
  if (read.kind === "damaged") {
    if (leadership.replicas.length > 1) throw new ClusterError("KAFKA_STORAGE_ERROR", read.error.message);
    return {
      ...nothing,
      nextOffset: Math.min(read.resumeAt, leadership.lastStableOffset),
      corruption: read.error.message,
    };
  }
  const filter = new CommittedFilter(read.aborted);
  const steps = decodeChunks(read.chunks, filter, new RecordReader(compression), {
    ...nothing,
    bytes: read.byteLength,
  });
  return clock === undefined ? runAtOnce(steps) : runInSteps(clock, steps);
}

/** @param start the result if there are no batches. */
function* decodeChunks(
  chunks: readonly Uint8Array[],
  filter: CommittedFilter,
  reader: RecordReader,
  start: CommittedRecords,
): Steps<CommittedRecords> {
  const result = { ...start, records: [] as JobRecord[] };
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      const decoded = filter.drops(chunk, at)
        ? undefined
        : yield* decode(reader, chunk, at, start.nextOffset, result.records);
      result.bytes += decoded?.bytes ?? 0;
      result.nextOffset = decoded?.resumeAt ?? lastOffsetOf(chunk, at) + 1;
      result.leaderEpoch = leaderEpochOf(chunk, at);
      if (result.bytes >= decodedBytesTarget) return result;
    }
  }
  return result;
}

interface Decoded {
  /** The memory that the records take beyond the chunk. */
  bytes: number;
  /** The first offset that was left for the next step. */
  resumeAt: number | undefined;
}

function* decode(
  reader: RecordReader,
  chunk: Uint8Array,
  at: number,
  from: number,
  records: JobRecord[],
): Steps<Decoded> {
  const decoded: Decoded = { bytes: 0, resumeAt: undefined };
  const lastOffset = lastOffsetOf(chunk, at);
  let nextOffset = Math.max(from, baseOffsetOf(chunk, at));
  let buffer = chunk.buffer;
  const batch: StoredBatch = { bytes: chunk.subarray(at, at + batchSize(chunk, at)), recordsBytes: undefined };
  /** @returns whether the step is full. */
  const add = (record: JobRecord) => {
    records.push(record);
    nextOffset = record.offset + 1;
    decoded.bytes += recordOverheadBytes + record.headers.length * headerOverheadBytes;
    if (decoded.bytes >= batchBytesMax) decoded.resumeAt = nextOffset;
    return decoded.resumeAt !== undefined;
  };
  const addUnreadable = (offset: number, problem: string) => {
    const standIn = { offset, timestamp: maxTimestampOf(chunk, at), key: null, value: noBytes, headers: [] };
    return add(new JobRecord(batch, standIn, noBytes.buffer, 0, problem));
  };
  let isCompressed = false;
  const addCurrent = () => {
    const { offset, timestamp, headerCount } = reader;
    if (offset < from) return false;
    // A record keeps its whole decompressed buffer alive.
    if (isCompressed && reader.buffer !== buffer) {
      buffer = reader.buffer;
      decoded.bytes += buffer.byteLength;
    }
    const headers = headerCount > jobHeadersMax ? [] : reader.headers();
    return add(
      new JobRecord(batch, { offset, timestamp, key: reader.key, value: reader.value, headers }, buffer, headerCount),
    );
  };
  try {
    // The log verifies checksums when it appends a batch and when it reads one from disk.
    reader.open(chunk, at, { verify: false });
    isCompressed = codecOf(attributesOf(chunk, at)) !== "none";
    for (let isDone = false; !isDone; ) {
      try {
        const isPartial = yield* reader.scan(addCurrent);
        if (!isPartial && reader.decompressedBytes <= storedRecordsBytesMax)
          batch.recordsBytes = reader.decompressedBytes;
        isDone = true;
      } catch (error) {
        if (!(error instanceof OversizedRecordError)) throw error;
        isDone = error.offset >= from && addUnreadable(error.offset, error.message);
      }
    }
  } catch (error) {
    const { code, message } = failureOf(error);
    if (code === "UNSUPPORTED_COMPRESSION_TYPE") throw error;
    while (nextOffset <= lastOffset && !addUnreadable(nextOffset, message));
  }
  reader.close();
  return decoded;
}
