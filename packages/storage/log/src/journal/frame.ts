// Encodes and decodes journal frames.
// Integers are big-endian. A test checks this table against the encoder.
//
//  byte  field       type    meaning
//     0  crc         uint32  CRC-32C of everything from byte 4 to the end of the frame
//     4  length      uint32  bytes of header and payload
//     8  generation  uint32  broker incarnation that wrote it
//    12  salt        uint32  random per generation, so that client data cannot pass as a frame
//    16  lsn         int64   log sequence number
//    24  commit      int64   LSN of the first frame of its group commit
//    32  topicId     bytes   16 bytes
//    48  partition   int32   number of the partition
//    52  kind        uint8   1 append, 2 truncate, 3 reset, 4 start, 5 mark, 6 create, 7 drop
//    53  zero        bytes   3 bytes
//    56  payload     bytes   by kind:
//                            append    segment base int64, then whole batches
//                            truncate  new log end int64, leader epoch int32
//                            reset     new log start and end int64
//                            start     new log start int64
//                            mark      offset int64, segment base int64, bytes in that segment int64, last LSN covered int64
//                            create, drop: none

import {
  type Compression,
  type Generation,
  type Offset,
  type PartitionId,
  partitionKey,
  readInt32,
  readInt64,
  type TopicId,
  uuidFromText,
  uuidToText,
  writeInt32,
  writeInt64,
} from "@varve/model";
import { batchSize, checksummedAt, crc32c, crcOf, joinedCrc32c } from "@varve/record";
import type { LogPosition } from "../layout/position.ts";

export const frameHeaderBytes = 56;
/**
 * The size of the field that holds the segment's base offset, which precedes the batches in the journal entry of
 * an append.
 */
export const appendHeaderBytes = 8;
/** The boundary at which each journal commit starts, so that a scan can find the next one after a corrupt frame. */
export const commitAlignmentBytes = 4096;

const lengthAt = 4;
const generationAt = 8;
const saltAt = 12;
const lsnAt = 16;
const commitAt = 24;
const topicIdAt = 32;
const topicIdBytes = 16;
const partitionAt = 48;
const kindAt = 52;

export const frameKinds = { append: 1, truncate: 2, reset: 3, start: 4, mark: 5, create: 6, drop: 7 } as const;
export type FrameKind = keyof typeof frameKinds;
const kindOf: ReadonlyMap<number, FrameKind> = new Map(
  Object.entries(frameKinds).map(([kind, number]) => [number, kind as FrameKind]),
);

/** The payload size of every kind of journal frame but append, which has at least `appendHeaderBytes`. */
export const payloadBytes = { truncate: 12, reset: 8, start: 8, mark: 32, create: 0, drop: 0 } as const;

/** A position below which a partition's segments are synced. The journal stores it in an entry of kind `mark`. */
export interface RecoveryPoint {
  readonly position: LogPosition;
  /**
   * The sequence number (LSN) up to which recovery can skip the partition's journal entries. Later ones continue
   * at `position` or truncate.
   */
  readonly coveredLsn: number;
}

/** Encodes the topic id and partition fields of a frame header. */
export function partitionBytes(id: PartitionId): Uint8Array {
  const bytes = new Uint8Array(topicIdBytes + 4);
  bytes.set(uuidFromText(id.topicId));
  writeInt32(bytes, topicIdBytes, id.partition);
  return bytes;
}

export function appendFrameBytes(batchBytes: number): number {
  return frameHeaderBytes + appendHeaderBytes + batchBytes;
}

/** Rounds a position in a journal file up to the next 4 KiB boundary, where a commit can start. */
export function alignCommit(position: number): number {
  return Math.ceil(position / commitAlignmentBytes) * commitAlignmentBytes;
}

/**
 * Writes the header of a journal entry (frame), except for the fields that `sealFrame` adds when its group commit
 * starts: the writer's generation, the commit's first sequence number and the checksum.
 */
export function writeFrameHeader(
  bytes: Uint8Array,
  at: number,
  kind: FrameKind,
  partition: Uint8Array,
  lsn: number,
  length: number,
): void {
  writeInt32(bytes, at + lengthAt, length);
  writeInt64(bytes, at + lsnAt, lsn);
  bytes.set(partition, at + topicIdAt);
  writeInt32(bytes, at + kindAt, frameKinds[kind] << 24);
}

export function writeAppend(bytes: Uint8Array, at: number, segmentBase: number, batches: Uint8Array): void {
  writeInt64(bytes, at + frameHeaderBytes, segmentBase);
  bytes.set(batches, at + frameHeaderBytes + appendHeaderBytes);
}

export function writeTruncate(bytes: Uint8Array, at: number, end: number, leaderEpoch: number): void {
  writeInt64(bytes, at + frameHeaderBytes, end);
  writeInt32(bytes, at + frameHeaderBytes + 8, leaderEpoch);
}

/** Writes the new log start offset, which is the payload of a journal entry of kind `reset` or `start`. */
export function writeOffset(bytes: Uint8Array, at: number, offset: number): void {
  writeInt64(bytes, at + frameHeaderBytes, offset);
}

export function writeMark(bytes: Uint8Array, at: number, { position, coveredLsn }: RecoveryPoint): void {
  writeInt64(bytes, at + frameHeaderBytes, position.offset);
  writeInt64(bytes, at + frameHeaderBytes + 8, position.segmentBase);
  writeInt64(bytes, at + frameHeaderBytes + 16, position.bytes);
  writeInt64(bytes, at + frameHeaderBytes + 24, coveredLsn);
}

/**
 * Completes the journal entry (frame) at `at` when its group commit starts: writes the process's generation, the
 * commit's first sequence number and the checksum.
 * @returns the position of the next frame.
 */
