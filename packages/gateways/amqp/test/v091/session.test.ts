// An AMQP 0-9-1 connection on a scripted virtual host: what depends on the order in which things finish.

import { setImmediate as turn } from "node:timers/promises";
import { FairPool } from "@varve/gateway";
import {
  ExchangeError,
  type HeaderValue,
  type Message,
  type PublishResult,
  QueueFullError,
  type SessionOptions,
  type Subscriber,
} from "@varve/gateway-exchanges";
import type { Connection } from "@varve/listener";
import { expect, test, vi } from "vitest";
import type { AmqpNode } from "../../src/node.ts";
import { propertiesOfMessage } from "../../src/v091/mapping.ts";
import { type Fields, type Method, type MethodName, methodFrame, readMethod } from "../../src/v091/methods.ts";
import { readProperties } from "../../src/v091/properties.ts";
import { Amqp091Session } from "../../src/v091/session.ts";
import { frameTypes, Reader, Writer } from "../../src/v091/wire.ts";

const message: Message = { body: Uint8Array.of(1), exchange: "", routingKey: "q", properties: {}, headers: [] };
const flags = { ticket: 0, noWait: false, arguments: [] };
const declare = { ...flags, queue: "q", passive: true, durable: false, exclusive: false, autoDelete: false };
const consume = { ...flags, queue: "q", consumerTag: "c", noLocal: false, noAck: false, exclusive: false };
const close = { replyCode: 200, replyText: "", failedMethod: 0 };

async function connect(poolBytes = 10_000_000, product = "any", frameMax = 0) {
  const sent: (Method & { channel: number })[] = [];
  const results: ((result: PublishResult) => void)[] = [];
  const subscribers: Subscriber[] = [];
  /** Declarations and new consumers wait for it. */
  const slow = Promise.withResolvers<void>();
  const consumer = { wake: vi.fn(), cancel: vi.fn(async () => {}) };
  const host = {
    sender: () => ({ publish: (_: Message, published: (result: PublishResult) => void) => results.push(published) }),
    checkQueue: (name: string) => slow.promise.then(() => ({ name, messages: 0, consumers: 0 })),
    consume: (_: string, subscriber: Subscriber) => slow.promise.then(() => subscribers.push(subscriber) && consumer),
    settled: async () => {},
    close: vi.fn(async () => {}),
  };
  let options!: SessionOptions;
  let holds = 0;
  const connection = {
    isClosed: false,
    isBehind: false,
    labels: { clientId: "", subscriptions: 0 },
    get isHeld() {
      return holds > 0;
    },
    hold() {
      holds += 1;
      return () => (holds -= 1);
    },
    send(bytes: Uint8Array) {
      const reader = new Reader(bytes);
      if (bytes.length > 8 && reader.uint8() === frameTypes.method) {
        const [channel] = [reader.uint16(), reader.uint32()];
        sent.push({ channel, ...readMethod(reader.uint32(), reader) });
      }
      return !connection.isBehind;
    },
    login: async () => ({ user: "anonymous", principal: { user: "anonymous", mechanism: "none", host: "" } }),
    close: () => (connection.isClosed = true),
    flush() {},
    limitFrames() {},
    setIdleTimeout() {},
  };
  const bufferMemory = new FairPool("bytes", poolBytes);
  const open = async (_caller: unknown, _name: string, given: SessionOptions) => {
    options = given;
    return host;
  };
  const subscriptionMemory = new FairPool("bytes", 20_000);
  /** Each reading of it takes this long. */
  const clock = { readMs: 0, nowMs: 0, monotonicMs: () => (clock.nowMs += clock.readMs), defer: setImmediate };
  const context = { version: "0", clusterId: "test", gateway: { subscriptionMemory, ports: { clock } } };
  const node = { context, exchanges: { open, messageBytesMax: 1_048_576 }, bufferMemory, closing: new Set() };
  const session = new Amqp091Session(node as unknown as AmqpNode, connection as unknown as Connection);
  const write = (bytes: Uint8Array) => expect(session.receive(bytes)).toBe(bytes.length);
  const call = <Name extends MethodName>(channel: number, name: Name, fields: Fields<Name>) => {
    write(methodFrame(channel, name, fields));
    return turn();
  };
  const publish = (channel: number, bodyBytes: number, sentBytes = bodyBytes) => {
    const fields = { ticket: 0, exchange: "", routingKey: "q", mandatory: false, immediate: false };
    const writer = new Writer();
    writer.raw(methodFrame(channel, "basic.publish", fields));
    const header = writer.startFrame(frameTypes.header, channel);
    writer.long(60 << 16);
    writer.longLong(bodyBytes);
    writer.short(0);
    writer.endFrame(header);
    const body = writer.startFrame(frameTypes.body, channel);
    writer.raw(new Uint8Array(sentBytes));
    writer.endFrame(body);
    session.receive(writer.take());
  };
  const properties = [
    ["capabilities", { kind: "table", entries: [["connection.blocked", true]] }],
    ["product", product],
  ] as const;
  await call(0, "connection.start-ok", { properties, mechanism: "ANONYMOUS", response: Uint8Array.of(), locale: "" });
  await call(0, "connection.tune-ok", { channelMax: 0, frameMax, heartbeat: 0 });
  await call(0, "connection.open", { virtualHost: "/", reserved: "", insist: false });
  for (const channel of [1, 2]) await call(channel, "channel.open", { reserved: "" });
  await call(1, "confirm.select", { noWait: true });
  /** The methods since the last call. */
  const replies = () => turn().then(() => sent.splice(0));
  await replies();
  const scripted = { host, options, consumer, results, subscribers, slow };
  return { session, connection, bufferMemory, subscriptionMemory, clock, call, publish, replies, ...scripted };
}

