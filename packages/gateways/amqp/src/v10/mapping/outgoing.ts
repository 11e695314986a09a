// Encodes a message of any protocol, or a plain record, for an AMQP 1.0 consumer.

import {
  type Death,
  type Delivery,
  formatAddress,
  type HeaderValue,
  type Message,
  topicExchange,
} from "@varve/gateway-exchanges";
import { Decoder, textOf } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { composite, concat, described, encode, encoded, type Field, map, symbol, typed } from "../codec/encoder.ts";
import { restoreOriginal } from "./original.ts";
import { jmsDestinations, propertyFields } from "./sections.ts";

const deathsAnnotation = "x-opt-deaths";
const utf8 = new TextEncoder();

export function toPayload(message: Message, delivery: Pick<Delivery, "count" | "isRedelivered">): Uint8Array {
  const { isPersistent = true, priority, ttlMs } = message.properties;
  const header = composite(codes.header, [
    isPersistent,
    typed("ubyte", priority),
    ttlMs === undefined ? null : Math.min(ttlMs, 0xffff_ffff),
    !delivery.isRedelivered,
    delivery.count - 1,
  ]);
  const restored = restoreOriginal(message, encode([header]));
  if (restored === undefined) return encode([header, ...sectionsOf(message)]);
  return message.deaths?.length ? withDeaths(restored, message.deaths) : restored;
}

function sectionsOf(message: Message): Field[] {
  const { exchange, routingKey, properties, deaths } = message;
  const isTopic = exchange !== "";
  const annotations = [symbol("x-exchange"), exchange, symbol("x-routing-key"), routingKey];
  annotations.push(symbol("x-opt-jms-dest"), jmsDestinationOf(isTopic));
  if (properties.replyTo !== undefined)
    annotations.push(
      symbol("x-opt-jms-reply-to"),
      jmsDestinationOf(/^(\/topic\/|\/exchanges?\/|topic:\/\/)/.test(properties.replyTo)),
    );
  if (deaths?.length) annotations.push(symbol(deathsAnnotation), deaths.map(deathField));
  const applicationProperties: Field[] = [];
  // A map has each key once, and application properties hold no list or map.
  for (const [name, value] of new Map(message.headers)) {
    if (!isCompound(value)) applicationProperties.push(name, fieldOf(value));
    else if (/^x-(?!opt-|exchange$|routing-key$)[!-~]+$/.test(name)) annotations.push(symbol(name), fieldOf(value));
  }
  const sections = [
    described(codes.messageAnnotations, map(annotations)),
    composite(codes.properties, [
      properties.messageId,
      properties.userId === undefined ? null : utf8.encode(properties.userId),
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

/** A message from AMQP 0-9-1 is always a data section, as on RabbitMQ. JMS reads its content type. */
function bodyTextOf({ body, original, properties: { contentType, contentEncoding } }: Message): string | undefined {
  if (original?.protocol === "amqp091" || contentEncoding !== undefined) return undefined;
  if (contentType !== undefined) {
    const isText = /^(text\/|application\/([^;]*\+)?(json|xml)\s*(;|$))/i.test(contentType);
    return isText && !/charset=(?!"?(utf-?8|us-ascii)\b)/i.test(contentType) ? textOf(body) : undefined;
  }
  const hasControls = body.some((byte) => byte < 0x20 && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d);
  return hasControls ? undefined : textOf(body);
}

/** Adds the deaths to the annotations, and removes the expiry time. All other values keep their bytes. */
function withDeaths(payload: Uint8Array, deaths: readonly Death[]): Uint8Array {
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
    (_, at, items) => new Decoder(items[at - (at % 2)]!).value() !== deathsAnnotation,
  );
  const annotations = [...others.map(encoded), symbol(deathsAnnotation), deaths.map(deathField)];
  const sections = [composite(codes.header, header), described(codes.messageAnnotations, map(annotations))];
  const properties = takeSection(codes.properties)?.map((item, at) =>
    at === propertyFields.absoluteExpiryTime ? null : encoded(item),
  );
  if (properties !== undefined) sections.push(composite(codes.properties, properties));
  return concat([encode(sections), payload.subarray(decoder.position)]);
}

/** With the keys of RabbitMQ 4. */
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

function fieldOf(value: HeaderValue): Field {
  if (typeof value === "number") return typed("double", value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (value.kind === "timestamp") return typed("timestamp", value.ms);
  if (value.kind === "list") return value.items.map(fieldOf);
  return map([...new Map(value.entries)].flatMap(([name, item]) => [name, fieldOf(item)]));
}
