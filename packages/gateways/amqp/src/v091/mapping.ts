// Turns published content into the shared model's message, and a message into the properties of a delivery.

import {
  type Death,
  deathHeaders,
  type HeaderTable,
  type Message,
  type MessageProperties,
} from "@varve/gateway-exchanges";
import { AmqpError, preconditionFailed } from "./errors.ts";
import { frameBytesMax } from "./limits.ts";
import { type ContentProperties, changeProperties, encodeProperties, readProperties } from "./properties.ts";
import { encodedBytesOf, fieldOf, isKind } from "./tables.ts";
import { frameOverheadBytes } from "./wire.ts";

/** The pseudo-queue of direct reply-to. */
export const replyQueueName = "amq.rabbitmq.reply-to";
/** The most bytes of properties that fit into a content header frame, after its class, weight and body size. */
const propertyBytesMax = frameBytesMax - 12;
const noHeaders: HeaderTable = [];
const readPublished = rememberingReader();
const readStored = rememberingReader();

/** A complete published message: the `basic.publish` method with its properties and body. */
export interface Publication {
  readonly name: "basic.publish";
  readonly exchange: string;
  readonly routingKey: string;
  readonly isMandatory: boolean;
  /** The message's properties, encoded as in the content header frame. */
  readonly properties: Uint8Array;
  readonly body: Uint8Array;
}

/**
 * Converts a `basic.publish` to the protocol-neutral message that exchanges route.
 * @param user the only `user_id` that the message may have.
 * @param replyAddress the address of the channel's direct reply-to consumer.
 * @throws {AmqpError}
 */
export function messageOfPublication(
  publication: Publication,
  user: string,
  replyAddress: string | undefined,
): Message {
  const { exchange, routingKey, body } = publication;
  let bytes = publication.properties;
  let { properties, headers, expiration } = readPublished(bytes);
  if (expiration !== undefined && properties.ttlMs === undefined)
    throw preconditionFailed(`invalid expiration '${expiration}': it must be a whole number of milliseconds`);
  if (properties.userId !== undefined && properties.userId !== user)
    throw preconditionFailed(`user_id property set to '${properties.userId}' but authenticated user was '${user}'`);
  if (properties.replyTo === replyQueueName) {
    if (replyAddress === undefined) throw preconditionFailed("fast reply consumer does not exist");
    properties = { ...properties, replyTo: replyAddress };
    bytes = changeProperties(bytes, { replyTo: replyAddress });
  }
  let moreRoutingKeys: string[] | undefined;
  if (headers.some(isCopyHeader)) {
    moreRoutingKeys = [...routingKeysIn(headers, "CC"), ...routingKeysIn(headers, "BCC")];
    headers = headers.filter(([name]) => name !== "BCC");
    bytes = changeProperties(bytes, { removedHeaders: ["BCC"] });
  }
  return { body, exchange, routingKey, moreRoutingKeys, properties, headers, original: { protocol: "amqp091", bytes } };
}

/** Returns a memoized `readProperties`, which reuses its last result when it gets the same array again. */
function rememberingReader(): typeof readProperties {
  let lastBytes: Uint8Array | undefined;
  let last: ContentProperties;
  return (bytes) => {
    if (bytes !== lastBytes) last = readProperties(bytes);
    lastBytes = bytes;
    return last;
  };
}

function isCopyHeader([name]: HeaderTable[number]): boolean {
  return name === "CC" || name === "BCC";
}

function routingKeysIn(headers: HeaderTable, name: string): string[] {
  const value = fieldOf(headers, name);
  if (value === undefined) return [];
  if (!isKind(value, "list")) throw preconditionFailed(`invalid message: the header ${name} must be an array`);
  return value.items.filter((item) => typeof item === "string");
}

/**
 * Encodes the properties of a message for delivery.
 * @param earlierDeliveries becomes `x-delivery-count`, as on RabbitMQ's quorum queues.
 */
export function propertiesOfMessage(message: Message, earlierDeliveries: number, streamOffset?: number): Uint8Array {
  const { original, deaths, properties } = message;
  const isPlain = deaths === undefined && earlierDeliveries === 0 && streamOffset === undefined;
  const added = isPlain ? noHeaders : historyOf(deaths, earlierDeliveries, streamOffset);
  const sent = original?.protocol === "amqp091" ? checked(original.bytes) : undefined;
  // Only the record's header proves a user id.
  if (original === undefined || sent === undefined || sent.properties.userId !== properties.userId)
    return encodeWithinFrame(properties, withHeaders(message.headers, added));
  const dropsExpiration = sent.expiration !== undefined && properties.ttlMs === undefined;
  if (added.length === 0 && !dropsExpiration) return original.bytes;
  return changeProperties(original.bytes, { dropsExpiration, addedHeaders: added });
}

function historyOf(
  deaths: readonly Death[] | undefined,
  earlierDeliveries: number,
  streamOffset: number | undefined,
): HeaderTable {
  const headers = deathHeaders(deaths ?? []);
  if (earlierDeliveries > 0) headers.push(["x-delivery-count", BigInt(earlierDeliveries)]);
  if (streamOffset !== undefined) headers.push(["x-stream-offset", BigInt(streamOffset)]);
  return headers;
}

/** Merges two header tables. Headers in `added` replace those of the same name. */
function withHeaders(headers: HeaderTable, added: HeaderTable): HeaderTable {
  return [...headers.filter(([name]) => fieldOf(added, name) === undefined), ...added];
}

/**
 * Encodes a message's properties, leaving out the largest headers until the rest fits into a frame. Properties
 * cannot span frames, and a client that rejects a larger frame would get the message again and again.
 */
function encodeWithinFrame(properties: MessageProperties, headers: HeaderTable): Uint8Array {
  const whole = encodeProperties(properties, headers);
  let excessBytes = whole.length - (propertyBytesMax - frameOverheadBytes);
  if (excessBytes <= 0) return whole;
  const sized = headers.map((header) => ({ header, bytes: encodedBytesOf(header) }));
  const omitted = new Set<HeaderTable[number]>();
  for (const { header, bytes } of sized.sort((one, other) => other.bytes - one.bytes)) {
    if (excessBytes <= 0) break;
    omitted.add(header);
    excessBytes -= bytes;
  }
  const kept = headers.filter((header) => !omitted.has(header));
  return encodeProperties(properties, kept);
}

/**
 * Decodes a record's stored AMQP properties, or returns undefined if they are malformed or too large. Any producer
 * can write a record, and such properties would break the consumer's connection.
 */
function checked(bytes: Uint8Array): ContentProperties | undefined {
  if (bytes.length > propertyBytesMax) return undefined;
  try {
    return readStored(bytes);
  } catch (error) {
    if (error instanceof AmqpError) return undefined;
    throw error;
  }
}
