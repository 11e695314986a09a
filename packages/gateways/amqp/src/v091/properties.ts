// The properties in a content header: the flags, then the value of each property whose flag is set.

import type { HeaderTable, MessageProperties } from "@varve/gateway-exchanges";
import { AmqpError } from "./errors.ts";
import { readEntries, readValue, secondsOf, writeEntries, writeTable } from "./tables.ts";
import { Reader, Writer } from "./wire.ts";

const flag = {
  contentType: 0x8000,
  contentEncoding: 0x4000,
  headers: 0x2000,
  deliveryMode: 0x1000,
  priority: 0x0800,
  correlationId: 0x0400,
  replyTo: 0x0200,
  expiration: 0x0100,
  messageId: 0x0080,
  timestamp: 0x0040,
  type: 0x0020,
  userId: 0x0010,
  appId: 0x0008,
  clusterId: 0x0004,
} as const;
const persistentMode = 2;
const noHeaders: HeaderTable = [];
const writer = new Writer();

export interface ContentProperties {
  /** The decoded message properties. Their `ttlMs` is undefined if `expiration` is not a number. */
  readonly properties: MessageProperties;
  readonly headers: HeaderTable;
  readonly expiration: string | undefined;
}

/**
 * Decodes the properties of a content header. The result holds no view of the input.
 * @throws {AmqpError}
 */
export function readProperties(bytes: Uint8Array): ContentProperties {
  const reader = new Reader(bytes);
  const flags = reader.uint16();
  if ((flags & 3) !== 0) throw new AmqpError("FRAME_ERROR", "a content header has unknown property flags");
  const contentType = flags & flag.contentType ? reader.shortString("application/json") : undefined;
  const contentEncoding = flags & flag.contentEncoding ? reader.shortString() : undefined;
  const headers = flags & flag.headers ? readEntries(reader.nested()) : noHeaders;
  const isPersistent = flags & flag.deliveryMode ? reader.uint8() === persistentMode : undefined;
  const priority = flags & flag.priority ? reader.uint8() : undefined;
  const correlationId = flags & flag.correlationId ? reader.shortString() : undefined;
  const replyTo = flags & flag.replyTo ? reader.shortString() : undefined;
  const expiration = flags & flag.expiration ? reader.shortString() : undefined;
  const messageId = flags & flag.messageId ? reader.shortString() : undefined;
  const timestampMs = flags & flag.timestamp ? reader.longLong() * 1_000 : undefined;
  const type = flags & flag.type ? reader.shortString() : undefined;
  const userId = flags & flag.userId ? reader.shortString() : undefined;
  const appId = flags & flag.appId ? reader.shortString() : undefined;
  if (flags & flag.clusterId) reader.shortString();
  if (reader.remaining > 0) throw new AmqpError("FRAME_ERROR", "a content header has bytes after its properties");
  const properties: MessageProperties = {
    contentType,
    contentEncoding,
    correlationId,
    replyTo,
    messageId,
    type,
    userId,
    appId,
    timestampMs: Number.isSafeInteger(timestampMs) ? timestampMs : undefined,
    priority,
    isPersistent,
    ttlMs: expiration !== undefined && /^\d{1,15}$/.test(expiration) ? Number(expiration) : undefined,
  };
  return { properties, headers, expiration };
}

/** Encodes the properties of a content header. The result is a view of a larger buffer, which it keeps in memory. */
export function encodeProperties(properties: MessageProperties, headers: HeaderTable): Uint8Array {
  const { isPersistent, priority, timestampMs, ttlMs } = properties;
  let flags = 0;
  const has = <Value>(bit: number, value: Value | undefined): value is Value => {
    if (value !== undefined) flags |= bit;
    return value !== undefined;
  };
  const text = (bit: number, value: string | undefined) => {
    if (has(bit, value)) writer.shortString(value);
  };
  writer.short(0);
  text(flag.contentType, properties.contentType);
  text(flag.contentEncoding, properties.contentEncoding);
  if (has(flag.headers, headers[0])) writeTable(writer, headers);
  if (has(flag.deliveryMode, isPersistent)) writer.octet(isPersistent ? persistentMode : 1);
  if (has(flag.priority, priority)) writer.octet(priority);
  text(flag.correlationId, properties.correlationId);
  text(flag.replyTo, properties.replyTo);
  text(flag.expiration, ttlMs?.toString());
  text(flag.messageId, properties.messageId);
  if (has(flag.timestamp, timestampMs)) writer.longLong(secondsOf(timestampMs));
  text(flag.type, properties.type);
  text(flag.userId, properties.userId);
  text(flag.appId, properties.appId);
  return takeWithFlags(flags);
}

export interface PropertyChanges {
  readonly replyTo?: string | undefined;
  readonly dropsExpiration?: boolean;
  readonly removedHeaders?: readonly string[];
  /** Headers to add, which replace existing headers of the same name. */
  readonly addedHeaders?: HeaderTable;
}

/**
 * Applies changes to encoded properties, and copies the other fields verbatim so that none changes its type. The
 * result is a view of a larger buffer, which it keeps in memory.
 * @param bytes must be valid for `readProperties`.
 */
export function changeProperties(bytes: Uint8Array, changes: PropertyChanges): Uint8Array {
  const { replyTo, removedHeaders = [], addedHeaders = [] } = changes;
  const reader = new Reader(bytes);
  const present = reader.uint16();
  let flags = present | (addedHeaders.length > 0 ? flag.headers : 0) | (replyTo === undefined ? 0 : flag.replyTo);
  if (changes.dropsExpiration) flags &= ~flag.expiration;
  writer.short(0);
  for (const bit of Object.values(flag)) {
    const start = reader.position;
    if (present & bit) skipProperty(reader, bit);
    if ((flags & bit) === 0) continue;
    if (bit === flag.headers) {
      const mark = writer.startSized();
      for (const table = new Reader(bytes, start + 4, reader.position); table.remaining > 0;) {
        const entryStart = table.position;
        const name = table.shortString();
        readValue(table, 1);
        if (!removedHeaders.includes(name) && !addedHeaders.some(([added]) => added === name))
          writer.raw(bytes.subarray(entryStart, table.position));
      }
      writeEntries(writer, addedHeaders);
      writer.endSized(mark);
    } else if (bit === flag.replyTo && replyTo !== undefined) writer.shortString(replyTo);
    else writer.raw(bytes.subarray(start, reader.position));
  }
  return takeWithFlags(flags);
}

function skipProperty(reader: Reader, bit: number): void {
  if (bit === flag.headers) reader.advance(reader.uint32());
  else if (bit === flag.timestamp) reader.advance(8);
  else reader.advance(bit === flag.deliveryMode || bit === flag.priority ? 1 : reader.uint8());
}

function takeWithFlags(flags: number): Uint8Array {
  const bytes = writer.take();
  bytes[0] = flags >>> 8;
  bytes[1] = flags;
  return bytes;
}
