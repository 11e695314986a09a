// The contract suite: bad input, slow readers, delivery between protocols, and nodes that die or stop.

import { Buffer } from "node:buffer";
import { describe, expect, test } from "vitest";
import { amqp091 } from "../../../packages/gateways/amqp/test/v091/driver.ts";
import { stomp } from "../../../packages/gateways/stomp/test/driver.ts";
import { drivers } from "../../support/protocols/drivers.ts";
import type { Driver, RawClient } from "../../support/protocols/raw-client.ts";
import { numbered, Stage } from "../../support/protocols/stage.ts";

const stage = await Stage.start(3, { "gateway.routes": ["shared/#=shared", "small/#=small"] });
await stage.run(stage.varve.admin.createTopics([{ name: "small", config: { "max.message.bytes": 10_000 } }]));
const bytesOf = (text: string) => new Uint8Array(Buffer.from(text, "latin1"));
const everyByte = String.fromCharCode(...Array(256).keys());
const mutations = 60;

async function expectDelivery(driver: Driver, options = {}): Promise<void> {
  const subject = `${stage.name("plain")}/a`;
  const reader = await stage.subscriber(driver, subject, { ...options, node: 2 });
  const writer = await stage.publisher(driver, options);
  const payloads = ["first", "", everyByte];
  for (const payload of payloads) writer.publish(subject, payload);
  await stage.until(() => reader.messages.length === payloads.length);
  expect(reader.messages).toMatchObject(payloads.map((payload) => ({ subject, payload })));
}

