// Binary encoding of Raft messages and entries: fixed big-endian fields. Decoding checks every
// length, since the peer may be faulty or run another version.

import { ClusterError, type NodeId } from "@varve/model";
import type { Configuration } from "./configuration.ts";
import type { Entry, EntryContent, Snapshot } from "./entry.ts";
import type { Message, MessageBody } from "./message.ts";
import { ByteReader, ByteWriter } from "./wire-bytes.ts";

const formatVersion = 2;
/** Bounds a decoded member count before allocation. */
const membersMax = 1_000;

/** A kind's position is its wire number, so only append to this list. */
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

/** Layout: version u8, kind u8, from u32, to u32, term u64, body. */
export function encodeMessage(message: Message): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(formatVersion);
  writer.u8(messageKinds.indexOf(message.kind));
  writer.u32(message.from);
  writer.u32(message.to);
  writer.u64(message.term);
  writeBody(writer, message);
  return writer.finish();
}

/** @throws {ClusterError} INVALID_REQUEST for malformed or trailing bytes; UNSUPPORTED_VERSION. */
export function decodeMessage(bytes: Uint8Array): Message {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== formatVersion)
    throw new ClusterError("UNSUPPORTED_VERSION", `unsupported Raft message version ${version}; this node supports ${formatVersion}`);
  const kind = messageKinds[reader.u8()];
  if (kind === undefined) throw new ClusterError("INVALID_REQUEST", "unknown kind of Raft message");
  const envelope = { from: reader.u32(), to: reader.u32(), term: reader.u64() };
  const message = { ...envelope, ...readBody(reader, kind) };
  reader.end();
  return message;
}

/** Layout: kind u8, then the payload or configuration. The caller stores index and term. */
export function encodeContent(content: EntryContent): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(contentKinds.indexOf(content.kind));
  if (content.kind === "payload") writer.raw(content.bytes);
  if (content.kind === "configuration") writeConfiguration(writer, content.configuration);
  return writer.finish();
}

/** @throws {ClusterError} INVALID_REQUEST. */
export function decodeContent(bytes: Uint8Array): EntryContent {
  const reader = new ByteReader(bytes);
  const kind = contentKinds[reader.u8()];
  if (kind === undefined) throw new ClusterError("INVALID_REQUEST", "unknown kind of Raft entry");
  if (kind === "payload") return { kind, bytes: reader.rest() };
  const content: EntryContent =
    kind === "empty" ? { kind } : { kind, configuration: readConfiguration(reader, "perhaps without addresses") };
  reader.end();
  return content;
}

function writeBody(writer: ByteWriter, body: MessageBody): void {
  switch (body.kind) {
    case "pre-vote-request":
      writer.u64(body.lastIndex);
      return writer.u64(body.lastTerm);
    case "vote-request":
      writer.u64(body.lastIndex);
      writer.u64(body.lastTerm);
      return writer.flag(body.isTransfer);
    case "pre-vote-response":
    case "vote-response":
      return writer.flag(body.granted);
    case "append":
      writer.u64(body.prevIndex);
      writer.u64(body.prevTerm);
      writer.u64(body.commitIndex);
      writer.u32(body.entries.length);
      for (const entry of body.entries) writeEntry(writer, entry);
      return;
    case "append-accepted":
      return writer.u64(body.matchIndex);
    case "append-rejected":
      writer.u64(body.prevIndex);
      writer.u64(body.hintIndex);
      return writer.u64(body.hintTerm);
    case "heartbeat":
      writer.u64(body.commitIndex);
      return writer.u64(body.round);
    case "heartbeat-response":
      return writer.u64(body.round);
    case "snapshot":
      return writeSnapshot(writer, body.snapshot);
    case "read-request":
      return writer.u64(body.context);
    case "read-response":
      writer.u64(body.context);
      return writer.u64(body.index);
    case "timeout-now":
    case "term-is-over":
      return;
    case "state-request":
      return writer.u64(body.context);
    case "state-response":
      writer.u64(body.context);
      writer.u64(body.lastIndex);
      writer.u64(body.lastTerm);
      writer.flag(body.isLeader);
      writer.flag(body.hasLost);
      writer.u8(body.configurations.length);
      for (const configuration of body.configurations) writeConfiguration(writer, configuration);
      return;
  }
}

