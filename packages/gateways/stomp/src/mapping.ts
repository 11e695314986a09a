// A SEND frame as a message, and a message as the headers of a MESSAGE frame.

import type { HeaderValue, Message, MessageProperties } from "@varve/gateway-exchanges";
import { plainValueOf } from "@varve/gateway-exchanges";
import { exactTextOf, toBase64 } from "@varve/model";
import type { Frame } from "./codec.ts";
import { replyDestinationOf } from "./destinations.ts";
import { invalidFrame } from "./errors.ts";
import { flag, wholeNumber } from "./headers.ts";

const textProperties = [
  ["content-type", "contentType"],
  ["content-encoding", "contentEncoding"],
  ["correlation-id", "correlationId"],
  ["amqp-message-id", "messageId"],
  ["type", "type"],
  ["user-id", "userId"],
  ["app-id", "appId"],
  ["JMSXGroupID", "groupId"],
] as const;

/** The headers that steer the STOMP protocol. An application's header of such a name is not passed on. */
// biome-ignore format: keeps the list compact
const frameHeaders = new Set([
  "destination", "destination-type", "receipt", "transaction", "content-length", "subscription", "message-id", "ack",
  "redelivered", "browser",
]);

// biome-ignore format: keeps the list compact
const propertyHeaders = new Set([
  ...textProperties.map(([name]) => name), "reply-to", "persistent", "priority", "expiration", "expires",
  "_AMQ_GROUP_ID", "AMQ_SCHEDULED_DELAY", "AMQ_SCHEDULED_TIME", "_AMQ_SCHED_DELIVERY",
]);

const repeatHeaders = ["AMQ_SCHEDULED_CRON", "AMQ_SCHEDULED_REPEAT"];
const priorityMax = 255;

/**
 * Converts a SEND frame to a message.
 * @throws {StompError}
 */
export function messageOfFrame(
  { headers, body }: Frame,
  route: { readonly exchange: string; readonly routingKey: string; readonly replyTo: string | undefined },
  nowMs: number,
): Message {
  const own: [string, string][] = [];
  for (const header of headers) {
    const [name, value] = header;
    if (repeatHeaders.includes(name) && value !== "0") throw invalidFrame(`${name} is not supported`);
    if (!frameHeaders.has(name) && !propertyHeaders.has(name)) own.push(header);
  }
  const priority = wholeNumber(headers, "priority");
  const delayMs = wholeNumber(headers, "AMQ_SCHEDULED_DELAY");
  const properties: { -readonly [Key in keyof MessageProperties]: MessageProperties[Key] } = {
    replyTo: route.replyTo,
    isPersistent: flag(headers, "persistent"),
    priority: priority && Math.min(priority, priorityMax),
    ttlMs: wholeNumber(headers, "expiration"),
    expiresAtMs: wholeNumber(headers, "expires") || undefined,
    deliverAtMs: delayMs
      ? nowMs + delayMs
      : wholeNumber(headers, "AMQ_SCHEDULED_TIME", "_AMQ_SCHED_DELIVERY") || undefined,
  };
  for (const [name, property] of textProperties) properties[property] = headers.get(name);
  properties.messageId ??= headers.get("message-id");
  properties.groupId ??= headers.get("_AMQ_GROUP_ID");
  return { body, exchange: route.exchange, routingKey: route.routingKey, properties, headers: own };
}

/** Adds the message's properties and then its own headers, where no earlier header has the name. */
export function addMessageHeaders(headers: Map<string, string>, message: Message): void {
  const { properties, deaths } = message;
  const add = (name: string, value: string | number | boolean | undefined) => {
    if (value !== undefined && !headers.has(name)) headers.set(name, String(value));
  };
  for (const [name, property] of textProperties) add(name, properties[property]);
  add("reply-to", properties.replyTo && replyDestinationOf(properties.replyTo, message));
  add("persistent", properties.isPersistent);
  add("priority", properties.priority);
  add("expiration", properties.ttlMs);
  add("expires", properties.expiresAtMs);
  add("timestamp", properties.timestampMs);
  add("x-last-death-queue", deaths?.[0]?.queue);
  add("x-last-death-reason", deaths?.[0]?.reason);
  // Some clients trim names, and let the last of a repeated header win.
  for (const [name, value] of message.headers) if (!frameHeaders.has(name.trim())) add(name, textOf(value));
}

/**
 * Formats a header value as text, or undefined for null. Bytes that are not UTF-8 become base64, and lists and
 * tables JSON.
 */
function textOf(value: HeaderValue): string | undefined {
  if (value === null) return undefined;
  const plain = plainValueOf(value, textOfBytes);
  return typeof plain === "object" ? JSON.stringify(plain) : String(plain);
}

function textOfBytes(bytes: Uint8Array): string {
  return exactTextOf(bytes) ?? toBase64(bytes);
}