describe.each(drivers)("$name", (driver) => {
  const { protocol, features } = driver;

  test("messages cross nodes without a login", () => expectDelivery(driver));

  test("any login passes while access control is off", () =>
    expectDelivery(driver, { user: "anyone", password: "anything" }));

  test("input may arrive one byte at a time", () => expectDelivery(driver, { isDripping: true }));

  if (["mqtt", "zeromq", "amqp"].includes(protocol)) {
    test("a trickle does not extend the handshake's deadline", async () => {
      const login = { user: "anyone", password: "anything" };
      const [prompt, slow] = [await stage.publisher(driver, login), await stage.dial(driver)];
      for (const byte of prompt.sent.slice(0, 8)) {
        slow.send(byte);
        await stage.until(() => slow.isClosed, 4_000);
      }
      expect([prompt.isClosed, slow.isClosed]).toEqual([false, true]);
    });
  }

  test.each([driver.oversized, ...driver.malformed])(
    "the frame %j closes its connection with an error and a log line",
    async (frame) => {
      const subject = `${stage.name("before")}/a`;
      const [reader, client] = [await stage.subscriber(driver, subject), await stage.publisher(driver)];
      client.publish(subject, "valid");
      await stage.until(() => reader.messages.length === 1);
      await stage.settle();
      const sinceMs = stage.world.nowMs;
      client.send(frame);
      // The oversized frame's body never arrives, so its length alone must be rejected.
      expect(await stage.until(() => client.isClosed, 1_000)).toBe(true);
      if (features.includes("errors")) expect(client.errors).toHaveLength(1);
      expect(stage.logs(sinceMs)).toContainEqual(expect.objectContaining({ message: "closing connection", protocol }));
      expect(reader.isRejected).toBe(false);
    },
  );

  test("a frame that never ends is cut off", async () => {
    const client = await stage.dial(driver);
    client.send("A".repeat(200_000));
    expect(await stage.until(() => client.isClosed, 1_000)).toBe(true);
  });

  test.each([
    "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Type: text/plain\r\n\r\n",
    "GET / HTTP/1.1\r\nHost: localhost\r\nAccept: ",
    "\x16\x03\x01\x02\0\x01\0\x01\xfc\x03\x03\r\n",
  ])("a browser's request that starts with %j publishes nothing", async (start) => {
    const prefix = stage.name("web");
    const reader = await stage.subscriber(driver, `${prefix}/a`);
    const writer = await stage.publisher(driver);
    writer.publish(`${prefix}/a`, "first");
    await stage.until(() => reader.messages.length === 1);
    const browser = await stage.dial(driver);
    browser.send(start + writer.sent);
    expect(await stage.until(() => browser.isClosed, 1_000)).toBe(true);
    // The driver cannot parse the response to a request that it did not make.
    browser.violations.length = 0;
    await stage.settle();
    expect(reader.payloads).toEqual(["first"]);
  });

  test("an unsupported request gets the protocol's error", async () => {
    const { frame, isHandshake } = driver.unsupported;
    const client = await (isHandshake ? stage.dial(driver) : stage.publisher(driver));
    client.send(frame);
    await stage.until(() => client.isRejected, 1_000);
    expect(client.errors).toHaveLength(1);
  });

  test("a message above the topic's limit is not dropped in silence", async () => {
    const client = await stage.publisher(driver);
    client.publish("small/a", stage.world.random.shuffle([...everyByte.repeat(80)]).join(""));
    await stage.until(() => client.isRejected, 5_000);
    expect({ isRejected: client.isRejected, acks: client.acks }).toEqual({ isRejected: true, acks: 0 });
  });

  test("no key or header from a plain producer breaks a frame or forges a message", async () => {
    const prefix = `shared/${stage.name("hostile")}`;
    // Another producer reaches the consumers of an exchange's protocol through a queue's topic.
    const queue = features.includes("exchanges") ? stage.name("queue") : undefined;
    const reader = await (queue === undefined ? stage.subscriber(driver, `${prefix}/#`) : stage.publisher(driver));
    if (queue !== undefined) await reader.consumeQueue!(queue);
    const texts = ["a b", "a\tb", "\0", "\xff\xfe", "\xed\xa0\x80", "+", "#", "*", ">", "", "/", "x".repeat(70_000)];
    texts.push("a 1 6\r\nforged\r\nMSG a", "a\r\nForged: 1", "a\nb");
    const names = [
      "name",
      "content-type",
      "varve.reply.subject",
      "varve.correlation.id",
      // A queue dead-letters a job with a malformed expiry.
      ...(queue === undefined ? ["varve.expires.at"] : []),
      `varve.via.${protocol}.x`,
    ];
    const key = `${prefix}/a`;
    const withHeaders = texts.flatMap((text) => [
      ...names.map((name) => ({ key, value: "header", headers: { [name]: bytesOf(text) } })),
      { key, value: "header", headers: { [text.slice(0, 1_000)]: "value" } },
    ]);
    const records = [
      ...texts.map((text) => ({ key: bytesOf(`${prefix}/${text}`), value: "key" })),
      ...withHeaders,
      { key, value: null },
      { key, value: "last", headers: { plain: "value" } },
    ];
    await stage.run(Promise.all(records.map((record) => stage.varve.send(queue ?? "shared", record))));
    await stage.until(() => reader.payloads.includes("last") || reader.violations.length > 0);
    expect(reader.isRejected).toBe(false);
    expect(reader.payloads.filter((payload) => payload !== "key")).toEqual([
      ...withHeaders.map(() => "header"),
      "",
      "last",
    ]);
    const subjects = queue === undefined ? [key, ...texts.map((text) => `${prefix}/${text}`)] : [queue];
    expect(reader.messages.filter(({ subject }) => !subjects.includes(subject))).toEqual([]);
    expect(
      reader.messages.flatMap(({ headers = [] }) => headers).filter(([name]) => /^(Forged|varve\.via)/.test(name)),
    ).toEqual([]);
    if (features.includes("headers")) expect(reader.messages.at(-1)!.headers).toEqual([["plain", "value"]]);
  });
});

