// Reads RabbitMQ exports. The expected policies are those that RabbitMQ 4.2 reports for the same definitions.

import { Buffer } from "node:buffer";
import { expect, test } from "vitest";
import { parseDefinitions } from "../src/commands/amqp/definitions-file.ts";
import { planImport } from "../src/commands/amqp/import-plan.ts";

const parse = (text: string, encoding: BufferEncoding = "utf8") =>
  parseDefinitions("f.json", Buffer.from(text, encoding));
const plan = (file: object, vhost?: string) => planImport(parse(JSON.stringify(file)), vhost);
const quorum = { "x-queue-type": "quorum" };
const policy = (name: string, pattern: string, priority: number, definition: object) => ({
  name,
  pattern,
  priority,
  definition,
});

test("the highest policy that suits the queue's type applies, and the lowest limit", () => {
  const { declarations, omissions } = plan({
    exchanges: [{ name: "orders", type: "topic" }],
    queues: [
      { name: "mail", arguments: { "x-message-ttl": 90_000, "x-dead-letter-exchange": "own" } },
      { name: "limited-classic", arguments: { "x-max-length": 10 } },
      { name: "limited-quorum", arguments: quorum },
    ],
    policies: [
      policy("low", ".*", 0, { expires: 86_400_000, "alternate-exchange": "rest", "ha-mode": "all" }),
      policy("ttl", "(?i)\\AMAIL\\z", 1, { "message-ttl": 60_000, "dead-letter-exchange": "dlx", "max-length": 900 }),
      policy("limit", "^limited", 5, { "delivery-limit": 3 }),
      policy("posix", "[[:alpha:]]", 9, { "max-length": 1 }),
      policy("unused", "^none", 9, { "max-length": 1 }),
    ],
    parameters: [{ component: "operator_policy", name: "cap", value: policy("", ".*", 0, { "max-length": 500 }) }],
  });
  expect([...declarations.exchanges, ...declarations.queues].map((one) => one.policy)).toEqual([
    { "alternate-exchange": "rest" },
    { "x-message-ttl": 60_000, "x-max-length": 500 },
    { "x-expires": 86_400_000 },
    { "x-delivery-limit": 3, "x-max-length": 500 },
  ]);
  expect(omissions.map(({ name, reason }) => `${name}: ${reason}`)).toEqual([
    ...["rest", "own"].map((name) => expect.stringMatching(`^${name}: the file uses it but lacks it`)),
    "amq.direct, amq.fanout, amq.headers, amq.match, amq.topic: amq.* exchanges take no policy",
    "low: only these keys, which have no equivalent: ha-mode; RabbitMQ passes it over for quorum queues because of ha-mode",
    "posix: its pattern is not a JavaScript regular expression; rewrite it in the file",
    "unused: it applies to nothing that is imported",
  ]);
});

test("a policy for mirrored queues applies to a quorum queue that has no other, and its keys are named", () => {
  const { declarations, omissions } = plan({
    queues: [
      { name: "pay", arguments: quorum },
      { name: "mail", arguments: quorum },
      { name: "untyped", arguments: { "x-queue-type": "undefined" } },
    ],
    policies: [
      policy("mirror", "pay|mail", 5, { "ha-mode": "all", "dead-letter-exchange": "amq.fanout" }),
      policy("own", "mail", 0, { "max-length": 9 }),
      policy("lazy", "pay", 9, { "queue-mode": "lazy", "max-length": 1 }),
    ],
  });
  expect(declarations.queues.map((one) => one.policy)).toEqual([
    { "x-dead-letter-exchange": "amq.fanout" },
    { "x-max-length": 9 },
    {},
  ]);
  expect(omissions.map(({ reason }) => reason)).toEqual([
    expect.stringMatching(/no equivalent: ha-mode; .* but the import applies it/),
    expect.stringMatching(/applies to nothing .* quorum queues because of queue-mode$/),
  ]);
});

