// Encodes `.snapshot` files: Kafka's producer snapshot, then an extension that Kafka ignores, with
// older batches, a restart point and ended transactions. One checksum covers both.
// Layout: docs/formats/segment.md.

import {
  type Compression,
  isTransactionalProducerId,
  type Offset,
  readInt16,
  readInt32,
  readInt64,
  writeInt16,
  writeInt32,
  writeInt64,
} from "@varve/model";
import type { EpochStart } from "../layout/epochs.ts";
import { decodeEndedTransactions, encodeEndedTransactions } from "../transactions/snapshot-section.ts";
import type { EndedTransactions } from "../transactions/transaction-tracker.ts";
import { emptyProducer, type Producer, producerBatchesMax } from "./producer.ts";
import type { EvictedBounds } from "./producer-eviction.ts";

/** A producer snapshot that is larger than this is treated as corrupt. */
export const snapshotBytesMax = 16_777_216;

/** The active segment's state at the snapshot offset, so that opening need not scan below it. */
export interface RestartPoint {
  readonly segmentBase: number;
  /** The byte position in the active segment at which the producer snapshot was taken. */
  readonly bytes: number;
  /** The max timestamp of the segment's first batch, or -1. */
  readonly firstTimestampMs: number;
  readonly maxTimestampMs: number;
  /** The last offset of the batch with `maxTimestampMs`. */
  readonly maxTimestampOffset: number;
  /** The timestamp of the last time index entry, or -1. */
  readonly indexedTimestampMs: number;
  readonly bytesSinceIndexEntry: number;
  /** The number of synced entries in each index file. */
  readonly offsetEntries: number;
  readonly timeEntries: number;
  /**
   * Leader epochs below the snapshot offset, repeated here because their checkpoint has no
   * checksum.
   */
  readonly epochs: readonly EpochStart[];
}

export interface ProducerSnapshot {
  readonly producers: readonly Producer[];
  readonly restart: RestartPoint | undefined;
  readonly evicted?: EvictedBounds | undefined;
  readonly ended?: EndedTransactions | undefined;
}

const kafkaVersion = 1;
const extensionVersion = 1;
const crcAt = 2;
const countAt = 6;
const entriesAt = 10;
const entryBytes = 46;
const extensionHeaderBytes = 3;
const restartBytes = 64;
const epochBytes = 12;
const batchBytes = 24;
const evictedBytes = 18;
const restartFlag = 1;
const markerEpochsFlag = 2;
const none = -1;
/**
 * The dummy value that a snapshot stores for its evicted producers when there are none, but a section for ended
 * transactions must follow that field.
 */
const nothingEvicted: EvictedBounds = { id: none, epoch: none, timestampMs: none };

/**
 * Encodes a `.snapshot` file.
 * @param restart undefined at a segment's base, where only producer state carries over.
 * @param isPromoted adds the leader epochs of markers, which releases without mirrors cannot read.
 */
export function encodeProducerSnapshot(
  producers: Iterable<Producer>,
  restart: RestartPoint | undefined,
  compression: Compression,
  bounds?: EvictedBounds,
  ended?: EndedTransactions,
  isPromoted = false,
): Uint8Array {
  const evicted = ended === undefined ? bounds : (bounds ?? nothingEvicted);
  const section = ended === undefined ? new Uint8Array() : encodeEndedTransactions(ended);
  const sorted = [...producers].sort((a, b) => a.id - b.id);
  const older = sorted.reduce((count, producer) => count + Math.max(0, producer.lastSequences.length - 1), 0);
  const hasExtension = restart !== undefined || older > 0 || evicted !== undefined;
  const extensionAt = entriesAt + sorted.length * entryBytes;
  const extensionBytes =
    extensionHeaderBytes +
    bytesOfRestart(restart) +
    sorted.length +
    older * batchBytes +
    (evicted === undefined ? 0 : evictedBytes);
  const sectionAt = extensionAt + (hasExtension ? extensionBytes : 0);
  const markerEpochsAt = sectionAt + section.length;
  const hasMarkerEpochs = isPromoted && ended !== undefined;
  const bytes = new Uint8Array(markerEpochsAt + (hasMarkerEpochs ? 4 * sorted.length : 0));
  writeInt16(bytes, 0, kafkaVersion);
  writeInt32(bytes, countAt, sorted.length);
  for (const [index, producer] of sorted.entries()) writeEntry(bytes, entriesAt + index * entryBytes, producer);
  if (hasExtension) writeExtension(bytes, extensionAt, sorted, restart);
  if (evicted !== undefined) {
    const at = sectionAt - evictedBytes;
    writeInt64(bytes, at, evicted.id);
    writeInt16(bytes, at + 8, evicted.epoch);
    writeInt64(bytes, at + 10, evicted.timestampMs);
  }
  bytes.set(section, sectionAt);
  if (hasMarkerEpochs) {
    bytes[extensionAt + 2]! |= markerEpochsFlag;
    for (const [index, producer] of sorted.entries())
      writeInt32(bytes, markerEpochsAt + 4 * index, producer.markerLeaderEpoch);
  }
  writeInt32(bytes, crcAt, compression.crc32c(bytes.subarray(countAt)));
  return bytes;
}