// After the tests that expect a log line, since these use up the budget for them.
test.each(drivers)("mutated $name conversations harm nothing, and leave no connection behind", async (driver) => {
  const [reader, writer] = [
    await stage.subscriber(driver, "mutated/#", { clientId: "r" }),
    await stage.publisher(driver, { user: "u" }),
  ];
  writer.publish("mutated/a", "payload");
  await stage.until(() => reader.messages.length === 1);
  const conversations = [reader.sent, writer.sent];
  const random = stage.world.random.stream(driver.name);
  const clients = [reader, writer];
  for (let count = 0; count < mutations; count++) {
    let bytes = random.pick(conversations);
    for (let edits = random.integer(1, 3); edits > 0; edits--) {
      // Most edits spare the handshake, so that they reach the later states.
      const at = Math.max(random.below(bytes.length + 1), random.below(bytes.length + 1));
      const inserted = random.pick(["", "\0", "\xff", "\r\n", "9", random.pick([...everyByte]), bytes.slice(at)]);
      bytes = bytes.slice(0, at) + inserted + bytes.slice(at + random.below(3));
    }
    const client = await stage.dial(driver);
    client.send(bytes);
    clients.push(client);
  }
  await stage.settle();
  for (const { wire } of clients) wire.destroy();
  await stage.world.runFor(3_000);
  expect((await stage.run(stage.varve.admin.listConnections({ protocol: driver.protocol }))).connections).toEqual([]);
  await expectDelivery(driver);
});

/** One client for each driver. */
async function ofEach(open: (driver: Driver) => Promise<RawClient>): Promise<RawClient[]> {
  const clients = [];
  for (const driver of drivers) clients.push(await open(driver));
  return clients;
}

const from = ({ messages }: RawClient, subject: string) =>
  messages.filter((message) => message.subject === subject).map(({ payload }) => payload);

/** By their indexes in `drivers`, which repeat in a longer list of clients. */
function hears(reader: number, writer: number): boolean {
  const hasExchanges = (at: number) => drivers[at % drivers.length]!.features.includes("exchanges");
  return !hasExchanges(reader) || hasExchanges(writer);
}

test("every protocol hears every other on a shared topic, in each publisher's order", async () => {
  const readers = await ofEach((driver) => stage.subscriber(driver, "shared/pairs/#", { node: 3 }));
  const writers = await ofEach((driver) => stage.publisher(driver));
  // Each protocol's separator is an ordinary character in the others.
  const subjects = drivers.map(({ name }) => `shared/pairs/${name}/v1.2:3`);
  const payloads = [...numbered(20), everyByte];
  for (const payload of payloads) for (const [at, writer] of writers.entries()) writer.publish(subjects[at]!, payload);
  const expectedOf = (reader: number) => subjects.map((_, writer) => (hears(reader, writer) ? payloads : []));
  await stage.until(() => readers.every(({ messages }, at) => messages.length === expectedOf(at).flat().length));
  for (const [at, reader] of readers.entries())
    expect(subjects.map((subject) => from(reader, subject))).toEqual(expectedOf(at));
  for (const subject of subjects) expect(await stage.stored("shared", subject)).toHaveLength(payloads.length);
});

test("a reader that stalls delays no other, and then continues without a gap", async () => {
  const stalled = await ofEach((driver) => stage.subscriber(driver, "shared/slow/#"));
  const prompt = await ofEach((driver) => stage.subscriber(driver, "shared/slow/#"));
  for (const { wire } of stalled) wire.pause();
  // More than the socket and the node's queue for one connection hold together.
  const payloads = numbered(100, 32_000);
  const writer = await stage.publisher(amqp091);
  for (const payload of payloads) writer.publish("shared/slow/a", payload);
  await stage.until(() => writer.acks === payloads.length);
  const haveAll = (clients: RawClient[]) => () => clients.every(({ messages }) => messages.length === payloads.length);
  expect(await stage.until(haveAll(prompt), 2_000)).toBe(true);
  const lagging = async () => {
    const { connections } = await stage.run(stage.varve.admin.listConnections({ limit: 1_000 }));
    return connections.filter(({ lag = 0 }) => lag > 0).map(({ protocol }) => protocol);
  };
  // A queue's backlog is not its consumer's lag.
  const logReaders = drivers.filter(({ features }) => !features.includes("exchanges"));
  expect((await lagging()).sort()).toEqual(logReaders.map(({ protocol }) => protocol).sort());
  for (const { wire } of stalled) wire.resume();
  await stage.until(haveAll(stalled));
  expect(await lagging()).toEqual([]);
  for (const reader of stalled) expect(reader.payloads.map(Number.parseFloat)).toEqual([...payloads.keys()]);
});