function readBody(reader: ByteReader, kind: MessageBody["kind"]): MessageBody {
  switch (kind) {
    case "pre-vote-request":
      return { kind, lastIndex: reader.u64(), lastTerm: reader.u64() };
    case "vote-request":
      return { kind, lastIndex: reader.u64(), lastTerm: reader.u64(), isTransfer: reader.flag() };
    case "pre-vote-response":
    case "vote-response":
      return { kind, granted: reader.flag() };
    case "append": {
      const [prevIndex, prevTerm, commitIndex] = [reader.u64(), reader.u64(), reader.u64()];
      return { kind, prevIndex, prevTerm, commitIndex, entries: readEntries(reader, prevIndex) };
    }
    case "append-accepted":
      return { kind, matchIndex: reader.u64() };
    case "append-rejected":
      return { kind, prevIndex: reader.u64(), hintIndex: reader.u64(), hintTerm: reader.u64() };
    case "heartbeat":
      return { kind, commitIndex: reader.u64(), round: reader.u64() };
    case "heartbeat-response":
      return { kind, round: reader.u64() };
    case "snapshot":
      return { kind, snapshot: readSnapshot(reader) };
    case "read-request":
      return { kind, context: reader.u64() };
    case "read-response":
      return { kind, context: reader.u64(), index: reader.u64() };
    case "timeout-now":
    case "term-is-over":
      return { kind };
    case "state-request":
      return { kind, context: reader.u64() };
    case "state-response": {
      const [context, lastIndex, lastTerm] = [reader.u64(), reader.u64(), reader.u64()];
      const [isLeader, hasLost] = [reader.flag(), reader.flag()];
      const configurations = Array.from({ length: reader.u8() }, () => readConfiguration(reader));
      return { kind, context, lastIndex, lastTerm, isLeader, hasLost, configurations };
    }
  }
}

/** Layout: term u64, length u32, content. The index is implied by the position. */
function writeEntry(writer: ByteWriter, { term, content }: Entry): void {
  writer.u64(term);
  writer.bytes(encodeContent(content));
}

/**
 * Terms are validated later, in message-checks.ts.
 * @throws {ClusterError} INVALID_REQUEST.
 */
function readEntries(reader: ByteReader, prevIndex: number): readonly Entry[] {
  const count = reader.u32();
  if (!Number.isSafeInteger(prevIndex + count))
    throw new ClusterError("INVALID_REQUEST", `${count} entries after index ${prevIndex} overflow the index range`);
  const entries: Entry[] = [];
  for (let at = 0; at < count; at++)
    entries.push({ index: prevIndex + 1 + at, term: reader.u64(), content: decodeContent(reader.bytes()) });
  return entries;
}

/** index u64, term u64, configuration, count u32, then length u32 and bytes of each part. */
function writeSnapshot(writer: ByteWriter, { index, term, configuration, parts }: Snapshot): void {
  writer.u64(index);
  writer.u64(term);
  writeConfiguration(writer, configuration);
  writer.u32(parts.length);
  for (const part of parts) writer.bytes(part);
}

function readSnapshot(reader: ByteReader): Snapshot {
  const [index, term] = [reader.u64(), reader.u64()];
  const configuration = readConfiguration(reader);
  const count = reader.u32();
  const parts: Uint8Array[] = [];
  for (let at = 0; at < count; at++) parts.push(reader.bytes());
  return { index, term, configuration, parts };
}

/** Voters and learners, each: count u32, then u32 for each; addresses: count u32, then u32 and UTF-8 with its length u32 for each. */
function writeConfiguration(writer: ByteWriter, { voters, learners, addresses = new Map() }: Configuration): void {
  for (const nodes of [voters, learners]) {
    writer.u32(nodes.length);
    for (const node of nodes) writer.u32(node);
  }
  writer.u32(addresses.size);
  for (const [node, address] of addresses) {
    writer.u32(node);
    writer.bytes(new TextEncoder().encode(address));
  }
}

/** @throws {ClusterError} INVALID_REQUEST if malformed or a node is listed twice. */
function readConfiguration(reader: ByteReader, how: "whole" | "perhaps without addresses" = "whole"): Configuration {
  const readList = <Item>(readItem: () => Item): readonly Item[] => {
    const count = reader.u32();
    if (count > membersMax) throw new ClusterError("INVALID_REQUEST", `too many quorum members: ${count}`);
    return Array.from({ length: count }, readItem);
  };
  const node = (): NodeId => reader.u32();
  const [voters, learners] = [readList(node), readList(node)];
  const all = [...voters, ...learners];
  if (new Set(all).size < all.length) throw new ClusterError("INVALID_REQUEST", `members ${all.join(", ")}: a node is listed twice`);
  // Entries written before membership changes were supported have no addresses.
  const addresses = how !== "whole" && reader.isAtEnd ? [] : readList(() => [node(), new TextDecoder().decode(reader.bytes())] as const);
  return addresses.length === 0 ? { voters, learners } : { voters, learners, addresses: new Map(addresses) };
}