test("a slow command delays only its own channel, until that channel's backlog is full", async () => {
  const { call, publish, replies, results, slow, connection, bufferMemory } = await connect();
  await call(1, "queue.declare", declare);
  await call(1, "channel.flow", { active: true });
  await call(2, "basic.qos", { prefetchSize: 0, prefetchCount: 1, global: false });
  expect(await replies()).toEqual([{ channel: 2, name: "basic.qos-ok" }]);
  for (let count = 0; count < 11; count++) publish(1, 100_000);
  expect([results.length, connection.isHeld]).toEqual([0, true]);
  slow.resolve();
  expect(await replies()).toMatchObject([{ name: "queue.declare-ok" }, { name: "channel.flow-ok" }]);
  expect([results.length, connection.isHeld, bufferMemory.total]).toEqual([11, false, 0]);
});

test("confirms share a frame, but never cover a message that failed", async () => {
  const { publish, replies, results, call } = await connect();
  const outcomes: PublishResult[] = ["stored", "unroutable", new ExchangeError("unavailable", "no leader"), "stored"];
  outcomes.push(new ExchangeError("denied", "no write"), "stored");
  for (const _ of outcomes) publish(1, 1);
  for (const [at, outcome] of outcomes.entries()) results[at]!(outcome);
  expect(await replies()).toMatchObject([
    { name: "basic.ack", deliveryTag: 2, multiple: true },
    { name: "basic.nack", deliveryTag: 3, multiple: false },
    { name: "basic.ack", deliveryTag: 4, multiple: false },
    { name: "channel.close", replyCode: 403, replyText: "ACCESS_REFUSED - no write" },
  ]);
  await call(1, "channel.close-ok", {});
  await call(1, "channel.open", { reserved: "" });
  expect(await replies()).toMatchObject([{ channel: 1, name: "channel.open-ok" }]);
});

test("without confirms, a message that may be lost closes the connection", async () => {
  const { publish, replies, results } = await connect();
  publish(2, 1);
  results[0]!(new ExchangeError("unavailable", "no leader"));
  expect(await replies()).toMatchObject([{ name: "connection.close", replyCode: 541 }]);
});