test("everything that is not carried over is named, without secrets", () => {
  const { declarations, omissions } = plan({
    users: [{ name: "app", password_hash: "secret" }],
    permissions: [{ user: "app", vhost: "/" }],
    parameters: [{ component: "shovel", name: "east", value: { "src-uri": "amqp://app:secret@east" } }],
    exchanges: [{ name: "amq.topic" }, { name: "dice", type: "x-random" }],
    queues: [
      { name: "log", type: "mqtt_qos0" },
      { name: "events", durable: false, auto_delete: true },
      { name: "a" },
      { name: "a" },
    ],
    bindings: [
      { source: "dice", destination: "a" },
      { source: "amq.topic", destination: "log" },
      { source: "amq.topic", destination: "a", arguments: [] },
    ],
  });
  expect(omissions.map(({ kind, name }) => `${kind} ${name}`)).toEqual([
    "user app",
    "permission app",
    "parameter east",
    "exchange dice",
    "queue log",
    "queue events",
    "queue a",
    "binding dice -> queue a",
    "binding amq.topic -> queue log",
  ]);
  expect(JSON.stringify(omissions)).not.toContain("secret");
  expect(declarations).toMatchObject({ exchanges: [], queues: [{ name: "a" }], bindings: [{ destination: "a" }] });
});

test("streams, consistent-hash and local-random exchanges are carried over", () => {
  const { declarations, omissions } = plan({
    exchanges: [
      { name: "hash", type: "x-consistent-hash" },
      { name: "calls", type: "x-local-random" },
    ],
    queues: [{ name: "log", type: "stream", arguments: { "x-max-age": "7D" } }],
  });
  expect(omissions).toEqual([]);
  expect(declarations).toMatchObject({
    exchanges: [{ type: "x-consistent-hash" }, { type: "x-local-random" }],
    queues: [{ arguments: { "x-queue-type": "stream", "x-max-age": "7D" } }],
  });
});

test("what an export of RabbitMQ 4 leaves unsaid is named", () => {
  const { declarations, omissions } = plan({
    rabbit_version: "4.2.5",
    vhosts: [{ name: "/", limits: [["max-queues", 100]] }],
    parameters: [{ component: "vhost-limits", name: "limits", value: { "max-queues": 100 } }],
    queues: [
      { name: "pay", arguments: quorum },
      { name: "mail", arguments: { ...quorum, "x-delivery-limit": 3 } },
    ],
    bindings: [
      { source: "internal", destination: "pay" },
      { source: "internal", destination: "mail" },
      { source: "amq.rabbitmq.trace", destination: "pay" },
    ],
  });
  expect(omissions.map(({ kind, name }) => `${kind} ${name}`)).toEqual([
    "vhost limits /",
    "binding amq.rabbitmq.trace -> queue pay",
    "exchange internal",
    "delivery limit pay",
  ]);
  // The cluster may have that exchange already.
  expect(declarations.bindings.map(({ source }) => source)).toEqual(["internal", "internal"]);
});

test("--vhost selects a virtual host, or names that of a file without any", () => {
  const queues = [
    { name: "a", vhost: "/" },
    { name: "b", vhost: "shop", arguments: quorum },
  ];
  const vhosts = [{ name: "shop", metadata: { default_queue_type: "quorum" } }];
  expect(plan({ vhosts, queues }, "shop").declarations.queues).toMatchObject([{ name: "b", arguments: quorum }]);
  expect(plan({ queues: [{ name: "a" }] }, "shop").declarations.queues).toMatchObject([{ virtualHost: "shop" }]);
  expect(() => plan({ queues }, "shpo")).toThrow('the file has no virtual host "shpo"');
});

test("Windows' encodings are read, and a malformed file is rejected with the place", () => {
  for (const encoding of ["utf8", "utf16le"] as const)
    expect(planImport(parse('\ufeff{"queues":[{"name":"é"}]}', encoding), undefined).declarations.queues[0]!.name).toBe(
      "é",
    );
  expect(() => parse('{"queues":[{"name":"é"}]}', "latin1")).toThrow("not UTF-8");
  expect(() => parse('{"queues": [')).toThrow("f.json: invalid JSON");
  expect(() => parse('{"name":"app"}')).toThrow("not a RabbitMQ export");
  expect(() => plan({ queues: [{ name: "a" }, { name: 7 }] })).toThrow(
    'f.json, entry 2 of queues: "name" must be a string, found a number',
  );
});
