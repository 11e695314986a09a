// Custom codec for leader-to-follower replication messages (cluster.proto). It avoids copying
// batches.

import type { LeaderEntry, LeaderMessage, ReplicationSubject } from "@varve/api";
import { appended, ClusterError, InvariantError, type Offset, type TopicIds } from "@varve/model";
import { replicationEntriesMax, replicationErrorCharactersMax, replicationMessageBytesMax } from "../limits.ts";
import { WireReader } from "../wire/wire-reader.ts";
import { type EncodedMessage, WireWriter } from "../wire/wire-writer.ts";
import { readFailure, writeFailure } from "./failure-codec.ts";
import { malformed, readOffset, SubjectReader, writeSubject } from "./subject-codec.ts";

/** Protobuf tags: field number * 8 + wire type. */
const messageTag = { entries: 10 } as const;
const entryTag = { batches: 42, diverging: 50, outOfRange: 58, refused: 66 } as const;
const batchesTag = {
  highWatermark: 8,
  logStart: 16,
  batches: 26,
  cleanTarget: 32,
  cleanedByAll: 40,
  writeTimes: 50,
} as const;
const divergingTag = { epoch: 8, endOffset: 16 } as const;
const outOfRangeTag = { logStart: 8 } as const;

type Body<Entry> = Entry extends LeaderEntry ? Omit<Entry, keyof ReplicationSubject> : never;
type ControlBody = Exclude<Body<LeaderEntry>, { kind: "batches" }>;

/** Splits the entries, in order, into messages within the entry and byte limits. */
export function splitLeaderMessage({ entries }: LeaderMessage): readonly (readonly LeaderEntry[])[] {
  const parts: (readonly LeaderEntry[])[] = [];
  let begin = 0;
  let bytes = 0;
  for (let at = 0; at < entries.length; at += 1) {
    const entry = entries[at]!;
    const entryBytes = entry.kind === "batches" ? entry.byteLength : 0;
    if (entryBytes > replicationMessageBytesMax) {
      throw new InvariantError(
        `a replication entry has ${entryBytes} bytes of batches, the limit is ${replicationMessageBytesMax}`,
      );
    }
    if (at - begin === replicationEntriesMax || bytes + entryBytes > replicationMessageBytesMax) {
      parts.push(entries.slice(begin, at));
      begin = at;
      bytes = 0;
    }
    bytes += entryBytes + (entry.kind === "batches" ? (entry.writeTimes?.length ?? 0) : 0);
  }
  return appended(parts, begin === 0 ? entries : entries.slice(begin));
}

/** Encodes a leader's replication entries. The returned message references large batches instead of copying them. */
export function encodeLeaderEntries(entries: readonly LeaderEntry[], topicIds: TopicIds): EncodedMessage {
  const writer = new WireWriter();
  for (const entry of entries) {
    const entryStart = writer.enter(messageTag.entries);
    writeSubject(writer, entry, topicIds);
    const bodyStart = writer.enter(entryTag[entry.kind === "out-of-range" ? "outOfRange" : entry.kind]);
    writeBody(writer, entry);
    writer.leave(bodyStart);
    writer.leave(entryStart);
  }
  return writer.finish();
}

function writeBody(writer: WireWriter, entry: LeaderEntry): void {
  switch (entry.kind) {
    case "batches":
      writer.int64(batchesTag.highWatermark, entry.highWatermark);
      writer.int64(batchesTag.logStart, entry.logStart);
      if (entry.cleaning !== undefined) {
        writer.int64(batchesTag.cleanTarget, entry.cleaning.targetOffset);
        writer.int64(batchesTag.cleanedByAll, entry.cleaning.cleanedByAll);
      }
      if (entry.writeTimes !== undefined) writer.bytes(batchesTag.writeTimes, entry.writeTimes);
      if (entry.byteLength > 0) writer.attach(batchesTag.batches, entry.chunks);
      return;
    case "diverging":
      if (entry.epoch !== undefined) writer.int64(divergingTag.epoch, entry.epoch);
      return writer.int64(divergingTag.endOffset, entry.endOffset);
    case "out-of-range":
      return writer.int64(outOfRangeTag.logStart, entry.logStart);
    case "refused": {
      const { code, message } = entry.failure;
      return writeFailure(writer, { code, message: message.slice(0, replicationErrorCharactersMax) });
    }
  }
}