test("without confirms, only a full queue drops a message in silence", async () => {
  const { publish, replies, results } = await connect();
  for (const _ of [0, 1]) publish(2, 1);
  results[0]!(new QueueFullError({ name: "q" } as never));
  expect(await replies()).toEqual([]);
  results[1]!(new ExchangeError("limit", "no memory"));
  expect(await replies()).toMatchObject([{ name: "channel.close", replyCode: 406 }]);
});

test("incomplete bodies count against the node's pool, which a closed connection frees", async () => {
  const { publish, replies, bufferMemory } = await connect(1_500_000);
  publish(1, 1_000_000, 10);
  expect(bufferMemory.total).toBeGreaterThan(1_000_000);
  publish(2, 1_000_000, 10);
  expect(await replies()).toMatchObject([{ name: "connection.close", replyCode: 506 }]);
  expect(bufferMemory.total).toBe(0);
});

test("headers above the consumer's frame_max close its channel, and the message goes back", async () => {
  const { call, replies, slow, subscribers } = await connect(undefined, undefined, 4_096);
  slow.resolve();
  await call(1, "basic.consume", consume);
  await replies();
  const ackTypes = [4_000, 4_100].map((length) => {
    const settle = vi.fn();
    const delivery = { count: 1, isRedelivered: false, settle };
    subscribers[0]!.deliver({ ...message, headers: [["h", "x".repeat(length)]] }, delivery);
    return settle.mock.calls[0]?.[0];
  });
  expect([ackTypes, subscribers[0]!.credit()]).toEqual([[undefined, "return"], 0]);
  expect(await replies()).toMatchObject([
    { name: "basic.deliver" },
    { name: "channel.close", replyCode: 406, replyText: expect.stringContaining("frame_max is 4096") },
  ]);
});

test("a message that is too large closes its channel after the commands before it", async () => {
  const { session, call, publish, replies, results, slow } = await connect();
  await call(1, "queue.declare", declare);
  publish(1, 1);
  publish(1, 1_100_000, 100_000);
  const writer = new Writer();
  for (let count = 0; count < 10; count++) {
    const body = writer.startFrame(frameTypes.body, 1);
    writer.raw(new Uint8Array(100_000));
    writer.endFrame(body);
  }
  session.receive(writer.take());
  slow.resolve();
  expect(await replies()).toMatchObject([{ name: "queue.declare-ok" }]);
  results[0]!("stored");
  expect(await replies()).toMatchObject([{ name: "basic.ack" }, { name: "channel.close", replyCode: 406 }]);
});

test("a table that is nested too deep closes the connection", async () => {
  const { call, replies } = await connect();
  let value: HeaderValue = null;
  for (let depth = 0; depth < 16; depth++) value = { kind: "list", items: [value] };
  await call(1, "queue.declare", { ...declare, arguments: [["deep", value]] });
  expect(await replies()).toMatchObject([{ name: "connection.close", replyCode: 502 }]);
});

test("a consumer that starts while its channel closes is cancelled before the close is confirmed", async () => {
  const { call, replies, slow, consumer, subscribers, connection } = await connect();
  await call(1, "basic.consume", consume);
  await call(1, "channel.close", close);
  slow.resolve();
  expect(await replies()).toMatchObject([{ name: "basic.consume-ok" }, { name: "channel.close-ok" }]);
  expect([subscribers[0]!.credit(), consumer.cancel.mock.calls.length, connection.labels.subscriptions]).toEqual([
    0, 1, 0,
  ]);
});

test("a client that is behind gets no message until it has caught up", async () => {
  const { call, slow, consumer, subscribers, connection, session } = await connect();
  slow.resolve();
  await call(1, "basic.consume", consume);
  connection.isBehind = true;
  subscribers[0]!.deliver(message, { count: 1, isRedelivered: false, settle() {} });
  expect(subscribers[0]!.credit()).toBe(0);
  consumer.wake.mockClear();
  session.writable();
  await turn();
  expect([consumer.wake.mock.calls.length, subscribers[0]!.credit() > 0]).toEqual([1, true]);
});