test("AMQP and STOMP take a body above the limit of the other protocols", async () => {
  const subject = `${stage.name("large")}/a`;
  const reader = await stage.subscriber(amqp091, subject);
  const writer = await stage.publisher(stomp);
  writer.publish(subject, "x".repeat(1_500_000));
  await stage.until(() => reader.messages.length === 1 && writer.acks === 1);
  expect(reader.payloads.map(({ length }) => length)).toEqual([1_500_000]);
});

test("a consumer that closes uses up the last delivery of only one message of a queue", async () => {
  const head = `destination:/queue/${stage.name("limited")}\nx-delivery-limit:1`;
  const rounds: string[][] = [];
  for (let round = 0; round < 4; round += 1) {
    const client = await stage.publisher(stomp);
    if (round === 0) for (const body of "abc") client.send(`SEND\n${head}\n\n${body}\0`);
    client.send(`SUBSCRIBE\nid:1\nack:client\n${head}\n\n\0`);
    await stage.until(() => client.messages.length > 0);
    await stage.settle();
    rounds.push(client.payloads);
    client.send("DISCONNECT\n\n\0");
    await stage.until(() => client.isClosed);
  }
  expect(rounds).toEqual([["a", "b", "c"], ["a"], ["b"], ["c"]]);
});

test.each([
  ["kill", 1],
  ["kill", 2],
  ["kill", 3],
  ["stop", 1],
  ["stop", 2],
] as const)(
  "a %s of node %i loses no confirmed message, and the other nodes' clients carry on",
  async (fault, node) => {
    const prefix = `shared/${stage.name("fault")}`;
    const survivor = (node % 3) + 1;
    const readers = await ofEach((driver) => stage.subscriber(driver, `${prefix}/#`, { node: survivor }));
    const doomedReaders = await ofEach((driver) => stage.subscriber(driver, `${prefix}/#`, { node }));
    const doomed = await ofEach((driver) => stage.publisher(driver, { node }));
    const steady = await ofEach((driver) => stage.publisher(driver, { node: survivor }));
    const writers = [...doomed, ...steady];
    const payloads = numbered(20);
    for (const [count, payload] of payloads.entries()) {
      for (const [at, writer] of writers.entries()) writer.publish(`${prefix}/${at}`, payload);
      await stage.world.runFor(count === 0 ? 500 : 3);
      if (count === 9) await stage[fault](node);
    }
    const subjectOf = (writer: RawClient) => `${prefix}/${writers.indexOf(writer)}`;
    const isComplete = (reader: RawClient, at: number) =>
      steady.every((one, writer) => !hears(at, writer) || from(reader, subjectOf(one)).length === payloads.length);
    await stage.until(() => readers.every(isComplete), 25_000);
    await stage.settle();
    expect([...doomed, ...doomedReaders].filter(({ isClosed }) => !isClosed)).toEqual([]);
    expect(
      [...readers, ...steady].flatMap(({ errors, isClosed }) => (isClosed ? ["closed", ...errors] : errors)),
    ).toEqual([]);
    for (const [at, reader] of readers.entries()) {
      for (const writer of writers.filter((_, writerAt) => hears(at, writerAt))) {
        const received = from(reader, subjectOf(writer));
        // A node that stops finishes what it has received.
        const countMin = steady.includes(writer) ? payloads.length : fault === "stop" ? 10 : Math.max(1, writer.acks);
        expect(received).toEqual(payloads.slice(0, Math.max(countMin, received.length)));
      }
    }
    await stage.run(stage.boot(node));
    await stage.world.runFor(5_000);
  },
);
