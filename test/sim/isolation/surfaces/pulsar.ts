// Pulsar's commands and its admin API.

import { type Fields, types } from "../../../../packages/gateways/pulsar/test/connection.ts";
import { PulsarClient } from "../../../../packages/gateways/pulsar/test/driver.ts";
import { adminRoutes, commandTable } from "../../../../packages/gateways/pulsar/test/tables.ts";
import { addresses } from "../cluster.ts";
import { avroOf, fillRoute, type Names, type Surface } from "../names.ts";
import { type FieldRules, valueByRule } from "./fields.ts";

type Command = readonly [name: keyof typeof commandTable, fields: Fields];

const topicOf = (names: Names, name = names.of("pulsar")) => `persistent://${names.scopeOf(name)}/prod/${name}`;
const producer = (topic: string): Command => ["producer", { 1: topic, 2: 1, 3: 1, 13: "first" }];
const consumer = (topic: string): Command => ["subscribe", { 1: topic, 2: "s", 3: 1, 4: 1, 5: 1, 13: 1 }];
const consuming =
  (...commands: Command[]) =>
  (names: Names): Command[] => [consumer(topicOf(names)), ["flow", { 1: 1, 2: 9 }], ...commands];
const unsupported = ["consumerStats", "watchTopics", "newTransaction", "connectCoordinator"] as const;

/** The commands to send after CONNECT. Their fields have protobuf's numbers. */
const scripts: Readonly<Record<string, (names: Names) => Command[]>> = {
  connect: () => [],
  ping: () => [["ping", {}]],
  pong: () => [["pong", {}]],
  partitions: (names) => [["partitions", { 1: topicOf(names, names.unused("pulsar")), 2: 1, 6: 1 }]],
  lookup: (names) => [["lookup", { 1: topicOf(names), 2: 1 }]],
  listTopics: (names) => [
    ["listTopics", { 1: 1, 2: `${names.tenant}/prod` }],
    ["listTopics", { 1: 2, 2: "public/default" }],
  ],
  getSchema: (names) => [["getSchema", { 1: 1, 2: topicOf(names) }]],
  addSchema: (names) => [["addSchema", { 1: 1, 2: topicOf(names), 3: { 1: "order", 3: avroOf("more"), 4: 4 } }]],
  producer: (names) => [producer(topicOf(names, names.unused("pulsar")))],
  // A short name reaches the topics of the other protocols.
  send: (names) => [producer(names.of("topic")), ["send", { 1: 1, 2: 1 }]],
  closeProducer: (names) => [producer(topicOf(names)), ["closeProducer", { 1: 1, 2: 2 }]],
  subscribe: (names) => [consumer(names.unused("topic")), ["flow", { 1: 1, 2: 9 }]],
  flow: consuming(),
  ack: consuming(["ack", { 1: 1, 2: 0, 3: { 1: 0, 2: 0 }, 8: 2 }]),
  redeliver: consuming(["redeliver", { 1: 1 }]),
  seek: consuming(["seek", { 1: 1, 2: 2, 4: 1 }]),
  lastMessageId: consuming(["lastMessageId", { 1: 1, 2: 2 }]),
  unsubscribe: consuming(["unsubscribe", { 1: 1, 2: 2, 3: 1 }]),
  closeConsumer: consuming(["closeConsumer", { 1: 1, 2: 2 }]),
  ...Object.fromEntries(unsupported.map((name) => [name, () => [[name, { 1: 1 }]]])),
};

/** The commands that only the node sends, by type, with the field of their error message. */
const responses = new Map<number, number>(
  Object.entries({
    ...{ connected: 0, success: 0, producerSuccess: 0, sendReceipt: 0, message: 0, activeConsumerChange: 0 },
    ...{ listTopicsResponse: 0, lastMessageIdResponse: 0, error: 3, sendError: 4, partitionsResponse: 5 },
    ...{ lookupResponse: 7, getSchemaResponse: 3, addSchemaResponse: 3, ackResponse: 5 },
    ...{ newTransactionResponse: 5, connectCoordinatorResponse: 3 },
  }).map(([name, field]) => [commandTable[name][0], field]),
);

export const pulsarCommands: Surface = {
  name: "pulsar",
  rows: Object.keys(commandTable).filter((name) => !responses.has(commandTable[name][0])),
  entryOf: (row) =>
    scripts[row] &&
    ((names) => {
      const script = scripts[row]!(names);
      return async (caller) => {
        const connection = await new PulsarClient(caller, addresses.pulsar!, caller.login).connect();
        const awaited = [types.pong, ...responses.keys()].filter((type) => type !== types.message);
        const errors: string[] = [];
        // The later commands are sent after a denial too.
        for (const [name, fields] of script) {
          connection.send(
            commandTable[name][0],
            fields,
            name === "send" ? { 1: "shop", 2: 1, 3: 1 } : undefined,
            caller.payload,
          );
          const frame = await (/^(flow|pong|redeliver)$/.test(name)
            ? caller.settle()
            : connection.next(awaited, 2_000));
          if (frame) errors.push(frame.command.text(responses.get(frame.type) ?? 0));
        }
        const error = errors.find(Boolean) ?? (connection.isClosed ? "the node closed the connection" : undefined);
        if (error !== undefined) throw new Error(error);
      };
    }),
  rejections: Object.fromEntries(unsupported.map((name) => [name, /not support|no transactions/])),
};

const bodies: FieldRules = [
  [/^(GET|DELETE)/, undefined],
  [/deduplication/, true],
  [/Strategy$/, "ALWAYS_INCOMPATIBLE"],
  [/partitions$/, 3],
  [/schemas/, { type: "AVRO", schema: avroOf("more") }],
  [/resetcursor$/, { ledgerId: -1, entryId: -1 }],
  [/tenants/, {}],
];

export const pulsarAdmin: Surface = {
  name: "pulsar-admin",
  rows: Object.keys(adminRoutes),
  entryOf: (route) => (names) => {
    const isPartitioned = /^(POST|DELETE).*partitions$|partitioned-stats$/.test(route);
    const isNew = isPartitioned || /^PUT .*\/\*\/\*\/\*(\/partitions)?$/.test(route);
    const name = route.includes("*/*/*") ? names[isNew ? "unused" : "of"]("pulsar") : "shop";
    const below = route.includes("/schemas/") ? 0 : route.startsWith("PUT") ? "another" : "s";
    const line = fillRoute(
      route,
      () => names.scopeOf(name),
      () => "prod",
      () => name,
      () => below,
      () => 1,
    );
    const body = valueByRule(bodies, route, names)?.[0];
    return async (caller) => {
      if (isPartitioned && names.isOwn)
        await caller.http("pulsarAdmin", `PUT /admin/v2/persistent/shop/prod/${name}/partitions`, 2);
      return caller.http("pulsarAdmin", route.startsWith("DELETE") ? `${line}?force=true` : line, body);
    };
  },
};