/**
 * Decodes a `.snapshot` file.
 * @param nowMs becomes each producer's `lastSeenMs`.
 * @returns undefined if the snapshot is invalid.
 */
export function decodeProducerSnapshot(
  bytes: Uint8Array,
  compression: Compression,
  nowMs: number,
  holdsKafkaTransactions = false,
): ProducerSnapshot | undefined {
  if (bytes.length < entriesAt || readInt16(bytes, 0) !== kafkaVersion) return undefined;
  if (readInt32(bytes, crcAt) >>> 0 !== compression.crc32c(bytes.subarray(countAt))) return undefined;
  const count = readInt32(bytes, countAt);
  const extensionAt = entriesAt + count * entryBytes;
  if (count < 0 || extensionAt > bytes.length) return undefined;
  const producers: Producer[] = [];
  for (let index = 0; index < count; index++)
    producers.push(readEntry(bytes, entriesAt + index * entryBytes, nowMs, holdsKafkaTransactions));
  if (extensionAt === bytes.length) return { producers, restart: undefined };
  return readExtension(bytes, extensionAt, producers);
}

function writeEntry(bytes: Uint8Array, at: number, producer: Producer): void {
  writeInt64(bytes, at, producer.id);
  writeInt16(bytes, at + 8, producer.epoch);
  writeInt32(bytes, at + 10, producer.lastSequences.at(-1) ?? none);
  writeInt64(bytes, at + 14, producer.lastOffsets.at(-1) ?? none);
  writeInt32(bytes, at + 22, producer.offsetDeltas.at(-1) ?? 0);
  writeInt64(bytes, at + 26, producer.lastTimestampMs);
  writeInt32(bytes, at + 34, producer.coordinatorEpoch);
  writeInt64(bytes, at + 38, producer.transactionStart);
}

function readEntry(bytes: Uint8Array, at: number, nowMs: number, holdsKafkaTransactions: boolean): Producer {
  const producer = emptyProducer(readInt64(bytes, at), readInt16(bytes, at + 8));
  producer.lastTimestampMs = readInt64(bytes, at + 26);
  producer.lastSeenMs = nowMs;
  producer.coordinatorEpoch = readInt32(bytes, at + 34);
  // Release 0.1 recorded transactions that no coordinator can end.
  if (holdsKafkaTransactions || isTransactionalProducerId(producer.id))
    producer.transactionStart = readInt64(bytes, at + 38);
  const lastOffset = readInt64(bytes, at + 14);
  if (lastOffset >= 0)
    addBatch(producer, readInt32(bytes, at + 10), lastOffset, readInt32(bytes, at + 22), producer.lastTimestampMs);
  return producer;
}

function writeExtension(
  bytes: Uint8Array,
  extensionAt: number,
  producers: readonly Producer[],
  restart: RestartPoint | undefined,
): void {
  let at = extensionAt;
  writeInt16(bytes, at, extensionVersion);
  bytes[at + 2] = restart === undefined ? 0 : restartFlag;
  at += extensionHeaderBytes;
  if (restart !== undefined) {
    writeRestart(bytes, at, restart);
    at += bytesOfRestart(restart);
  }
  for (const producer of producers) {
    const older = Math.max(0, producer.lastSequences.length - 1);
    bytes[at] = older;
    at += 1;
    for (let index = 0; index < older; index++, at += batchBytes) {
      writeInt32(bytes, at, producer.lastSequences[index]!);
      writeInt64(bytes, at + 4, producer.lastOffsets[index]!);
      writeInt32(bytes, at + 12, producer.offsetDeltas[index]!);
      writeInt64(bytes, at + 16, producer.timestampsMs[index]!);
    }
  }
}

/**
 * Reads Varve's extension after Kafka's part of a producer snapshot. The checksum has passed, so an extension that
 * does not parse is from another version, and is ignored.
 */
