// The methods of AMQP 0-9-1 with RabbitMQ's extensions, and their codec.

import type { HeaderTable } from "@varve/gateway-exchanges";
import { AmqpError } from "./errors.ts";
import { readEntries, writeTable } from "./tables.ts";
import { frameTypes, type Reader, Writer } from "./wire.ts";

interface FieldTypes {
  bit: boolean;
  octet: number;
  short: number;
  long: number;
  longLong: number;
  /** The decoded type of a method field that is an AMQP short string. */
  text: string;
  /** The decoded type of a method field that is an AMQP long string: a view of the frame. */
  bytes: Uint8Array;
  table: HeaderTable;
}

/** The AMQP 0-9-1 methods by name, each with its class id, its method id and its fields in order. */
// biome-ignore format: one method per row
export const methods = {
  "connection.start": [10, 10, { major: "octet", minor: "octet", properties: "table", mechanisms: "bytes", locales: "bytes" }],
  "connection.start-ok": [10, 11, { properties: "table", mechanism: "text", response: "bytes", locale: "text" }],
  "connection.tune": [10, 30, { channelMax: "short", frameMax: "long", heartbeat: "short" }],
  "connection.tune-ok": [10, 31, { channelMax: "short", frameMax: "long", heartbeat: "short" }],
  "connection.open": [10, 40, { virtualHost: "text", reserved: "text", insist: "bit" }],
  "connection.open-ok": [10, 41, { reserved: "text" }],
  "connection.close": [10, 50, { replyCode: "short", replyText: "text", failedMethod: "long" }],
  "connection.close-ok": [10, 51, {}],
  "connection.blocked": [10, 60, { reason: "text" }],
  "connection.unblocked": [10, 61, {}],
  "connection.update-secret": [10, 70, { secret: "bytes", reason: "text" }],
  "connection.update-secret-ok": [10, 71, {}],

  "channel.open": [20, 10, { reserved: "text" }],
  "channel.open-ok": [20, 11, { reserved: "bytes" }],
  "channel.flow": [20, 20, { active: "bit" }],
  "channel.flow-ok": [20, 21, { active: "bit" }],
  "channel.close": [20, 40, { replyCode: "short", replyText: "text", failedMethod: "long" }],
  "channel.close-ok": [20, 41, {}],

  // AMQP 0-8 had access tickets, and some clients still ask for one.
  "access.request": [30, 10, { realm: "text", flags: "octet" }],
  "access.request-ok": [30, 11, { ticket: "short" }],

  "exchange.declare": [40, 10, { ticket: "short", exchange: "text", type: "text", passive: "bit", durable: "bit", autoDelete: "bit", internal: "bit", noWait: "bit", arguments: "table" }],
  "exchange.declare-ok": [40, 11, {}],
  "exchange.delete": [40, 20, { ticket: "short", exchange: "text", ifUnused: "bit", noWait: "bit" }],
  "exchange.delete-ok": [40, 21, {}],
  "exchange.bind": [40, 30, { ticket: "short", destination: "text", source: "text", routingKey: "text", noWait: "bit", arguments: "table" }],
  "exchange.bind-ok": [40, 31, {}],
  "exchange.unbind": [40, 40, { ticket: "short", destination: "text", source: "text", routingKey: "text", noWait: "bit", arguments: "table" }],
  "exchange.unbind-ok": [40, 51, {}],

  "queue.declare": [50, 10, { ticket: "short", queue: "text", passive: "bit", durable: "bit", exclusive: "bit", autoDelete: "bit", noWait: "bit", arguments: "table" }],
  "queue.declare-ok": [50, 11, { queue: "text", messages: "long", consumers: "long" }],
  "queue.bind": [50, 20, { ticket: "short", queue: "text", exchange: "text", routingKey: "text", noWait: "bit", arguments: "table" }],
  "queue.bind-ok": [50, 21, {}],
  "queue.purge": [50, 30, { ticket: "short", queue: "text", noWait: "bit" }],
  "queue.purge-ok": [50, 31, { messages: "long" }],
  "queue.delete": [50, 40, { ticket: "short", queue: "text", ifUnused: "bit", ifEmpty: "bit", noWait: "bit" }],
  "queue.delete-ok": [50, 41, { messages: "long" }],
  "queue.unbind": [50, 50, { ticket: "short", queue: "text", exchange: "text", routingKey: "text", arguments: "table" }],
  "queue.unbind-ok": [50, 51, {}],

  "basic.qos": [60, 10, { prefetchSize: "long", prefetchCount: "short", global: "bit" }],
  "basic.qos-ok": [60, 11, {}],
  "basic.consume": [60, 20, { ticket: "short", queue: "text", consumerTag: "text", noLocal: "bit", noAck: "bit", exclusive: "bit", noWait: "bit", arguments: "table" }],
  "basic.consume-ok": [60, 21, { consumerTag: "text" }],
  "basic.cancel": [60, 30, { consumerTag: "text", noWait: "bit" }],
  "basic.cancel-ok": [60, 31, { consumerTag: "text" }],
  "basic.publish": [60, 40, { ticket: "short", exchange: "text", routingKey: "text", mandatory: "bit", immediate: "bit" }],
  "basic.return": [60, 50, { replyCode: "short", replyText: "text", exchange: "text", routingKey: "text" }],
  "basic.deliver": [60, 60, { consumerTag: "text", deliveryTag: "longLong", redelivered: "bit", exchange: "text", routingKey: "text" }],
  "basic.get": [60, 70, { ticket: "short", queue: "text", noAck: "bit" }],
  "basic.get-ok": [60, 71, { deliveryTag: "longLong", redelivered: "bit", exchange: "text", routingKey: "text", messages: "long" }],
  "basic.get-empty": [60, 72, { reserved: "text" }],
  "basic.ack": [60, 80, { deliveryTag: "longLong", multiple: "bit" }],
  "basic.reject": [60, 90, { deliveryTag: "longLong", requeue: "bit" }],
  "basic.recover-async": [60, 100, { requeue: "bit" }],
  "basic.recover": [60, 110, { requeue: "bit" }],
  "basic.recover-ok": [60, 111, {}],
  "basic.nack": [60, 120, { deliveryTag: "longLong", multiple: "bit", requeue: "bit" }],

  "confirm.select": [85, 10, { noWait: "bit" }],
  "confirm.select-ok": [85, 11, {}],

  "tx.select": [90, 10, {}],
  "tx.select-ok": [90, 11, {}],
  "tx.commit": [90, 20, {}],
  "tx.commit-ok": [90, 21, {}],
  "tx.rollback": [90, 30, {}],
  "tx.rollback-ok": [90, 31, {}],
} as const;

