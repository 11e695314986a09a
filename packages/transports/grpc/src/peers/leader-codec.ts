// Custom codec for leader-to-follower replication messages (cluster.proto). It avoids copying
// batches.

import type { LeaderEntry, LeaderMessage, ReplicationSubject } from "@varve/api";
import { ClusterError, invariant, type Offset, type TopicIds } from "@varve/model";
import { replicationEntriesMax, replicationErrorCharactersMax, replicationMessageBytesMax } from "../limits.ts";
import { WireReader } from "../wire/wire-reader.ts";
import {
  copiedSize,
  type EncodedMessage,
  int32Size,
  int64Size,
  lengthSize,
  utf8Bytes,
  WireWriter,
} from "../wire/wire-writer.ts";
import { failureSize, readFailure, writeFailure } from "./failure-codec.ts";
import { malformed, readOffset, SubjectReader, subjectSize, writeSubject } from "./subject-codec.ts";

/** Protobuf tags: field number * 8 + wire type. */
const messageTag = { entries: 10 } as const;
const entryTag = { batches: 42, diverging: 50, outOfRange: 58, refused: 66 } as const;
const batchesTag = { highWatermark: 8, logStart: 16, batches: 26, cleanTarget: 32, cleanedByAll: 40 } as const;
const divergingTag = { epoch: 8, endOffset: 16 } as const;
const outOfRangeTag = { logStart: 8 } as const;

type Body<Entry> = Entry extends LeaderEntry ? Omit<Entry, keyof ReplicationSubject> : never;
type ControlBody = Exclude<Body<LeaderEntry>, { kind: "batches" }>;

/** Splits the entries, in order, into messages within the entry and byte limits. */
export function splitLeaderMessage({ entries }: LeaderMessage): readonly (readonly LeaderEntry[])[] {
  const parts: (readonly LeaderEntry[])[] = [];
  let begin = 0;
  let bytes = 0;
  for (const [at, entry] of entries.entries()) {
    const entryBytes = entry.kind === "batches" ? entry.byteLength : 0;
    invariant(
      entryBytes <= replicationMessageBytesMax,
      () => `a replication entry has ${entryBytes} bytes of batches, the limit is ${replicationMessageBytesMax}`,
    );
    if (at - begin === replicationEntriesMax || bytes + entryBytes > replicationMessageBytesMax) {
      parts.push(entries.slice(begin, at));
      begin = at;
      bytes = 0;
    }
    bytes += entryBytes;
  }
  parts.push(begin === 0 ? entries : entries.slice(begin));
  return parts;
}

/** Encodes a leader's replication entries. The returned message references large batches instead of copying them. */
export function encodeLeaderEntries(entries: readonly LeaderEntry[], topicIds: TopicIds): EncodedMessage {
  // Two sizes per entry: the whole entry, then its body.
  const sizes: number[] = [];
  const texts: Uint8Array[] = [];
  let byteLength = 0;
  let attached = 0;
  for (const entry of entries) {
    const size = bodySize(entry, texts);
    const whole = subjectSize(entry) + 1 + lengthSize(size);
    sizes.push(whole, size);
    byteLength += 1 + lengthSize(whole);
    if (entry.kind === "batches") for (const { length } of entry.chunks) attached += length - copiedSize(length);
  }
  const writer = new WireWriter(byteLength - attached);
  let at = 0;
  let text = 0;
  for (const entry of entries) {
    writer.tag(messageTag.entries);
    writer.uint32(sizes[at]!);
    writeSubject(writer, entry, topicIds);
    writer.tag(entryTag[entry.kind === "out-of-range" ? "outOfRange" : entry.kind]);
    writer.uint32(sizes[at + 1]!);
    if (entry.kind === "refused") writeFailure(writer, entry.failure, texts[text++]!);
    else writeBody(writer, entry);
    at += 2;
  }
  return { message: writer.finish(), byteLength };
}

/**
 * The encoded size of an entry's body.
 * @param texts collects the UTF-8 error messages, so that each is encoded once.
 */
function bodySize(entry: LeaderEntry, texts: Uint8Array[]): number {
  switch (entry.kind) {
    case "batches": {
      const { cleaning } = entry;
      const cleaned =
        cleaning === undefined ? 0 : 2 + int64Size(cleaning.targetOffset) + int64Size(cleaning.cleanedByAll);
      const offsetsSize = cleaned + 1 + int64Size(entry.highWatermark) + 1 + int64Size(entry.logStart);
      return entry.byteLength === 0 ? offsetsSize : offsetsSize + 1 + lengthSize(entry.byteLength);
    }
    case "diverging":
      return (entry.epoch === undefined ? 0 : 1 + int32Size(entry.epoch)) + 1 + int64Size(entry.endOffset);
    case "out-of-range":
      return 1 + int64Size(entry.logStart);
    case "refused": {
      const text = utf8Bytes(entry.failure.message.slice(0, replicationErrorCharactersMax));
      texts.push(text);
      return failureSize(entry.failure, text);
    }
  }
}

function writeBody(writer: WireWriter, entry: Exclude<LeaderEntry, { kind: "refused" }>): void {
  switch (entry.kind) {
    case "batches":
      writer.tag(batchesTag.highWatermark);
      writer.int64(entry.highWatermark);
      writer.tag(batchesTag.logStart);
      writer.int64(entry.logStart);
      if (entry.cleaning !== undefined) {
        writer.tag(batchesTag.cleanTarget);
        writer.int64(entry.cleaning.targetOffset);
        writer.tag(batchesTag.cleanedByAll);
        writer.int64(entry.cleaning.cleanedByAll);
      }
      if (entry.byteLength === 0) return;
      writer.tag(batchesTag.batches);
      writer.uint32(entry.byteLength);
      for (const chunk of entry.chunks) writer.attach(chunk);
      return;
    case "diverging":
      if (entry.epoch !== undefined) {
        writer.tag(divergingTag.epoch);
        writer.int32(entry.epoch);
      }
      writer.tag(divergingTag.endOffset);
      writer.int64(entry.endOffset);
      return;
    case "out-of-range":
      writer.tag(outOfRangeTag.logStart);
      writer.int64(entry.logStart);
  }
}

/**
 * Decodes a leader's replication message. The batches are views into `message`.
 * @throws {ClusterError} INVALID_REQUEST for a malformed message.
 */
export function decodeLeaderMessage(message: Uint8Array, topicIds: TopicIds): LeaderMessage {
  const reader = new WireReader(message);
  const subject = new SubjectReader(topicIds);
  const entries: LeaderEntry[] = [];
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
    entries.push(decodeEntry(reader, subject));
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
  const entry: LeaderEntry = {
    id,
    leaderEpoch,
    generation,
    kind: "batches",
    highWatermark,
    logStart,
    chunks,
    byteLength,
  };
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
