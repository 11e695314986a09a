// Converts between messages and their JSON in the management API.

import {
  argumentsJson,
  deathHeaders,
  type Message,
  type MessageProperties,
  parseArguments,
} from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { encodeUtf8, exactTextOf, fromBase64, toBase64 } from "@varve/model";
import type { Fields } from "./fields.ts";

const textProperties = Object.entries({
  content_type: "contentType",
  content_encoding: "contentEncoding",
  correlation_id: "correlationId",
  reply_to: "replyTo",
  message_id: "messageId",
  type: "type",
  user_id: "userId",
  app_id: "appId",
} as const);
const otherProperties = ["headers", "delivery_mode", "priority", "expiration", "timestamp"];
const shortStringBytesMax = 255;

/**
 * Builds a message from the JSON body of a publish request.
 * @throws {RestError} 400
 */
export function messageOfJson(exchange: string, fields: Fields): Message {
  fields.only("routing_key", "payload", "payload_encoding", "properties", "exchange").required("routing_key");
  const properties = fields.object("properties").only(...textProperties.map(([name]) => name), ...otherProperties);
  const headers = parseArguments(properties.json("headers"));
  const copies = ["CC", "BCC"].flatMap((name) => properties.object("headers").words(name) ?? []);
  return {
    exchange,
    routingKey: shortString(fields, "routing_key")!,
    moreRoutingKeys: copies.length > 0 ? copies : undefined,
    body: bodyOf(fields.required("payload"), fields.required("payload_encoding")),
    properties: propertiesOf(properties),
    headers: headers.filter(([name]) => name !== "BCC"),
  };
}

/**
 * Converts a message to the JSON of RabbitMQ's management API.
 * @param bytesMax truncates the payload.
 */
export function messageJson(message: Message, encoding: "auto" | "base64", bytesMax: number | undefined): object {
  const { properties, body } = message;
  const { isPersistent, timestampMs } = properties;
  const headers = [...message.headers, ...deathHeaders(message.deaths ?? [])];
  const payload = body.subarray(0, bytesMax);
  const text = encoding === "auto" ? exactTextOf(payload) : undefined;
  return {
    exchange: message.exchange,
    routing_key: message.routingKey,
    payload_bytes: body.length,
    payload: text ?? toBase64(payload),
    payload_encoding: text === undefined ? "base64" : "string",
    properties: {
      ...Object.fromEntries(textProperties.map(([name, key]) => [name, properties[key]])),
      delivery_mode: isPersistent === undefined ? undefined : isPersistent ? 2 : 1,
      priority: properties.priority,
      expiration: properties.ttlMs?.toString(),
      timestamp: timestampMs && Math.floor(timestampMs / 1_000),
      headers: headers.length > 0 ? JSON.parse(argumentsJson(headers)) : undefined,
    },
  };
}

function propertiesOf(fields: Fields): MessageProperties {
  const [mode, seconds] = [fields.count("delivery_mode", 2), fields.count("timestamp", 2 ** 42)];
  return {
    ...Object.fromEntries(textProperties.map(([name, key]) => [key, shortString(fields, name)])),
    isPersistent: mode === undefined ? undefined : mode === 2,
    priority: fields.count("priority", 255),
    ttlMs: fields.count("expiration", 2 ** 42),
    timestampMs: seconds && 1_000 * seconds,
  };
}

function shortString(fields: Fields, name: string): string | undefined {
  const text = fields.text(name);
  if (encodeUtf8(text ?? "").length <= shortStringBytesMax) return text;
  throw new RestError(400, `${name} may have ${shortStringBytesMax} bytes`);
}

function bodyOf(payload: string, encoding: string): Uint8Array {
  if (encoding === "string") return encodeUtf8(payload);
  if (encoding !== "base64") throw new RestError(400, "payload_encoding must be string or base64");
  try {
    return fromBase64(payload);
  } catch {
    throw new RestError(400, "the payload is not valid base64");
  }
}
