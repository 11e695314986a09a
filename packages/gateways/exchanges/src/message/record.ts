// A message as a record, and any record as a message. Format: docs/formats/amqp-messages.md.

import type { ConsumerRecord } from "@varve/client";
import { amqpHeaders, decodeUtf8, messageHeaders, protocolHeaderPrefix, queueHeaders } from "@varve/model";
import { type Field, fieldOf, headerValueOf, typeOf } from "./header-values.ts";
import { type Death, type HeaderValue, type Message, type MessageProperties, withBody } from "./message.ts";

/**
 * The delivery options of one queue's copy of a message, derived from the message's properties and the queue's
 * arguments.
 */
export interface StoredRules {
  readonly expiresAtMs?: number | undefined;
  /** The job's priority. 0 is the same as none. */
  readonly priority?: number | undefined;
  readonly deliverAtMs?: number | undefined;
}

type Header = readonly [name: string, value: Field];

export interface MessageRecord {
  readonly key: string | null;
  readonly value: Uint8Array;
  readonly headers: readonly Header[];
}

const textProperties = [
  ["contentType", messageHeaders.contentType],
  ["correlationId", messageHeaders.correlationId],
  ["contentEncoding", amqpHeaders.contentEncoding],
  ["replyTo", amqpHeaders.replyTo],
  ["messageId", amqpHeaders.messageId],
  ["type", amqpHeaders.type],
  ["userId", amqpHeaders.userId],
  ["appId", amqpHeaders.appId],
  ["groupId", amqpHeaders.groupId],
] as const;

const numberProperties = [
  ["timestampMs", amqpHeaders.timestampMs],
  ["priority", amqpHeaders.priority],
  ["ttlMs", amqpHeaders.ttlMs],
  ["expiresAtMs", amqpHeaders.expiresAtMs],
] as const;

type Draft<Type> = { -readonly [Key in keyof Type]: Type[Key] };
type MessageDraft = Omit<Draft<Message>, "properties"> & { properties: Draft<MessageProperties> };

const empty = new Uint8Array(0);
const reasons: readonly unknown[] = ["rejected", "expired", "maxlen", "delivery_limit"] satisfies Death["reason"][];

const ignoredHeaders: readonly string[] = Object.values(queueHeaders);

/**
 * The decoders of the record headers that hold a message's properties, by header name. Each sets its field on the
 * message being decoded.
 */
const readers = new Map<string, (message: MessageDraft, value: Uint8Array) => unknown>([
  ...ignoredHeaders.map((name) => [name, () => {}] as const),
  ...textProperties.map(([property, name]) => [name, propertyReader(property, textOf)] as const),
  ...numberProperties.map(([property, name]) => [name, propertyReader(property, numberOf)] as const),
  [amqpHeaders.deliveryMode, propertyReader("isPersistent", (value) => value.length === 1 && value[0] === 0x32)],
  [amqpHeaders.exchange, (message, value) => (message.exchange = textOf(value))],
  [amqpHeaders.routingKey, (message, value) => (message.routingKey = textOf(value))],
  [amqpHeaders.deaths, (message, value) => (message.deaths = deathsOf(value))],
  [amqpHeaders.amqp091, (message, bytes) => (message.original = { protocol: "amqp091", bytes })],
  [amqpHeaders.amqp10, (message, bytes) => (message.original = { protocol: "amqp10", bytes })],
]);

const persistent: Header = [amqpHeaders.deliveryMode, "2"];
const transient: Header = [amqpHeaders.deliveryMode, "1"];

export function recordOf(message: Message, stored?: StoredRules): MessageRecord {
  const { properties, original, deaths } = message;
  const headers: Header[] = [];
  let types = "";
  for (const [name, value] of message.headers) {
    const isReserved = name.startsWith("varve.") || name === messageHeaders.contentType;
    headers.push([isReserved ? amqpHeaders.escaped + name : name, fieldOf(value)]);
    types += typeOf(value);
  }
  if (types !== "" && /[^s]/.test(types)) headers.push([amqpHeaders.types, types]);
  for (const [property, name] of textProperties)
    if (properties[property] !== undefined) headers.push([name, properties[property]]);
  for (const [property, name] of numberProperties)
    if (properties[property] !== undefined) headers.push([name, decimal(properties[property])]);
  if (properties.isPersistent !== undefined) headers.push(properties.isPersistent ? persistent : transient);
  if (message.exchange !== "") headers.push([amqpHeaders.exchange, message.exchange]);
  headers.push([amqpHeaders.routingKey, message.routingKey]);
  if (deaths !== undefined) headers.push([amqpHeaders.deaths, JSON.stringify(deaths)]);
  if (original !== undefined) headers.push([amqpHeaders[original.protocol], original.bytes]);
  const record = { key: properties.groupId ?? null, value: message.body, headers };
  return stored === undefined ? record : copyOf(record, stored);
}