test.each([
  ["amqplib", 1],
  ["py-amqp", 5],
])("after a higher prefetch, a running consumer of %s has a credit of %i", async (product, credit) => {
  const { call, slow, subscribers } = await connect(undefined, product);
  slow.resolve();
  await call(1, "basic.qos", { prefetchSize: 0, prefetchCount: 1, global: false });
  await call(1, "basic.consume", consume);
  await call(1, "basic.qos", { prefetchSize: 0, prefetchCount: 5, global: false });
  await call(1, "basic.consume", { ...consume, consumerTag: "later" });
  expect(subscribers.map((subscriber) => subscriber.credit())).toEqual([credit, 5]);
});

test("channels and consumers count against the node's memory for subscriptions", async () => {
  const { call, replies, slow, subscriptionMemory, connection } = await connect();
  slow.resolve();
  const twoChannels = subscriptionMemory.total;
  await call(1, "basic.consume", consume);
  expect(subscriptionMemory.total).toBe(1.5 * twoChannels);
  await call(1, "channel.close", close);
  expect(subscriptionMemory.total).toBe(0.5 * twoChannels);
  for (let channel = 3; channel < 20 && !connection.isClosed; channel++)
    await call(channel, "channel.open", { reserved: "" });
  expect((await replies()).at(-1)).toMatchObject({ name: "connection.close", replyCode: 506 });
  expect(subscriptionMemory.total).toBe(0);
});

test("a backlog of costly commands yields to other connections", async () => {
  const { call, replies, slow, clock } = await connect();
  await call(1, "queue.declare", declare);
  for (const _ of [0, 1, 2]) await call(1, "channel.flow", { active: true });
  clock.readMs = 10;
  slow.resolve();
  expect(await replies()).toMatchObject([{ name: "queue.declare-ok" }, { name: "channel.flow-ok" }]);
  await turn();
  expect(await replies()).toHaveLength(2);
});

test("a full disk blocks the connection once, however many channels wait", async () => {
  const { options, replies } = await connect();
  for (const reason of ["the disk is full", "the disk is full", undefined, undefined]) options.blocked!(reason);
  expect(await replies()).toEqual([
    { channel: 0, name: "connection.blocked", reason: "the disk is full" },
    { channel: 0, name: "connection.unblocked" },
  ]);
});

test("a stopping node confirms what it has received before it closes", async () => {
  const { session, publish, replies, results, host } = await connect();
  publish(1, 1);
  session.drain();
  expect(await replies()).toEqual([]);
  results[0]!("stored");
  expect(await replies()).toMatchObject([{ name: "basic.ack" }, { name: "connection.close", replyCode: 320 }]);
  expect(host.close).toHaveBeenCalledOnce();
});

test("commands that arrived before the socket closed still run", async () => {
  const { session, call, publish, results, slow, host } = await connect();
  await call(2, "queue.declare", declare);
  publish(2, 1);
  session.closed();
  slow.resolve();
  await turn();
  expect([results.length, host.close.mock.calls.length]).toEqual([1, 0]);
  results[0]!("stored");
  await turn();
  expect(host.close).toHaveBeenCalledOnce();
});

test("another producer's largest headers are left out if they would not fit in a frame", () => {
  const headers = Object.entries({ a: "x".repeat(60_000), b: "x".repeat(70_000), c: "x".repeat(50_000), d: "x" });
  const kept = readProperties(propertiesOfMessage({ ...message, headers }, 1)).headers;
  expect(kept.map(([name]) => name)).toEqual(["a", "c", "d", "x-delivery-count"]);
});

test("another producer's malformed or long properties still make a valid content header", () => {
  const original = { protocol: "amqp091", bytes: Uint8Array.of(0x80, 0, 200) } as const;
  const foreign = { ...message, original, properties: { type: "é".repeat(200) }, headers: [["n", 2n ** 64n]] as const };
  expect(readProperties(propertiesOfMessage(foreign, 0))).toMatchObject({
    properties: { type: "é".repeat(127), contentType: undefined },
    headers: [["n", "18446744073709551616"]],
  });
});
