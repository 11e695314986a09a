// The catalog table of retained messages. This is a stored format: docs/formats/mqtt-sessions.md.

import type { CatalogChange, CatalogEntry, CatalogOwner, CatalogTable } from "@varve/api";
import { ByteWriter, ClusterError, decodeUtf8, encodeUtf8, type TopicId } from "@varve/model";
import type { Qos } from "../codec/index.ts";
import { encodePropertyList, readProperties, writeBinary } from "../codec/properties.ts";
import { PacketReader } from "../codec/reader.ts";
import type { Message } from "../mapping/index.ts";

/**
 * The table of retained messages in the cluster's key-value store. It has one partition, so that a write can batch
 * any topics and a filter reads one sorted range.
 */
export const retainedTable: CatalogTable = {
  name: "mqtt-retained-messages",
  shardBy: "table",
  entriesMax: 250_000,
  bytesMax: 268_435_456,
};

/** The longest topic name of a retained message. Its key has one code point per byte, so up to twice this size. */
export const retainedTopicBytesMax = 2_048;
/**
 * The most bytes of a retained message's payload and properties. With the rest of its entry, it must fit in one
 * write to the key-value store.
 */
export const retainedMessageBytesMax = 2_000_000;

/**
 * The Varve topic to which a retained message was also appended as a record. That topic's ACLs apply to the
 * retained message, which is deleted with the topic.
 */
export interface HomeTopic {
  readonly name: string;
  readonly topicId: TopicId;
}

export type RetainedChange = Extract<CatalogChange, { kind: "put" | "delete" }>;

const formatVersion = 1;

/**
 * The key after which the keys of all retained messages sort in their table, since no MQTT topic has a NUL. The
 * table's other keys sort before it.
 */
export const keysStart = "\0~";

/**
 * A write of an empty marker entry that is added to every write of retained messages, so that the marker's version
 * is always that of the latest write.
 */
export const versionMarker: CatalogChange = { kind: "put", key: "\0", value: new Uint8Array(0) };

/**
 * Returns a change that makes a write fail once its node is fenced, so that a delayed write cannot replace a newer
 * message.
 */
export function fenceOf(owner: CatalogOwner): CatalogChange {
  return { kind: "put", key: `\0${owner.nodeId}`, value: new Uint8Array(0), owner: { ...owner, onFenced: "delete" } };
}

/**
 * Estimates the size of a retained message's entry.
 * @returns an error if the message is too large.
 */
export function measure({ topic, payload, properties, publisher = "" }: Message): number | ClusterError {
  if (topic.length > retainedTopicBytesMax) return tooLarge("topic", topic.length, retainedTopicBytesMax);
  const bytes = payload.length === 0 ? 0 : payload.length + encodePropertyList(properties).length;
  if (bytes > retainedMessageBytesMax) return tooLarge("payload and properties", bytes, retainedMessageBytesMax);
  return bytes + 2 * topic.length + 3 * publisher.length;
}

/** Builds the key-value change that stores a retained message. An empty payload deletes it instead (MQTT-3.3.1-6). */
export function changeOf(message: Message, user: string, home: HomeTopic): RetainedChange {
  const { topic, payload, qos, properties, expiresAtMs, publisher = "" } = message;
  if (payload.length === 0) return { kind: "delete", key: topic };
  const list = encodePropertyList(properties);
  const writer = new ByteWriter();
  writer.int8(formatVersion);
  for (const text of [user, home.name, home.topicId, publisher]) writeBinary(writer, encodeUtf8(text));
  writer.int8(qos);
  writer.unsignedVarint(list.length);
  writer.raw(list);
  writer.raw(payload);
  return { kind: "put", key: topic, value: writer.toBytes(), expiresAtMs };
}

function tooLarge(what: string, bytes: number, bytesMax: number): ClusterError {
  const message = `a retained message may have ${bytesMax} bytes of ${what}, but this one has ${bytes}`;
  return new ClusterError("MESSAGE_TOO_LARGE", message);
}

/** Reads the user who published a stored retained message. Every version of the format starts with that field. */
export function userOf(value: Uint8Array): string {
  // A name from a token or a certificate need not be an MQTT string.
  return decodeUtf8(new PacketReader(value, 1).binary());
}

/** Reads which Varve topic has a retained message's record. Undefined if another release's format is in the entry. */
export function homeOf(value: Uint8Array): HomeTopic | undefined {
  const reader = new PacketReader(value);
  return reader.uint8() === formatVersion ? readHome(reader) : undefined;
}

function readHome(reader: PacketReader): HomeTopic {
  reader.binary();
  return { name: reader.subject("the topic"), topicId: reader.subject("the topic id") as TopicId };
}

/** Decodes a stored retained message. Call it only if `homeOf` can read the entry. */
export function messageOfEntry({ key, value, expiresAtMs }: CatalogEntry): Message {
  const reader = new PacketReader(value, 1);
  readHome(reader);
  const publisher = reader.text("the client id") || undefined;
  const qos = reader.uint8() as Qos;
  const properties = readProperties(reader, "PUBLISH");
  return { topic: key, payload: reader.view(reader.remaining), qos, retain: true, properties, expiresAtMs, publisher };
}
