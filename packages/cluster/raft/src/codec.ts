// Binary encoding of Raft messages and entries: fixed big-endian fields. Decoding checks every
// length, since the peer may be faulty or run another version.

import { ClusterError, decodeUtf8, encodeUtf8, type NodeId } from "@varve/model";
import type { Configuration } from "./configuration.ts";
import type { Entry, EntryContent, Snapshot } from "./entry.ts";
import type { Message, MessageBody } from "./message.ts";
import { RaftReader, RaftWriter } from "./wire-bytes.ts";

const formatVersion = 2;
/** Bounds a decoded member count before allocation. */
const membersMax = 1_000;

/** The kinds of Raft message. A kind's position is its wire number, so only append to this list. */
const messageKinds = [
  "pre-vote-request",
  "pre-vote-response",
  "vote-request",
  "vote-response",
  "append",
  "append-accepted",
  "append-rejected",
  "heartbeat",
  "heartbeat-response",
  "snapshot",
  "read-request",
  "read-response",
  "timeout-now",
  "term-is-over",
  "state-request",
  "state-response",
] as const satisfies readonly MessageBody["kind"][];

const contentKinds = ["empty", "payload", "configuration"] as const satisfies readonly EntryContent["kind"][];

/** Encodes a Raft message: version u8, kind u8, from u32, to u32, term u64, body. */
export function encodeMessage(message: Message): Uint8Array {
  const writer = new RaftWriter();
  writer.int8(formatVersion);
  writer.int8(messageKinds.indexOf(message.kind));
  writer.int32(message.from);
  writer.int32(message.to);
  writer.uint64(message.term);
  writeBody(writer, message);
  return writer.toBytes();
}

/**
 * Decodes a Raft message.
 * @throws {ClusterError} INVALID_REQUEST for malformed or trailing bytes; UNSUPPORTED_VERSION.
 */
export function decodeMessage(bytes: Uint8Array): Message {
  const reader = new RaftReader(bytes);
  const version = reader.uint8();
  if (version !== formatVersion)
    throw new ClusterError(
      "UNSUPPORTED_VERSION",
      `unsupported Raft message version ${version}; this node supports ${formatVersion}`,
    );
  const kind = messageKinds[reader.uint8()];
  if (kind === undefined) throw new ClusterError("INVALID_REQUEST", "unknown kind of Raft message");
  const envelope = { from: reader.uint32(), to: reader.uint32(), term: reader.uint64() };
  const message = { ...envelope, ...readBody(reader, kind) };
  reader.end();
  return message;
}

/** Encodes an entry's content: kind u8, then the payload or configuration. The caller stores index and term. */
export function encodeContent(content: EntryContent): Uint8Array {
  const writer = new RaftWriter();
  writer.int8(contentKinds.indexOf(content.kind));
  if (content.kind === "payload") writer.raw(content.bytes);
  if (content.kind === "configuration") writeConfiguration(writer, content.configuration);
  return writer.toBytes();
}

/**
 * Decodes an entry's content.
 * @throws {ClusterError} INVALID_REQUEST.
 */
export function decodeContent(bytes: Uint8Array): EntryContent {
  const reader = new RaftReader(bytes);
  const kind = contentKinds[reader.uint8()];
  if (kind === undefined) throw new ClusterError("INVALID_REQUEST", "unknown kind of Raft entry");
  if (kind === "payload") return { kind, bytes: reader.rest() };
  const content: EntryContent =
    kind === "empty" ? { kind } : { kind, configuration: readConfiguration(reader, "perhaps without addresses") };
  reader.end();
  return content;
}

function writeBody(writer: RaftWriter, body: MessageBody): void {
  switch (body.kind) {
    case "pre-vote-request":
      writer.uint64(body.lastIndex);
      return writer.uint64(body.lastTerm);
    case "vote-request":
      writer.uint64(body.lastIndex);
      writer.uint64(body.lastTerm);
      return writer.flag(body.isTransfer);
    case "pre-vote-response":
    case "vote-response":
      return writer.flag(body.granted);
    case "append":
      writer.uint64(body.prevIndex);
      writer.uint64(body.prevTerm);
      writer.uint64(body.commitIndex);
      writer.int32(body.entries.length);
      for (const entry of body.entries) writeEntry(writer, entry);
      return;
    case "append-accepted":
      return writer.uint64(body.matchIndex);
    case "append-rejected":
      writer.uint64(body.prevIndex);
      writer.uint64(body.hintIndex);
      return writer.uint64(body.hintTerm);
    case "heartbeat":
      writer.uint64(body.commitIndex);
      return writer.uint64(body.round);
    case "heartbeat-response":
      return writer.uint64(body.round);
    case "snapshot":
      return writeSnapshot(writer, body.snapshot);
    case "read-request":
      return writer.uint64(body.context);
    case "read-response":
      writer.uint64(body.context);
      return writer.uint64(body.index);
    case "timeout-now":
    case "term-is-over":
      return;
    case "state-request":
      return writer.uint64(body.context);
    case "state-response":
      writer.uint64(body.context);
      writer.uint64(body.lastIndex);
      writer.uint64(body.lastTerm);
      writer.flag(body.isLeader);
      writer.flag(body.hasLost);
      writer.int8(body.configurations.length);
      for (const configuration of body.configurations) writeConfiguration(writer, configuration);
      return;
  }
}