export type MethodName = keyof typeof methods;
type Layout<Name extends MethodName> = (typeof methods)[Name][2];
export type Fields<Name extends MethodName> = {
  readonly [Field in keyof Layout<Name>]: FieldTypes[Layout<Name>[Field] & keyof FieldTypes];
};
export type Method<Name extends MethodName = MethodName> = {
  [Each in Name]: { readonly name: Each } & Fields<Each>;
}[Name];

interface Codec {
  readonly name: MethodName;
  readonly id: number;
  readonly fields: readonly (readonly [string, keyof FieldTypes])[];
}

const codecs = Object.entries(methods).map(
  ([name, [classId, methodId, fields]]): Codec => ({
    name: name as MethodName,
    id: classId * 0x1_0000 + methodId,
    fields: Object.entries(fields),
  }),
);
const codecsById = new Map(codecs.map((codec) => [codec.id, codec]));
const codecsByName = Object.fromEntries(codecs.map((codec) => [codec.name, codec])) as Record<MethodName, Codec>;
const writer = new Writer();

/** The class id and the method id as one 32-bit number, as they are on the wire. */
export function methodId(name: MethodName): number {
  return codecsByName[name].id;
}

/**
 * Decodes a method frame.
 * @param reader is positioned at the fields, after the `id`.
 * @throws {AmqpError}
 */
export function readMethod(id: number, reader: Reader): Method {
  const codec = codecsById.get(id);
  if (codec === undefined) throw new AmqpError("NOT_IMPLEMENTED", `unknown method ${id >>> 16}.${id & 0xffff}`);
  const method: Record<string, unknown> = { name: codec.name };
  let bits = 0;
  let bitCount = 0;
  for (const [field, type] of codec.fields) {
    if (type === "bit") {
      if (bitCount === 0) bits = reader.uint8();
      method[field] = ((bits >> bitCount++) & 1) === 1;
      continue;
    }
    bitCount = 0;
    if (type === "text") method[field] = reader.shortString();
    else if (type === "bytes") method[field] = reader.view(reader.uint32());
    else if (type === "table") method[field] = readEntries(reader.nested());
    else if (type === "octet") method[field] = reader.uint8();
    else if (type === "short") method[field] = reader.uint16();
    else method[field] = type === "long" ? reader.uint32() : reader.longLong();
  }
  return method as Method;
}

export function methodFrame<Name extends MethodName>(channel: number, name: Name, values: Fields<Name>): Uint8Array {
  const { id, fields } = codecsByName[name];
  const mark = writer.startFrame(frameTypes.method, channel);
  writer.long(id);
  let bits = 0;
  let bitCount = 0;
  for (const [field, type] of fields) {
    const value = (values as Record<string, unknown>)[field];
    if (type === "bit") {
      bits |= Number(value) << bitCount++;
      continue;
    }
    if (bitCount > 0) writer.octet(bits);
    bits = 0;
    bitCount = 0;
    if (type === "text") writer.shortString(value as string);
    else if (type === "bytes") writer.longString(value as Uint8Array);
    else if (type === "table") writeTable(writer, value as HeaderTable);
    else writer[type](value as number);
  }
  if (bitCount > 0) writer.octet(bits);
  writer.endFrame(mark);
  return writer.take();
}
