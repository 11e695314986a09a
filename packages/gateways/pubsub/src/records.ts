// Maps between Pub/Sub messages and records. Format: docs/formats/pubsub.md.

import type { ConsumerRecord } from "@varve/client";
import type { NamedRecord, RecordHeader } from "@varve/gateway";
import { deadLetterHeaderPrefix, encodeUtf8, exactTextOf, isoTimeOf, toBase64 } from "@varve/model";
import { invalidArgument, quoted } from "./errors.ts";
import { attributeKeyBytesMax, attributeValueBytesMax, orderingKeyBytesMax } from "./limits.ts";
import type { Subscription, Topic } from "./resources/registries.ts";
import type { pubsubMessage } from "./wire/messages.ts";
import type { Decoded } from "./wire/schema.ts";

export type Message = Decoded<typeof pubsubMessage>;

const generationHeader = "varve.via.pubsub.generation";
const reservedPrefix = "varve.";
const noBytes = new Uint8Array(0);
const noAttributes: ReadonlyMap<string, string> = new Map();
const paddedPartitions: string[] = [];

/**
 * Validates published messages, and converts them to records.
 * @throws {StatusError} INVALID_ARGUMENT
 */
export function toRecords(messages: readonly Message[], { topicId, attributes }: Topic): NamedRecord[] {
  const { generation } = attributes;
  const controlHeaders: RecordHeader[] = generation === 0 ? [] : [[generationHeader, `${topicId} ${generation}`]];
  return messages.map((message, at) => {
    const problem = problemWith(message);
    if (problem !== undefined) throw invalidArgument(`message ${at} ${problem}`);
    return { key: message.orderingKey || null, value: message.data, headers: [...message.attributes], controlHeaders };
  });
}

function problemWith({ data, attributes, orderingKey }: Message): string | undefined {
  if (data.length === 0 && attributes.size === 0) return "has neither data nor an attribute";
  if (exceeds(orderingKey, orderingKeyBytesMax)) return `has an ordering key of over ${orderingKeyBytesMax} bytes`;
  for (const [key, value] of attributes) {
    if (key === "" || exceeds(key, attributeKeyBytesMax))
      return `has an attribute whose key does not have 1 to ${attributeKeyBytesMax} bytes`;
    if (key.startsWith(reservedPrefix)) return `has the attribute ${quoted(key)}, but ${reservedPrefix}* is reserved`;
    if (exceeds(value, attributeValueBytesMax))
      return `has over ${attributeValueBytesMax} bytes in the attribute ${quoted(key)}`;
  }
  return undefined;
}

function exceeds(text: string, bytesMax: number): boolean {
  return text.length > bytesMax || (3 * text.length > bytesMax && encodeUtf8(text).length > bytesMax);
}

/** Derives a message id from a record's position. It is all digits, as Google's ids are, and unique within a topic. */
export function messageIdOf({ partition, offset }: { readonly partition: number; readonly offset: number }): string {
  paddedPartitions[partition] ??= String(partition).padStart(5, "0");
  return `${offset + 1}${paddedPartitions[partition]}`;
}

export function toMessage(record: ConsumerRecord): Message {
  return {
    data: record.value ?? noBytes,
    attributes: record.headers.length === 0 ? noAttributes : attributesOf(record),
    messageId: messageIdOf(record),
    publishTime: Math.max(0, record.timestamp),
    orderingKey: textOf(record.key),
  };
}

/**
 * Whether the record was published after the subscription's Pub/Sub topic was deleted and created again on the
 * same Varve topic.
 */
export function isOfLaterTopic({ headers }: ConsumerRecord, { topicId, attributes }: Subscription): boolean {
  const header = headers.length === 0 ? undefined : headers.findLast(({ key }) => key === generationHeader);
  if (header === undefined) return false;
  // A dead letter keeps the header of its own topic.
  const [id, generation] = textOf(header.value).split(" ");
  return id === topicId && Number(generation) > attributes.generation;
}

function attributesOf({ headers }: ConsumerRecord): ReadonlyMap<string, string> {
  const attributes = new Map<string, string>();
  let origin: Map<string, string> | undefined;
  for (const { key, value } of headers) {
    if (!key.startsWith(reservedPrefix)) attributes.set(key, textOf(value));
    else if (key.startsWith(deadLetterHeaderPrefix)) {
      origin ??= new Map();
      origin.set(key.slice(deadLetterHeaderPrefix.length), textOf(value));
    }
  }
  if (origin !== undefined) addDeadLetterAttributes(attributes, origin);
  return attributes;
}

function addDeadLetterAttributes(attributes: Map<string, string>, origin: ReadonlyMap<string, string>): void {
  const group = origin.get("group") ?? "";
  const [, project = "", subscription = group] = /^pubsub\.([^.]+)\.(.+)$/.exec(group) ?? [];
  const publishedMs = Math.max(0, Number.parseInt(origin.get("timestamp")?.slice(0, 14) ?? "", 10) || 0);
  attributes.set("CloudPubSubDeadLetterSourceDeliveryCount", origin.get("attempts") ?? "0");
  attributes.set("CloudPubSubDeadLetterSourceSubscription", subscription);
  attributes.set("CloudPubSubDeadLetterSourceSubscriptionProject", project);
  attributes.set("CloudPubSubDeadLetterSourceTopicPublishTime", isoTimeOf(publishedMs).replace("Z", "+00:00"));
}

/** Decodes bytes as a protobuf string, which must be UTF-8. Other bytes become base64. */
function textOf(bytes: Uint8Array | null): string {
  if (bytes === null) return "";
  return exactTextOf(bytes) ?? toBase64(bytes);
}
