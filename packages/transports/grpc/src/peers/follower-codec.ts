// Codec for follower-to-leader replication messages. It is custom because a follower reports
// progress after every fsync.

import type { FollowerEntry, FollowerMessage } from "@varve/api";
import { appended, ClusterError, type Offset, type TopicIds } from "@varve/model";
import { replicationEntriesMax } from "../limits.ts";
import { WireReader } from "../wire/wire-reader.ts";
import { type EncodedMessage, WireWriter } from "../wire/wire-writer.ts";
import { readFailure } from "./failure-codec.ts";
import { malformed, readOffset, SubjectReader, writeSubject } from "./subject-codec.ts";

/** Protobuf tags: field number * 8 + wire type. The initial `Hello` is handled in handshake.ts. */
const messageTag = { failure: 18, entries: 26, creditBytes: 32 } as const;
const entryTag = { position: 42, progress: 50, leave: 58 } as const;
const positionTag = { lastEpoch: 8, logEnd: 16, durableEnd: 24, logStart: 32, cleanedOffset: 40 } as const;
const progressTag = { logEnd: 8, durableEnd: 16, logStart: 24, cleanedOffset: 32 } as const;

/**
 * Splits a follower's replication message into parts of at most `replicationEntriesMax` entries. The first part
 * carries the flow-control credit.
 */
export function splitFollowerMessage(message: FollowerMessage): readonly FollowerMessage[] {
  const { entries, creditBytes } = message;
  if (entries.length <= replicationEntriesMax) return [message];
  const parts: FollowerMessage[] = [];
  for (let at = 0; at < entries.length; at += replicationEntriesMax) {
    parts.push({ entries: entries.slice(at, at + replicationEntriesMax), creditBytes: at === 0 ? creditBytes : 0 });
  }
  return parts;
}

export function encodeFollowerMessage({ entries, creditBytes }: FollowerMessage, topicIds: TopicIds): EncodedMessage {
  const writer = new WireWriter();
  for (const entry of entries) {
    const entryStart = writer.enter(messageTag.entries);
    writeSubject(writer, entry, topicIds);
    const bodyStart = writer.enter(entryTag[entry.kind]);
    writeBody(writer, entry);
    writer.leave(bodyStart);
    writer.leave(entryStart);
  }
  if (creditBytes !== 0) writer.int64(messageTag.creditBytes, creditBytes);
  return writer.finish();
}

function writeBody(writer: WireWriter, entry: FollowerEntry): void {
  if (entry.kind === "leave") return;
  if (entry.kind === "position" && entry.lastEpoch !== undefined) writer.int64(positionTag.lastEpoch, entry.lastEpoch);
  const tags = entry.kind === "position" ? positionTag : progressTag;
  writer.int64(tags.logEnd, entry.logEnd);
  writer.int64(tags.durableEnd, entry.durableEnd);
  if (entry.logStart !== undefined) writer.int64(tags.logStart, entry.logStart);
  if (entry.cleanedOffset !== undefined) writer.int64(tags.cleanedOffset, entry.cleanedOffset);
}

/**
 * Decodes a follower's replication message.
 * @returns a `ClusterError` if the follower is closing the stream with an error.
 * @throws {ClusterError} INVALID_REQUEST for a malformed message.
 */
export function decodeFollowerMessage(message: Uint8Array, topicIds: TopicIds): FollowerMessage | ClusterError {
  const reader = new WireReader(message);
  const subject = new SubjectReader(topicIds);
  let entries: FollowerEntry[] = [];
  let creditBytes = 0;
  while (reader.more) {
    const tag = reader.tag();
    switch (tag) {
      case messageTag.entries: {
        if (entries.length === replicationEntriesMax) {
          throw new ClusterError(
            "INVALID_REQUEST",
            `more than ${replicationEntriesMax} entries in a replication message`,
          );
        }
        const outer = reader.enter();
        entries = appended(entries, decodeEntry(reader, subject));
        reader.leave(outer);
        break;
      }
      case messageTag.creditBytes: {
        // Clamp a grant beyond 2^53 instead of rejecting it.
        const granted = reader.uint64();
        creditBytes = Number.isNaN(granted) ? Number.MAX_SAFE_INTEGER : granted;
        break;
      }
      case messageTag.failure: {
        reader.enter();
        const { code, message: reason } = readFailure(reader);
        return new ClusterError(code, reason);
      }
      default:
        reader.skip(tag);
    }
  }
  return { entries, creditBytes };
}

function decodeEntry(reader: WireReader, subject: SubjectReader): FollowerEntry {
  subject.reset();
  let kind: FollowerEntry["kind"] | undefined;
  let lastEpoch: number | undefined;
  let logEnd = 0 as Offset;
  let durableEnd = 0 as Offset;
  let logStart: Offset | undefined;
  let cleanedOffset: Offset | undefined;
  while (reader.more) {
    const tag = reader.tag();
    if (subject.readField(reader, tag)) continue;
    if (tag !== entryTag.position && tag !== entryTag.progress && tag !== entryTag.leave) {
      reader.skip(tag);
      continue;
    }
    kind = tag === entryTag.position ? "position" : tag === entryTag.progress ? "progress" : "leave";
    const tags = kind === "position" ? positionTag : progressTag;
    const outer = reader.enter();
    while (reader.more) {
      const field = reader.tag();
      if (kind === "leave") reader.skip(field);
      else if (field === tags.logEnd) logEnd = readOffset(reader, "log_end");
      else if (field === tags.durableEnd) durableEnd = readOffset(reader, "durable_end");
      else if (field === tags.logStart) logStart = readOffset(reader, "log_start");
      else if (field === tags.cleanedOffset) cleanedOffset = readOffset(reader, "cleaned_offset");
      else if (kind === "position" && field === positionTag.lastEpoch) lastEpoch = reader.int32();
      else reader.skip(field);
    }
    reader.leave(outer);
  }
  const id = subject.id();
  const { leaderEpoch, generation } = subject;
  const ends = {
    logEnd,
    durableEnd,
    ...(logStart === undefined ? {} : { logStart }),
    ...(cleanedOffset === undefined ? {} : { cleanedOffset }),
  };
  switch (kind) {
    case "position":
      return { id, leaderEpoch, generation, kind, lastEpoch, ...ends };
    case "progress":
      return { id, leaderEpoch, generation, kind, ...ends };
    case "leave":
      return { id, leaderEpoch, generation, kind };
    case undefined:
      throw malformed("unknown kind");
  }
}
