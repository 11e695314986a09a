// Encodes a message of any protocol, or a plain record, for an AMQP 1.0 consumer.

import {
  type Death,
  type Delivery,
  formatAddress,
  type HeaderValue,
  type Message,
  topicExchange,
} from "@varve/gateway-exchanges";
import { encodeUtf8, exactTextOf, joinBytes } from "@varve/model";
import { Decoder } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { composite, described, encode, encoded, type Field, map, symbol, typed } from "../codec/encoder.ts";
import { restoreOriginal } from "./original.ts";
import { jmsDestinations, propertyFields } from "./sections.ts";

const deathsAnnotation = "x-opt-deaths";
const offsetAnnotation = "x-stream-offset";

/**
 * Encodes a message for delivery over AMQP 1.0.
 * @param addsRoute also annotates a message that was published over AMQP 1.0 with its exchange and routing key, as
 * RabbitMQ does.
 */
export function toPayload(
  message: Message,
  delivery: Pick<Delivery, "count" | "isRedelivered" | "streamOffset">,
  addsRoute = false,
): Uint8Array {
  const { isPersistent = true, priority, ttlMs } = message.properties;
  const header = composite(codes.header, [
    isPersistent,
    typed("ubyte", priority),
    ttlMs === undefined ? null : Math.min(ttlMs, 0xffff_ffff),
    !delivery.isRedelivered,
    delivery.count - 1,
  ]);
  const restored = restoreOriginal(message, encode([header]));
  const { deaths } = message;
  if (restored !== undefined && !addsRoute && !deaths?.length && delivery.streamOffset === undefined) return restored;
  const added = new Map<string, Field>();
  if (addsRoute && restored !== undefined)
    added.set("x-exchange", message.exchange).set("x-routing-key", message.routingKey);
  if (deaths?.length) added.set(deathsAnnotation, deaths.map(deathField));
  if (delivery.streamOffset !== undefined) added.set(offsetAnnotation, long(delivery.streamOffset));
  return restored === undefined ? encode([header, ...sectionsOf(message, added)]) : withAnnotations(restored, added);
}

/** Encodes a number as a 64-bit long, however small it is. Typed clients cast a stream's offset to that type. */
function long(value: number): Field {
  const bytes = Uint8Array.of(0x81, 0, 0, 0, 0, 0, 0, 0, 0);
  new DataView(bytes.buffer).setBigInt64(1, BigInt(value));
  return encoded(bytes);
}

function sectionsOf(message: Message, added: ReadonlyMap<string, Field>): Field[] {
  const { exchange, routingKey, properties } = message;
  const isTopic = exchange !== "";
  const annotations = [symbol("x-exchange"), exchange, symbol("x-routing-key"), routingKey];
  annotations.push(symbol("x-opt-jms-dest"), jmsDestinationOf(isTopic));
  if (properties.replyTo !== undefined)
    annotations.push(
      symbol("x-opt-jms-reply-to"),
      jmsDestinationOf(/^(\/topic\/|\/exchanges?\/|topic:\/\/)/.test(properties.replyTo)),
    );
  for (const [name, value] of added) annotations.push(symbol(name), value);
  const applicationProperties: Field[] = [];
  // A map has each key once, and application properties hold no list or map.
  for (const [name, value] of new Map(message.headers)) {
    if (!isCompound(value)) applicationProperties.push(name, fieldOf(value));
    else if (/^x-(?!opt-|exchange$|routing-key$)[!-~]+$/.test(name) && !added.has(name))
      annotations.push(symbol(name), fieldOf(value));
  }
  const sections = [
    described(codes.messageAnnotations, map(annotations)),
    composite(codes.properties, [
      properties.messageId,
      properties.userId === undefined ? null : encodeUtf8(properties.userId),
      isTopic && exchange !== topicExchange ? formatAddress({ kind: "exchange", exchange, routingKey }) : routingKey,
      properties.type,
      properties.replyTo,
      properties.correlationId,
      asciiSymbol(properties.contentType),
      asciiSymbol(properties.contentEncoding),
      typed("timestamp", properties.expiresAtMs),
      typed("timestamp", properties.timestampMs),
      properties.groupId,
    ]),
  ];
  if (applicationProperties.length > 0)
    sections.push(described(codes.applicationProperties, map(applicationProperties)));
  const text = bodyTextOf(message);
  sections.push(text === undefined ? described(codes.data, message.body) : described(codes.amqpValue, text));
  return sections;
}