/**
 * Decodes a leader's replication message. The batches are views into `message`.
 * @throws {ClusterError} INVALID_REQUEST for a malformed message.
 */
export function decodeLeaderMessage(message: Uint8Array, topicIds: TopicIds): LeaderMessage {
  const reader = new WireReader(message);
  const subject = new SubjectReader(topicIds);
  let entries: LeaderEntry[] = [];
  while (reader.more) {
    const tag = reader.tag();
    if (tag !== messageTag.entries) {
      reader.skip(tag);
      continue;
    }
    if (entries.length === replicationEntriesMax) {
      throw new ClusterError("INVALID_REQUEST", `more than ${replicationEntriesMax} entries in a replication message`);
    }
    const outer = reader.enter();
    entries = appended(entries, decodeEntry(reader, subject));
    reader.leave(outer);
  }
  return { entries };
}

function decodeEntry(reader: WireReader, subject: SubjectReader): LeaderEntry {
  subject.reset();
  let control: ControlBody | undefined;
  let hasBatches = false;
  let highWatermark = 0 as Offset;
  let logStart = 0 as Offset;
  let targetOffset = 0 as Offset;
  let cleanedByAll = 0 as Offset;
  let batches: Uint8Array | undefined;
  let writeTimes: Uint8Array | undefined;
  while (reader.more) {
    const tag = reader.tag();
    if (subject.readField(reader, tag)) continue;
    if (tag !== entryTag.batches) {
      control = decodeControlBody(reader, tag) ?? control;
      continue;
    }
    control = undefined;
    hasBatches = true;
    const outer = reader.enter();
    while (reader.more) {
      const field = reader.tag();
      if (field === batchesTag.highWatermark) highWatermark = readOffset(reader, "high_watermark");
      else if (field === batchesTag.logStart) logStart = readOffset(reader, "log_start_offset");
      else if (field === batchesTag.batches) batches = reader.bytes();
      else if (field === batchesTag.cleanTarget) targetOffset = readOffset(reader, "clean_target");
      else if (field === batchesTag.cleanedByAll) cleanedByAll = readOffset(reader, "cleaned_by_all");
      else if (field === batchesTag.writeTimes) writeTimes = reader.bytes();
      else reader.skip(field);
    }
    reader.leave(outer);
  }
  const id = subject.id();
  const { leaderEpoch, generation } = subject;
  if (control !== undefined) return { id, leaderEpoch, generation, ...control };
  if (!hasBatches) throw malformed("unknown kind");
  const chunks = batches === undefined || batches.length === 0 ? [] : [batches];
  const byteLength = batches?.length ?? 0;
  let entry: LeaderEntry = {
    id,
    leaderEpoch,
    generation,
    kind: "batches",
    highWatermark,
    logStart,
    chunks,
    byteLength,
  };
  if (writeTimes !== undefined) entry = { ...entry, writeTimes };
  return targetOffset === 0 ? entry : { ...entry, cleaning: { targetOffset, cleanedByAll } };
}

/** Decodes an entry body other than batches. Skips an unknown field and returns undefined. */
function decodeControlBody(reader: WireReader, tag: number): ControlBody | undefined {
  if (tag !== entryTag.diverging && tag !== entryTag.outOfRange && tag !== entryTag.refused) {
    reader.skip(tag);
    return undefined;
  }
  const outer = reader.enter();
  const body =
    tag === entryTag.diverging
      ? readDiverging(reader)
      : tag === entryTag.outOfRange
        ? readOutOfRange(reader)
        : readRejection(reader);
  reader.leave(outer);
  return body;
}

function readDiverging(reader: WireReader): ControlBody {
  let epoch: number | undefined;
  let endOffset = 0 as Offset;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === divergingTag.epoch) epoch = reader.int32();
    else if (tag === divergingTag.endOffset) endOffset = readOffset(reader, "end_offset");
    else reader.skip(tag);
  }
  return { kind: "diverging", epoch, endOffset };
}

function readOutOfRange(reader: WireReader): ControlBody {
  let logStart = 0 as Offset;
  while (reader.more) {
    const tag = reader.tag();
    if (tag === outOfRangeTag.logStart) logStart = readOffset(reader, "log_start_offset");
    else reader.skip(tag);
  }
  return { kind: "out-of-range", logStart };
}

function readRejection(reader: WireReader): ControlBody {
  return { kind: "refused", failure: readFailure(reader) };
}
