// Maps a published AMQP 1.0 message to the model that all protocols share.

import {
  ExchangeError,
  formatAddress,
  type HeaderTable,
  type HeaderValue,
  type Message,
  type MessageProperties,
  parseAddress,
} from "@varve/gateway-exchanges";
import { exactTextOf, toHex } from "@varve/model";
import { type Entries, isKind, type Value } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { Fields } from "../codec/fields.ts";
import { encodeOriginal } from "./original.ts";
import { jmsDestinations, lookUp, propertyFields, type Sections } from "./sections.ts";

const defaultPriority = 4;
const noFields = new Fields(codes.properties, []);
/** The content type that other protocols see for each kind of body, if the sender gave none. */
const contentTypes = {
  text: "text/plain; charset=utf-8",
  encoded: "application/x-amqp-1.0",
  binary: undefined,
  empty: undefined,
} as const;

export interface Arrival {
  readonly exchange: string;
  readonly routingKey: string;
  /** The hash of the sender's container id, from `originOf`. */
  readonly origin: Uint8Array;
  /** When the message arrived, in Unix milliseconds. */
  readonly nowMs: number;
}

/**
 * Converts an AMQP 1.0 message to the protocol-neutral form. The body is a view of `payload`.
 * @throws {AmqpError}
 */
export function toMessage(payload: Uint8Array, sections: Sections, arrival: Arrival): Message {
  return {
    body: payload.subarray(sections.bodyStart, sections.bodyEnd),
    exchange: arrival.exchange,
    routingKey: arrival.routingKey,
    properties: propertiesOf(sections, arrival.nowMs),
    headers: headersOf(sections),
    original: { protocol: "amqp10", bytes: encodeOriginal(payload, sections, arrival.origin) },
  };
}

/** Whether a JMS annotation says that an address is a topic's. */
export function namesTopic(annotations: Entries, name: "x-opt-jms-dest" | "x-opt-jms-reply-to"): boolean {
  const type = lookUp(annotations, name);
  return type === jmsDestinations.topic || type === jmsDestinations.temporaryTopic;
}

/** Extracts a message's protocol-neutral properties. Some clients send zero or an empty string for an absent field. */
function propertiesOf(sections: Sections, nowMs: number): MessageProperties {
  const { header = noFields, properties = noFields, annotations } = sections;
  const delayMs = msOf(lookUp(annotations, "x-opt-delivery-delay"));
  return {
    isPersistent: header.flag(0),
    priority: Math.min(header.unsigned(1) ?? defaultPriority, 255),
    ttlMs: msOf(header.any(2)),
    messageId: idOf(properties.any(propertyFields.messageId)),
    userId: idOf(properties.any(propertyFields.userId)),
    type: properties.text(propertyFields.subject) || undefined,
    replyTo: replyToOf(properties.text(propertyFields.replyTo), annotations),
    correlationId: idOf(properties.any(propertyFields.correlationId)),
    contentType: properties.text(propertyFields.contentType) || contentTypes[sections.bodyKind],
    contentEncoding: properties.text(propertyFields.contentEncoding) || undefined,
    expiresAtMs: msOf(properties.any(propertyFields.absoluteExpiryTime)),
    timestampMs: msOf(properties.any(propertyFields.creationTime)),
    groupId: properties.text(propertyFields.groupId) || undefined,
    deliverAtMs: msOf(lookUp(annotations, "x-opt-delivery-time")) ?? (delayMs && nowMs + delayMs),
  };
}

function replyToOf(text: string | undefined, annotations: Entries): string | undefined {
  if (!text) return undefined;
  try {
    const address = parseAddress(text, { isTopic: namesTopic(annotations, "x-opt-jms-reply-to") });
    return address.kind === "queue" ? address.name : formatAddress(address);
  } catch (error) {
    // It may be an address on another server.
    if (error instanceof ExchangeError) return text;
    throw error;
  }
}

/**
 * Reads a time or duration in milliseconds, or undefined unless it is positive. The value is capped at the year
 * 9999, so that sums stay exact.
 */
function msOf(value: Value): number | undefined {
  if (value === null) return undefined;
  let ms = 0;
  if (typeof value === "number" || typeof value === "bigint") ms = Number(value);
  else if (isKind(value, "timestamp")) ms = value.ms;
  else if (isKind(value, "float")) ms = Math.floor(value.value);
  return ms > 0 ? Math.min(ms, 253_402_300_799_999) : undefined;
}

function idOf(value: Value): string | undefined {
  if (value === null) return undefined;
  if (typeof value !== "object") return String(value) || undefined;
  if (value instanceof Uint8Array) return (exactTextOf(value) ?? hexOf(value)) || undefined;
  return isKind(value, "uuid") ? uuidOf(value.bytes) : undefined;
}

function headersOf({ annotations, applicationProperties }: Sections): HeaderTable {
  const headers = tableOf(applicationProperties);
  for (const [key, value] of annotations)
    if (typeof key === "string" && key.startsWith("x-") && !key.startsWith("x-opt-"))
      headers.push([key, headerValueOf(value)]);
  return headers;
}

export function tableOf(entries: Entries): [string, HeaderValue][] {
  return entries.map(([key, value]) => [idOf(key) ?? "", headerValueOf(value)]);
}

export function headerValueOf(value: Value): HeaderValue {
  if (typeof value === "number") return BigInt(value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return { kind: "list", items: value.map(headerValueOf) };
  switch (value.kind) {
    case "float":
      return value.value;
    case "timestamp":
      return value;
    case "uuid":
      return uuidOf(value.bytes);
    case "map":
      return { kind: "table", entries: tableOf(value.entries) };
    case "described":
      return headerValueOf(value.value);
  }
}

function uuidOf(bytes: Uint8Array): string {
  return hexOf(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Formats a binary id as hex. Only the first 1 KiB is used, which is far more than an id has. */
export function hexOf(bytes: Uint8Array): string {
  return toHex(bytes.subarray(0, 1_024));
}