/**
 * Returns the body as text if it should be sent as a string. A message from AMQP 0-9-1 is always sent as a data
 * section, as on RabbitMQ; JMS reads its content type.
 */
function bodyTextOf({ body, original, properties: { contentType, contentEncoding } }: Message): string | undefined {
  if (original?.protocol === "amqp091" || contentEncoding !== undefined) return undefined;
  if (contentType !== undefined) {
    const isText = /^(text\/|application\/([^;]*\+)?(json|xml)\s*(;|$))/i.test(contentType);
    return isText && !/charset=(?!"?(utf-?8|us-ascii)\b)/i.test(contentType) ? exactTextOf(body) : undefined;
  }
  const hasControls = body.some((byte) => byte < 0x20 && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d);
  return hasControls ? undefined : exactTextOf(body);
}

/** Sets annotations, and removes the expiry time of a dead letter. All other values keep their bytes. */
function withAnnotations(payload: Uint8Array, added: ReadonlyMap<string, Field>): Uint8Array {
  const decoder = new Decoder(payload);
  const takeSection = (code: number): Uint8Array[] | undefined => {
    const start = decoder.position;
    if (start === payload.length || decoder.descriptor() !== code) {
      decoder.position = start;
      return undefined;
    }
    const items = new Decoder(payload, decoder.position).encodedItems();
    decoder.skip();
    return items;
  };
  const header = takeSection(codes.header)!.map(encoded);
  const others = (takeSection(codes.messageAnnotations) ?? []).filter(
    (_, at, items) => !added.has(new Decoder(items[at - (at % 2)]!).value() as string),
  );
  const annotations = [...others.map(encoded), ...[...added].flatMap(([name, value]) => [symbol(name), value])];
  const sections = [composite(codes.header, header), described(codes.messageAnnotations, map(annotations))];
  const properties = takeSection(codes.properties)?.map((item, at) =>
    at === propertyFields.absoluteExpiryTime && added.has(deathsAnnotation) ? null : encoded(item),
  );
  if (properties !== undefined) sections.push(composite(codes.properties, properties));
  return joinBytes([encode(sections), payload.subarray(decoder.position)]);
}

/** Encodes one entry of a message's dead-letter history, with the keys of RabbitMQ 4. */
function deathField(death: Death): Field {
  const fields: Record<string, Field> = {
    queue: death.queue,
    reason: symbol(death.reason),
    count: typed("ulong", death.count),
    "first-time": typed("timestamp", death.firstTimeMs),
    "last-time": typed("timestamp", death.lastTimeMs),
    exchange: death.exchange,
    "routing-keys": [...death.routingKeys],
    ttl: typed("ulong", death.ttlMs),
  };
  return map(Object.entries(fields).flatMap(([key, value]) => (value === null ? [] : [symbol(key), value])));
}

function jmsDestinationOf(isTopic: boolean): Field {
  return typed("byte", isTopic ? jmsDestinations.topic : jmsDestinations.queue);
}

function asciiSymbol(text: string | undefined): Field {
  return text !== undefined && /^[ -~]*$/.test(text) ? symbol(text) : null;
}

function isCompound(value: HeaderValue): boolean {
  return typeof value === "object" && value !== null && "kind" in value && value.kind !== "timestamp";
}

export function fieldOf(value: HeaderValue): Field {
  if (typeof value === "number") return typed("double", value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (value.kind === "timestamp") return typed("timestamp", value.ms);
  if (value.kind === "list") return value.items.map(fieldOf);
  return map([...new Map(value.entries)].flatMap(([name, item]) => [name, fieldOf(item)]));
}