/**
 * Builds the record that stores a message in one queue, from the message's encoded `record` and that queue's
 * delivery options. It shares what it can with `record`, so a fan-out encodes its message once.
 * @param target a header that names the queue.
 */
export function copyOf(record: MessageRecord, stored: StoredRules, target?: Header): MessageRecord {
  const headers: Header[] = target === undefined ? [] : [target];
  if (stored.expiresAtMs !== undefined) headers.push([queueHeaders.expiresAt, decimal(stored.expiresAtMs)]);
  if (stored.deliverAtMs !== undefined) headers.push([queueHeaders.deliverAt, decimal(stored.deliverAtMs)]);
  if (stored.priority) headers.push([queueHeaders.priority, String(stored.priority)]);
  return headers.length === 0 ? record : { ...record, headers: [...record.headers, ...headers] };
}

/**
 * The last decoded message, without a body, cached by its record's headers, which consecutive jobs of a batch may
 * share.
 */
let lastDecoded: { readonly headers: object; readonly queueName: string; readonly message: Message } | undefined;

/**
 * Decodes a record into a message, and never throws. A record of another producer becomes a persistent message
 * through the default exchange.
 */
export function messageOf({ value, headers }: Pick<ConsumerRecord, "value" | "headers">, queueName: string): Message {
  if (lastDecoded?.headers !== headers || lastDecoded.queueName !== queueName)
    lastDecoded = { headers, queueName, message: readHeaders(headers, queueName) };
  return withBody(lastDecoded.message, value ?? empty);
}

function readHeaders(stored: ConsumerRecord["headers"], queueName: string): Message {
  const headers: [string, HeaderValue][] = [];
  const message: MessageDraft = {
    body: empty,
    exchange: "",
    routingKey: queueName,
    moreRoutingKeys: undefined,
    properties: {},
    headers,
    original: undefined,
    deaths: undefined,
  };
  let types = "";
  let isForeign = true;
  for (const { key, value } of stored) {
    if (key === amqpHeaders.types && value !== null) types = textOf(value);
    else if (key === amqpHeaders.routingKey) isForeign = false;
  }
  for (const { key, value } of stored) {
    const read = readers.get(key);
    if (read !== undefined) {
      if (value !== null) read(message, value);
    } else if (key.startsWith(amqpHeaders.escaped))
      headers.push([key.slice(amqpHeaders.escaped.length), headerValueOf(value, types[headers.length])]);
    else if (!key.startsWith(protocolHeaderPrefix)) headers.push([key, headerValueOf(value, types[headers.length])]);
  }
  if (isForeign) message.properties.isPersistent = true;
  if (message.properties.priority !== undefined)
    message.properties.priority = Math.min(message.properties.priority, 255);
  return message;
}

/**
 * Whether a record header is part of the message that `messageOf` decodes. Other headers differ between a
 * message's copies.
 */
export function isMessageHeader(name: string): boolean {
  if (readers.has(name)) return !ignoredHeaders.includes(name);
  return !name.startsWith(protocolHeaderPrefix) || name === amqpHeaders.types || name.startsWith(amqpHeaders.escaped);
}

function propertyReader<Key extends keyof MessageProperties>(
  property: Key,
  parse: (value: Uint8Array) => MessageProperties[Key],
): (message: MessageDraft, value: Uint8Array) => void {
  return (message, value) => {
    message.properties[property] = parse(value);
  };
}

function textOf(value: Uint8Array): string {
  return decodeUtf8(value);
}

/** Formats a number for a header, clamped to the range that `numberOf` and a queue's leader can parse. */
function decimal(value: number): string {
  return String(Math.min(Math.max(Math.trunc(value) || 0, 0), 999_999_999_999_999));
}

function numberOf(value: Uint8Array): number | undefined {
  const text = textOf(value.subarray(0, 16));
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function deathsOf(value: Uint8Array): Death[] | undefined {
  try {
    const deaths = (JSON.parse(textOf(value)) as Death[]).filter(isDeath);
    return deaths.length > 0 ? deaths : undefined;
  } catch {
    return undefined;
  }
}

function isDeath({ queue, reason, count, firstTimeMs, lastTimeMs, exchange, routingKeys, ttlMs }: Death): boolean {
  const isWhole = [count, firstTimeMs, lastTimeMs, ttlMs ?? 0].every(
    (number) => Number.isSafeInteger(number) && number >= 0,
  );
  const isText =
    Array.isArray(routingKeys) && [queue, exchange, ...routingKeys].every((text) => typeof text === "string");
  return isWhole && isText && reasons.includes(reason);
}
