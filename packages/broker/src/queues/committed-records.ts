// Reads and decodes one step's worth of a partition's committed records, and encodes acquired ones.

import { ClusterError, type Compression, failureOf, type Offset } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import {
  BatchBuilder,
  baseOffsetOf,
  batchSize,
  CommittedFilter,
  consumerRatioMax,
  type LogRecord,
  lastOffsetOf,
  leaderEpochOf,
  RecordReader,
  stampBatch,
} from "@varve/record";
import { unreadable } from "../handlers/unreadable.ts";
import { jobHeadersMax } from "./limits.ts";

export interface JobRecord extends LogRecord {
  /** Above `jobHeadersMax`, `headers` is empty. */
  readonly headerCount: number;
}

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

const readBytes = 262_144;
/** Decoding stops at the first batch boundary after this much memory. */
const decodedBytesTarget = 1_048_576;
/** Decoding stops inside a batch whose record objects take this much. Resuming decompresses it again. */
const batchObjectBytesMax = 16_777_216;
const recordOverheadBytes = 400;
const headerOverheadBytes = 200;

/**
 * Makes no progress at the end of the log, or below its start.
 * @throws {ClusterError} KAFKA_STORAGE_ERROR, also for corruption that another replica can repair.
 */
export async function readCommittedRecords(
  partition: Partition,
  leadership: Leadership,
  from: number,
  compression: Compression,
): Promise<CommittedRecords> {
  const nothing: CommittedRecords = { records: [], nextOffset: from, leaderEpoch: leadership.leaderEpoch, bytes: 0 };
  const read = await Promise.resolve(partition.readCommitted(leadership, from as Offset, readBytes)).catch(unreadable);
  if ("code" in read) throw new ClusterError(read.code, read.message);
  if (read.kind === "out-of-range") return nothing;
  if (read.kind === "damaged") {
    if (leadership.replicas.length > 1) throw new ClusterError("KAFKA_STORAGE_ERROR", read.error.message);
    return { ...nothing, nextOffset: Math.min(read.resumeAt, leadership.lastStableOffset), corruption: read.error.message };
  }
  const filter = new CommittedFilter(read.aborted);
  const reader = new RecordReader(compression, consumerRatioMax);
  const result = { ...nothing, records: [] as JobRecord[], bytes: read.byteLength };
  for (const chunk of read.chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      const end = { nextOffset: lastOffsetOf(chunk, at) + 1, leaderEpoch: leaderEpochOf(chunk, at) };
      const recordCount = result.records.length;
      try {
        if (!filter.drops(chunk, at)) {
          const { bytes, resumeAt } = decode(reader, chunk, at, from, result.records);
          result.bytes += bytes;
          if (resumeAt !== undefined) return { ...result, ...end, nextOffset: resumeAt };
        }
      } catch (error) {
        const { code, message } = failureOf(error);
        result.records.length = recordCount;
        // Ends the step before a bad batch, so that the next one reports it alone.
        if (baseOffsetOf(chunk, at) > from) return { ...result, nextOffset: baseOffsetOf(chunk, at) };
        if (code === "UNSUPPORTED_COMPRESSION_TYPE") throw error;
        return { ...nothing, ...end, corruption: message };
      }
      Object.assign(result, end);
      if (result.bytes >= decodedBytesTarget) return result;
    }
  }
  return result;
}

interface Decoded {
  /** The memory that the records take beyond the chunk. */
  readonly bytes: number;
  /** The first offset that was left for the next step. */
  readonly resumeAt: number | undefined;
}

function decode(reader: RecordReader, chunk: Uint8Array, at: number, from: number, records: JobRecord[]): Decoded {
  let bytes = 0;
  let resumeAt: number | undefined;
  let buffer: ArrayBufferLike | undefined;
  // The log verifies checksums when it appends a batch and when it reads one from disk.
  reader.open(chunk, at, { verify: false });
  while (reader.next()) {
    const { offset, timestamp, headerCount } = reader;
    if (offset < from) continue;
    if (bytes >= batchObjectBytesMax) {
      resumeAt = offset;
      break;
    }
    const headers = headerCount > jobHeadersMax ? [] : reader.headers();
    buffer ??= reader.encodedFields.buffer;
    records.push({ offset, timestamp, key: reader.key, value: reader.value, headers, headerCount });
    bytes += recordOverheadBytes + headers.length * headerOverheadBytes;
  }
  return { bytes: bytes + (buffer === undefined || buffer === chunk.buffer ? 0 : buffer.byteLength), resumeAt };
}

/** About what the record adds to a batch. */
export function recordBytes({ key, value, headers }: LogRecord): number {
  let bytes = 16 + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += 4 + header.key.length + (header.value?.length ?? 0);
  return bytes;
}

/** Encodes records under their original offsets, with one batch per run of consecutive offsets. */
export class RecordEncoder {
  readonly #builder: BatchBuilder;

  constructor(compression: Compression) {
    const unlimited = Number.MAX_SAFE_INTEGER;
    this.#builder = new BatchBuilder({ bytesTarget: unlimited, bytesMax: unlimited }, compression);
  }

  /** @param records ascending. */
  encode(records: readonly LogRecord[], leaderEpoch: number): Uint8Array {
    const builder = this.#builder;
    const batches: Uint8Array[] = [];
    for (let at = 0; at < records.length; ) {
      const baseOffset = records[at]!.offset;
      for (; records[at]?.offset === baseOffset + builder.recordCount; at += 1) {
        const { timestamp, key, value, headers } = records[at]!;
        if (!builder.append(timestamp, key, value, headers)) break;
      }
      const batch = builder.finish();
      stampBatch(batch, 0, baseOffset, leaderEpoch);
      batches.push(batch);
    }
    if (batches.length === 1) return batches[0]!;
    const joined = new Uint8Array(batches.reduce((bytes, { length }) => bytes + length, 0));
    let end = 0;
    for (const batch of batches) {
      joined.set(batch, end);
      end += batch.length;
    }
    return joined;
  }
}