function readBody(reader: RaftReader, kind: MessageBody["kind"]): MessageBody {
  switch (kind) {
    case "pre-vote-request":
      return { kind, lastIndex: reader.uint64(), lastTerm: reader.uint64() };
    case "vote-request":
      return { kind, lastIndex: reader.uint64(), lastTerm: reader.uint64(), isTransfer: reader.flag() };
    case "pre-vote-response":
    case "vote-response":
      return { kind, granted: reader.flag() };
    case "append": {
      const [prevIndex, prevTerm, commitIndex] = [reader.uint64(), reader.uint64(), reader.uint64()];
      return { kind, prevIndex, prevTerm, commitIndex, entries: readEntries(reader, prevIndex) };
    }
    case "append-accepted":
      return { kind, matchIndex: reader.uint64() };
    case "append-rejected":
      return { kind, prevIndex: reader.uint64(), hintIndex: reader.uint64(), hintTerm: reader.uint64() };
    case "heartbeat":
      return { kind, commitIndex: reader.uint64(), round: reader.uint64() };
    case "heartbeat-response":
      return { kind, round: reader.uint64() };
    case "snapshot":
      return { kind, snapshot: readSnapshot(reader) };
    case "read-request":
      return { kind, context: reader.uint64() };
    case "read-response":
      return { kind, context: reader.uint64(), index: reader.uint64() };
    case "timeout-now":
    case "term-is-over":
      return { kind };
    case "state-request":
      return { kind, context: reader.uint64() };
    case "state-response": {
      const [context, lastIndex, lastTerm] = [reader.uint64(), reader.uint64(), reader.uint64()];
      const [isLeader, hasLost] = [reader.flag(), reader.flag()];
      const configurations = Array.from({ length: reader.uint8() }, () => readConfiguration(reader));
      return { kind, context, lastIndex, lastTerm, isLeader, hasLost, configurations };
    }
  }
}

/** Writes an entry: term u64, length u32, content. The index is implied by the position. */
function writeEntry(writer: RaftWriter, { term, content }: Entry): void {
  writer.uint64(term);
  writer.bytes(encodeContent(content));
}

/**
 * Reads the entries of an append. Their terms are validated later, in message-checks.ts.
 * @throws {ClusterError} INVALID_REQUEST.
 */
function readEntries(reader: RaftReader, prevIndex: number): readonly Entry[] {
  const count = reader.uint32();
  if (!Number.isSafeInteger(prevIndex + count))
    throw new ClusterError("INVALID_REQUEST", `${count} entries after index ${prevIndex} overflow the index range`);
  const entries: Entry[] = [];
  for (let at = 0; at < count; at++)
    entries.push({ index: prevIndex + 1 + at, term: reader.uint64(), content: decodeContent(reader.bytes()) });
  return entries;
}

/** Writes a snapshot: index u64, term u64, configuration, count u32, then length u32 and bytes of each part. */
function writeSnapshot(writer: RaftWriter, { index, term, configuration, parts }: Snapshot): void {
  writer.uint64(index);
  writer.uint64(term);
  writeConfiguration(writer, configuration);
  writer.int32(parts.length);
  for (const part of parts) writer.bytes(part);
}

function readSnapshot(reader: RaftReader): Snapshot {
  const [index, term] = [reader.uint64(), reader.uint64()];
  const configuration = readConfiguration(reader);
  const count = reader.uint32();
  const parts: Uint8Array[] = [];
  for (let at = 0; at < count; at++) parts.push(reader.bytes());
  return { index, term, configuration, parts };
}

/**
 * Writes a configuration. Voters and learners each have a count u32, then u32 for each; addresses have a count
 * u32, then u32 and UTF-8 with its length u32 for each.
 */
function writeConfiguration(writer: RaftWriter, { voters, learners, addresses = new Map() }: Configuration): void {
  for (const nodes of [voters, learners]) {
    writer.int32(nodes.length);
    for (const node of nodes) writer.int32(node);
  }
  writer.int32(addresses.size);
  for (const [node, address] of addresses) {
    writer.int32(node);
    writer.bytes(encodeUtf8(address));
  }
}

/**
 * Reads a configuration.
 * @throws {ClusterError} INVALID_REQUEST if malformed or a node is listed twice.
 */
function readConfiguration(reader: RaftReader, how: "whole" | "perhaps without addresses" = "whole"): Configuration {
  const readList = <Item>(readItem: () => Item): readonly Item[] => {
    const count = reader.uint32();
    if (count > membersMax) throw new ClusterError("INVALID_REQUEST", `too many quorum members: ${count}`);
    return Array.from({ length: count }, readItem);
  };
  const node = (): NodeId => reader.uint32();
  const [voters, learners] = [readList(node), readList(node)];
  const all = [...voters, ...learners];
  if (new Set(all).size < all.length)
    throw new ClusterError("INVALID_REQUEST", `members ${all.join(", ")}: a node is listed twice`);
  // Entries written before membership changes were supported have no addresses.
  const addresses =
    how !== "whole" && reader.remaining === 0 ? [] : readList(() => [node(), decodeUtf8(reader.bytes())] as const);
  return addresses.length === 0 ? { voters, learners } : { voters, learners, addresses: new Map(addresses) };
}
