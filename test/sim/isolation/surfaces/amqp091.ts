// The methods of AMQP 0-9-1, filled from their layouts by field name, and the arguments of queues.

import { type MethodName, methodFrame, methodId, methods } from "../../../../packages/gateways/amqp/test/tables.ts";
import {
  comparedQueueArguments,
  consumerTimeoutArgument,
  streamArguments,
} from "../../../../packages/gateways/exchanges/test/tables.ts";
import type { Names, Surface } from "../names.ts";
import type { Line, Tenant } from "../tenant.ts";
import { type FieldRules, valueByRule } from "./fields.ts";

const handshake: readonly MethodName[] = [
  "connection.start-ok",
  "connection.tune-ok",
  "connection.open",
  "channel.open",
];
const sentByNode = /(?<!start|tune)-ok$|\.(start|tune|blocked|unblocked|return|deliver|get-empty)$/;
const zeros = { text: "", bytes: new Uint8Array(), table: [] };
/** A content header for an empty body. */
const emptyContent = `\x02\0\x01\0\0\0\x0e\0\x3c${"\0".repeat(12)}\xce`;

const rules: FieldRules = [
  [/virtualHost$/, (names: Names) => names.host],
  [/declare.queue$/, (names: Names) => names.unused("amqp")],
  [/declare.exchange$/, (names: Names) => names.unused("exchange")],
  [/publish.exchange$/, (names: Names) => (names.of("amqp").startsWith("shop") ? names.of("exchange") : "")],
  [/\.(queue|publish.routingKey)$/, (names: Names) => names.of("amqp")],
  [/\.(exchange|source)$/, (names: Names) => names.of("exchange")],
  [/\.destination$/, (names: Names) => names.of("exchange", "destination")],
  [/\.(passive|exclusive|autoDelete)$/, (names: Names) => !names.isOwn && names.random.chance(0.2)],
  [/\.(routingKey|consumerTag)$/, "key"],
  [/\.type$/, "fanout"],
  [/\.(durable|active|deliveryTag|channelMax)$|recover.*requeue$/, 1],
  [/\.frameMax$/, 131_072],
  [/\.mechanism$/, "PLAIN"],
  [/\.response$/, Buffer.from("\0shop\0shop-password")],
  [/\.secret$/, Buffer.from("shop-password")],
];

/** The methods that must come before a method. */
const preludes: FieldRules = [
  [/basic.(ack|nack|reject|recover)/, ["basic.get"]],
  [/basic.cancel/, ["basic.consume"]],
  [/tx.(commit|rollback)/, ["tx.select", "basic.publish"]],
];

/** @param given fields that replace those of the rules. */
function script(names: Names, sequence: readonly MethodName[], given = {}): (caller: Tenant) => Promise<void> {
  const frames = [...new Set([...handshake, ...sequence])].map((name) => {
    const fields = Object.entries(methods[name][2]).map(([field, type]) => [
      field,
      given[field] ?? valueByRule(rules, `${name}.${field}`, names)?.[0] ?? zeros[type] ?? 0,
    ]);
    return [
      name,
      Buffer.from(methodFrame(name.startsWith("connection") ? 0 : 1, name, Object.fromEntries(fields))),
    ] as const;
  });
  return async (caller) => {
    const line = await caller.dial("amqp");
    line.write("AMQP\0\0\x09\x01");
    for (const [name, frame] of frames) {
      line.write(frame);
      if (name === "basic.publish") line.write(emptyContent);
      if (name.endsWith("-ok")) continue;
      const closing = () => fieldsOf(line, "channel.close") ?? fieldsOf(line, "connection.close");
      const response = `${name}-ok` as MethodName;
      const hasResponse = () =>
        (closing() ?? fieldsOf(line, response) ?? fieldsOf(line, "basic.get-empty")) !== undefined;
      if (!(response in methods)) await caller.settle();
      else if (!(await caller.until(hasResponse))) throw new Error(`no ${response}`);
      const close = closing();
      if (close === undefined) continue;
      line.destroy();
      throw new Error(`${close.readUInt16BE()} ${close.subarray(3, -4)}`);
    }
  };
}

/** The encoded fields of the first such method that has arrived. */
function fieldsOf({ input }: Line, name: MethodName): Buffer | undefined {
  for (let rest = Buffer.from(input, "latin1"); rest.length > 11; rest = rest.subarray(8 + rest.readUInt32BE(3))) {
    const end = 7 + rest.readUInt32BE(3);
    if (rest[0] === 1 && end < rest.length && rest.readUInt32BE(7) === methodId(name)) return rest.subarray(11, end);
  }
  return undefined;
}

export const amqp091: Surface = {
  name: "amqp091",
  rows: Object.keys(methods).filter((name) => !sentByNode.test(name)),
  entryOf: (name) => (names) => script(names, [valueByRule(preludes, name, names) ?? [], name].flat(2) as MethodName[]),
};

const argumentTables: FieldRules = [
  [/letter-exchange/, (names: Names) => ({ "x-dead-letter-exchange": names.of("exchange"), "x-message-ttl": 0n })],
  [
    /routing-key/,
    (names: Names) => ({
      "x-dead-letter-exchange": "",
      "x-dead-letter-routing-key": names.of("amqp"),
      "x-message-ttl": 0n,
    }),
  ],
  [/strategy/, { "x-dead-letter-strategy": "at-least-once" }],
  [/overflow/, { "x-overflow": "reject-publish" }],
  [/single-active/, { "x-single-active-consumer": true }],
  [/queue-mode/, { "x-queue-mode": "lazy" }],
  [/max-age/, { "x-queue-type": "stream", "x-max-age": "1s" }],
  [/segment-size/, { "x-queue-type": "stream", "x-stream-max-segment-size-bytes": 1_048_576n }],
];

export const amqpArguments: Surface = {
  name: "amqp-argument",
  rows: [...new Set([...comparedQueueArguments, ...streamArguments, consumerTimeoutArgument])],
  entryOf: (argument) => (names) => {
    const [table] = valueByRule(argumentTables, argument, names) ?? [{ [argument]: 2n }];
    const given = { arguments: Object.entries(table as object), exchange: "", routingKey: names.unused("amqp") };
    return script(names, ["queue.declare", "basic.publish"], given);
  },
};