export function sealFrame(
  bytes: Uint8Array,
  at: number,
  generation: Generation,
  commit: number,
  compression: Compression,
): number {
  const end = at + readInt32(bytes, at + lengthAt);
  writeInt32(bytes, at + generationAt, generation.number | 0);
  writeInt32(bytes, at + saltAt, generation.salt | 0);
  writeInt64(bytes, at + commitAt, commit);
  writeInt32(bytes, at, checksumOf(bytes, at, end, compression) | 0);
  return end;
}

/**
 * The batch size from which a journal entry's checksum is derived from the batch's own CRC, because that is faster
 * than reading the batch again.
 */
export const joinedBatchBytesMin = 4096;

/** Computes a journal frame's checksum. For large batches it reuses their own CRCs, which were verified on append. */
function checksumOf(bytes: Uint8Array, at: number, end: number, compression: Compression): number {
  let done = at + lengthAt;
  if (bytes[at + kindAt] !== frameKinds.append || end - at < joinedBatchBytesMin)
    return crc32c(bytes, done, end, compression);
  let checksum = 0;
  for (let batch = at + frameHeaderBytes + appendHeaderBytes; batch < end; batch += batchSize(bytes, batch)) {
    const size = batchSize(bytes, batch);
    if (size < joinedBatchBytesMin) continue;
    const covered = batch + checksummedAt;
    checksum = joinedCrc32c(checksum, crc32c(bytes, done, covered, compression), covered - done);
    checksum = joinedCrc32c(checksum, crcOf(bytes, batch), size - checksummedAt);
    done = batch + size;
  }
  return done === end ? checksum : joinedCrc32c(checksum, crc32c(bytes, done, end, compression), end - done);
}

/** The header fields of a journal frame whose checksum has not been verified yet. */
export interface FrameHeader {
  readonly length: number;
  readonly lsn: number;
  readonly commit: number;
}

/**
 * Reads a journal frame's header.
 * @param bytes holds at least `frameHeaderBytes` from `at`.
 * @param lengthMax bytes from the frame's start to the end of its file.
 * @returns undefined unless the header is plausible and belongs to `generation`.
 */
export function readFrameHeader(
  bytes: Uint8Array,
  at: number,
  generation: Generation,
  lengthMax: number,
): FrameHeader | undefined {
  if (
    readInt32(bytes, at + generationAt) !== (generation.number | 0) ||
    readInt32(bytes, at + saltAt) !== (generation.salt | 0)
  )
    return undefined;
  const length = readInt32(bytes, at + lengthAt) >>> 0;
  const lsn = readInt64(bytes, at + lsnAt);
  const commit = readInt64(bytes, at + commitAt);
  if (length < frameHeaderBytes || length > lengthMax || !Number.isSafeInteger(lsn) || commit < 1 || commit > lsn)
    return undefined;
  return { length, lsn, commit };
}

/** Whether the journal frame at `at` matches its checksum. The whole frame must be in `bytes`. */
export function hasValidChecksum(bytes: Uint8Array, at: number, length: number, compression: Compression): boolean {
  return compression.crc32c(bytes.subarray(at + lengthAt, at + length)) === readInt32(bytes, at) >>> 0;
}

interface FrameOf<Kind extends FrameKind> {
  readonly kind: Kind;
  readonly lsn: number;
  readonly commit: number;
  /** The key of the frame's partition, from `partitionKey`. */
  readonly key: string;
}

export type Frame =
  | (FrameOf<"append"> & {
      readonly segmentBase: Offset;
      /** The appended batches, as a view of the bytes that were read from the journal. */
      readonly batches: Uint8Array;
    })
  | (FrameOf<"truncate"> & { readonly end: Offset; readonly leaderEpoch: number })
  | (FrameOf<"reset"> & { readonly start: Offset })
  | (FrameOf<"start"> & { readonly start: Offset })
  | (FrameOf<"mark"> & { readonly recoveryPoint: RecoveryPoint })
  | FrameOf<"create">
  | FrameOf<"drop">;

/**
 * Decodes a journal entry (frame) whose checksum has been verified.
 * @returns undefined for an unknown kind or payload size.
 */
export function decodeFrame(bytes: Uint8Array, at: number, { length, lsn, commit }: FrameHeader): Frame | undefined {
  const kind = kindOf.get(bytes[at + kindAt]!);
  if (kind === undefined) return undefined;
  const payload = at + frameHeaderBytes;
  const payloadLength = length - frameHeaderBytes;
  if (kind === "append" ? payloadLength < appendHeaderBytes : payloadLength !== payloadBytes[kind]) return undefined;
  const common = { lsn, commit, key: keyAt(bytes, at) };
  const offsetAt = (byte: number) => readInt64(bytes, payload + byte) as Offset;
  switch (kind) {
    case "append":
      return {
        kind,
        ...common,
        segmentBase: offsetAt(0),
        batches: bytes.subarray(payload + appendHeaderBytes, at + length),
      };
    case "truncate":
      return { kind, ...common, end: offsetAt(0), leaderEpoch: readInt32(bytes, payload + 8) };
    case "reset":
    case "start":
      return { kind, ...common, start: offsetAt(0) };
    case "mark":
      return {
        kind,
        ...common,
        recoveryPoint: {
          position: { offset: offsetAt(0), segmentBase: offsetAt(8), bytes: offsetAt(16) },
          coveredLsn: offsetAt(24),
        },
      };
    default:
      return { kind, ...common };
  }
}

function keyAt(bytes: Uint8Array, at: number): string {
  const topicId = uuidToText(bytes.subarray(at + topicIdAt, at + topicIdAt + topicIdBytes)) as TopicId;
  return partitionKey({ topicId, partition: readInt32(bytes, at + partitionAt) });
}