function readExtension(bytes: Uint8Array, extensionAt: number, producers: readonly Producer[]): ProducerSnapshot {
  const withoutExtension = { producers, restart: undefined };
  let at = extensionAt + extensionHeaderBytes;
  if (at > bytes.length || readInt16(bytes, extensionAt) !== extensionVersion) return withoutExtension;
  const flags = bytes[extensionAt + 2]!;
  const hasRestart = (flags & restartFlag) !== 0;
  const restart = hasRestart ? readRestart(bytes, at) : undefined;
  if (hasRestart && restart === undefined) return withoutExtension;
  at += bytesOfRestart(restart);
  for (const producer of producers) {
    const older = bytes[at] ?? 0;
    at += 1;
    if (older >= producerBatchesMax || at + older * batchBytes > bytes.length) return { producers, restart };
    const newest = popBatch(producer);
    for (let index = 0; index < older; index++, at += batchBytes) {
      addBatch(
        producer,
        readInt32(bytes, at),
        readInt64(bytes, at + 4),
        readInt32(bytes, at + 12),
        readInt64(bytes, at + 16),
      );
    }
    if (newest !== undefined) addBatch(producer, ...newest);
  }
  if (at + evictedBytes > bytes.length) return { producers, restart };
  const evicted = { id: readInt64(bytes, at), epoch: readInt16(bytes, at + 8), timestampMs: readInt64(bytes, at + 10) };
  const marked = (flags & markerEpochsFlag) === 0 ? [] : producers;
  const markerEpochsAt = bytes.length - 4 * marked.length;
  for (const [index, producer] of marked.entries())
    producer.markerLeaderEpoch = readInt32(bytes, markerEpochsAt + 4 * index);
  const ended = decodeEndedTransactions(bytes.subarray(at + evictedBytes, markerEpochsAt));
  return { producers, restart, evicted: evicted.id === none ? undefined : evicted, ended };
}

function writeRestart(bytes: Uint8Array, at: number, restart: RestartPoint): void {
  writeInt64(bytes, at, restart.segmentBase);
  writeInt64(bytes, at + 8, restart.bytes);
  writeInt64(bytes, at + 16, restart.firstTimestampMs);
  writeInt64(bytes, at + 24, restart.maxTimestampMs);
  writeInt64(bytes, at + 32, restart.maxTimestampOffset);
  writeInt64(bytes, at + 40, restart.indexedTimestampMs);
  writeInt32(bytes, at + 48, restart.bytesSinceIndexEntry);
  writeInt32(bytes, at + 52, restart.offsetEntries);
  writeInt32(bytes, at + 56, restart.timeEntries);
  writeInt32(bytes, at + 60, restart.epochs.length);
  for (const [index, { epoch, startOffset }] of restart.epochs.entries()) {
    writeInt32(bytes, at + restartBytes + index * epochBytes, epoch);
    writeInt64(bytes, at + restartBytes + index * epochBytes + 4, startOffset);
  }
}

function readRestart(bytes: Uint8Array, at: number): RestartPoint | undefined {
  if (at + restartBytes > bytes.length) return undefined;
  const epochCount = readInt32(bytes, at + 60);
  if (epochCount < 0 || at + restartBytes + epochCount * epochBytes > bytes.length) return undefined;
  const epochs: EpochStart[] = [];
  for (let index = 0, entryAt = at + restartBytes; index < epochCount; index++, entryAt += epochBytes) {
    epochs.push({ epoch: readInt32(bytes, entryAt), startOffset: readInt64(bytes, entryAt + 4) as Offset });
  }
  return {
    segmentBase: readInt64(bytes, at),
    bytes: readInt64(bytes, at + 8),
    firstTimestampMs: readInt64(bytes, at + 16),
    maxTimestampMs: readInt64(bytes, at + 24),
    maxTimestampOffset: readInt64(bytes, at + 32),
    indexedTimestampMs: readInt64(bytes, at + 40),
    bytesSinceIndexEntry: readInt32(bytes, at + 48),
    offsetEntries: readInt32(bytes, at + 52),
    timeEntries: readInt32(bytes, at + 56),
    epochs,
  };
}

function bytesOfRestart(restart: RestartPoint | undefined): number {
  return restart === undefined ? 0 : restartBytes + restart.epochs.length * epochBytes;
}

function addBatch(
  producer: Producer,
  lastSequence: number,
  lastOffset: number,
  offsetDelta: number,
  timestampMs: number,
): void {
  producer.lastSequences.push(lastSequence);
  producer.lastOffsets.push(lastOffset);
  producer.offsetDeltas.push(offsetDelta);
  producer.timestampsMs.push(timestampMs);
}

function popBatch(producer: Producer): [number, number, number, number] | undefined {
  const lastSequence = producer.lastSequences.pop();
  if (lastSequence === undefined) return undefined;
  return [lastSequence, producer.lastOffsets.pop()!, producer.offsetDeltas.pop()!, producer.timestampsMs.pop()!];
}
