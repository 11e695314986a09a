// The AMQP 1.0 codec and message mapping, with rhea as the other side, and a session's use of memory.

import { FairPool } from "@varve/gateway";
import type { Message, Subscriber } from "@varve/gateway-exchanges";
import { joinBytes } from "@varve/model";
import rhea from "rhea";
import { describe, expect, test } from "vitest";
import { Decoder } from "../../src/v10/codec/decoder.ts";
import { codes } from "../../src/v10/codec/descriptors.ts";
import { composite, type Field } from "../../src/v10/codec/encoder.ts";
import { encodeFrame, readFrame } from "../../src/v10/codec/frames.ts";
import { AmqpError } from "../../src/v10/errors.ts";
import { toMessage } from "../../src/v10/mapping/incoming.ts";
import { isFrom, originOf } from "../../src/v10/mapping/original.ts";
import { toPayload } from "../../src/v10/mapping/outgoing.ts";
import { readSections } from "../../src/v10/mapping/sections.ts";
import type { Peer } from "../../src/v10/peer.ts";
import { Session } from "../../src/v10/session.ts";
import { Transactions } from "../../src/v10/transactions.ts";

const { types } = rhea;
const bytesOf = (text: string) => new TextEncoder().encode(text);
const decodeHex = (hex: string) => new Decoder(new Uint8Array(Buffer.from(hex, "hex"))).value();
const arrival = { exchange: "", routingKey: "q", origin: originOf("sender"), nowMs: 1_000 };
const plain: Message = { body: bytesOf("body"), exchange: "", routingKey: "q", properties: {}, headers: [] };

function received(payload: Uint8Array): Message {
  return toMessage(payload, readSections(payload), arrival);
}

const sent = (message: object) => received(new Uint8Array(rhea.message.encode(message)));
const delivered = (message: Message, count = 1) =>
  rhea.message.decode(Buffer.from(toPayload(message, { count, isRedelivered: count > 1 })));

describe("the decoder", () => {
  test.each([
    ["a list that claims 4 billion items", "d000000004ffffffff", /truncated/],
    ["an array of 4 billion nulls", "f000000005ffffffff40", /more than 16384 values/],
    ["described values without end", "005300".repeat(1_000), /nested/],
    ["descriptors without end", "00".repeat(1_000), /nested/],
    ["an item beyond its list", "c00201a10161", /truncated/],
    ["a key without a value", "c1020140", /without a value/],
    ["a string that is not UTF-8", "a101ff", /UTF-8/],
    ["an unknown format", "57", /format code/],
  ])("rejects %s", (_, hex, message) => {
    expect(() => decodeHex(hex)).toThrow(message);
  });

  test("takes a symbol as a descriptor", () => {
    const name = Buffer.from("amqp:transactional-state:list").toString("hex");
    expect(decodeHex(`00a31d${name}45`)).toEqual({ kind: "described", code: 0x34, value: [] });
  });

  test("a message with any one byte changed is either rejected or delivered", () => {
    const message = { message_id: 1, ttl: 5, application_properties: { a: [1.5, { b: "c" }] }, body: "text" };
    const valid = new Uint8Array(rhea.message.encode(message));
    let rejections = 0;
    for (const at of valid.keys()) {
      for (const byte of [0, 0x40, 0x77, 0xa1, 0xe0, 0xff]) {
        try {
          const { body, ...rest } = received(valid.with(at, byte));
          expect(received(toPayload({ body, ...rest }, { count: 1, isRedelivered: false })).body).toEqual(body);
        } catch (error) {
          expect(error).toBeInstanceOf(AmqpError);
          rejections += 1;
        }
      }
    }
    expect(rejections).toBeGreaterThan(valid.length);
  });
});

describe("for the other protocols", () => {
  test("properties and headers keep their meaning", () => {
    const message = sent({
      body: "text",
      durable: true,
      ttl: 5_000,
      message_id: types.wrap_uuid(Buffer.alloc(16, 0xab)),
      correlation_id: 7,
      reply_to: "replies",
      subject: "type",
      creation_time: new Date(123),
      message_annotations: { "x-opt-jms-reply-to": types.wrap_byte(1), "x-opt-delivery-delay": 50, "x-delay": 9 },
      application_properties: {
        short: types.wrap_short(-2),
        long: types.wrap_long(-(2 ** 40)),
        float: types.wrap_float(1.5),
        char: types.wrap_char(0x2713),
        time: new Date(-5),
        array: types.wrap_array([1, 2], 0x71, undefined),
      },
    });
    expect(message.body).toEqual(bytesOf("text"));
    expect(message.properties).toEqual({
      isPersistent: true,
      priority: 4,
      ttlMs: 5_000,
      messageId: "abababab-abab-abab-abab-abababababab",
      correlationId: "7",
      replyTo: "/topic/replies",
      type: "type",
      timestampMs: 123,
      deliverAtMs: 1_050,
      contentType: "text/plain; charset=utf-8",
    });
    expect(Object.fromEntries(message.headers)).toEqual({
      short: -2n,
      long: -(2n ** 40n),
      float: 1.5,
      char: "✓",
      time: { kind: "timestamp", ms: -5 },
      array: { kind: "list", items: [1n, 2n] },
      "x-delay": 9n,
    });
  });

  test("a body that is not one binary or string stays encoded", () => {
    const { body, properties } = sent({ body: true });
    expect([Buffer.from(body).toString("hex"), properties.contentType]).toEqual(["00537741", "application/x-amqp-1.0"]);
  });
});

describe("for AMQP 1.0 consumers", () => {
  const from091 = { protocol: "amqp091", bytes: new Uint8Array() } as const;

  test.each([
    ["text without a type", {}, true],
    ["JSON", { properties: { contentType: "application/json" } }, true],
    ["UTF-8 text", { properties: { contentType: "text/plain;charset=UTF-8" } }, true],
    ["Latin-1 text", { properties: { contentType: "text/plain; charset=iso-8859-1" } }, false],
    ["another type", { properties: { contentType: "application/octet-stream" } }, false],
    ["compressed text", { properties: { contentType: "text/plain", contentEncoding: "gzip" } }, false],
    ["control characters", { body: Uint8Array.of(8, 1) }, false],
    ["invalid UTF-8", { body: Uint8Array.of(0xff), properties: { contentType: "text/plain" } }, false],
    ["a body from AMQP 0-9-1", { original: from091 }, false],
  ])("whether %s is a string", (_, fields, isString) => {
    const message = { ...plain, ...fields };
    const expected = isString ? "body" : rhea.message.data_section(Buffer.from(message.body));
    expect(delivered(message).body).toEqual(expected);
  });

  test("another protocol's message has its properties, route and delivery count", () => {
    const message = delivered(
      {
        ...plain,
        exchange: "logs",
        routingKey: "a/b",
        properties: { correlationId: "c", replyTo: "/topic/r", priority: 7, timestampMs: 1_700_000_000_000 },
        headers: [
          ["n", 1n],
          ["n", -(2n ** 40n)],
          ["long", "x".repeat(40_000)],
          ["x-list", { kind: "list", items: [0.5, true] }],
          ["table", { kind: "table", entries: [] }],
        ],
      },
      3,
    );
    expect(message).toMatchObject({
      to: "/exchange/logs/a%2Fb",
      correlation_id: "c",
      reply_to: "/topic/r",
      priority: 7,
      creation_time: new Date(1_700_000_000_000),
      first_acquirer: false,
      delivery_count: 2,
      message_annotations: {
        "x-exchange": "logs",
        "x-routing-key": "a/b",
        "x-opt-jms-reply-to": 1,
        "x-list": [0.5, true],
      },
    });
    expect(message.application_properties).toEqual({ n: -(2 ** 40), long: "x".repeat(40_000) });
  });

  test("a dead letter has its history and no expiry time", () => {
    const message = sent({
      body: "b",
      absolute_expiry_time: new Date(9),
      group_id: "g",
      message_annotations: { "x-opt-deaths": "stale", "x-opt-mine": 1 },
    });
    const death = {
      queue: "q",
      reason: "expired",
      count: 2,
      firstTimeMs: 1,
      lastTimeMs: 2,
      exchange: "",
      routingKeys: ["q"],
    } as const;
    const dead = delivered({ ...message, deaths: [death] });
    expect(dead).toMatchObject({
      body: "b",
      group_id: "g",
      message_annotations: { "x-opt-mine": 1, "x-opt-deaths": [{ queue: "q", reason: "expired", count: 2 }] },
    });
    expect(dead.absolute_expiry_time).toBeUndefined();
  });

  test("a stored encoding that is corrupt, or belongs to another body, is ignored", () => {
    const message = sent({ body: "b", subject: "s" });
    const original = { protocol: "amqp10", bytes: message.original!.bytes.slice(0, -3) } as const;
    expect(delivered({ ...message, original })).toMatchObject({ body: "b", subject: "s" });
    expect(delivered({ ...message, body: bytesOf("longer") })).toMatchObject({ body: "longer", subject: "s" });
  });

  test("a user id that only the stored encoding has is not delivered", () => {
    const message = sent({ body: "b", user_id: Buffer.from("admin") });
    expect(String(delivered(message).user_id)).toBe("admin");
    expect(delivered({ ...message, properties: {} }).user_id).toBeUndefined();
  });

  test("a message knows its sender's container", () => {
    const message = sent({ body: "b" });
    expect(["sender", "other"].map((id) => isFrom(message, originOf(id)))).toEqual([true, false]);
  });
});

describe("a session with 10,000 bytes of memory", () => {
  function frameOf(code: number, fields: Field[], payload: Uint8Array = new Uint8Array()) {
    const bytes = joinBytes([encodeFrame(0, code, fields, payload.length), payload]);
    return readFrame(bytes, 0, bytes.length)!;
  }

  /** With one link to a queue, whose client takes one frame. */
  async function open(isReceiver: boolean) {
    const pool = new FairPool("bytes", 10_000);
    const buffers = {
      take: (bytes: number) => pool.take("user", bytes),
      release: (bytes: number) => pool.release("user", bytes),
    };
    const state = {
      output: "",
      published: 0,
      task: Promise.resolve(),
      subscriber: undefined as Subscriber | undefined,
    };
    const done = async () => {};
    const consume = async (_: string, subscriber: Subscriber) => {
      state.subscriber = subscriber;
      return { wake() {}, cancel: done };
    };
    const sender = { check() {}, publish: () => state.published++ } as unknown as Peer["sender"];
    const peer = {
      origin: arrival.origin,
      frameBytesMax: 512,
      messageBytesMax: 1_000_000,
      host: { ensureQueue: done, describeQueue() {}, settled: done, consume },
      sender,
      transactions: new Transactions(sender, buffers, 0),
      buffers,
      account: { take() {}, release() {} },
      labels: { subscriptions: 0 },
      clock: { wallMs: () => 0 },
      isWritable: () => true,
      send: (bytes: Uint8Array) => (state.output += Buffer.from(bytes).toString("latin1")),
      exclusive: (task: () => Promise<void>) => (state.task = task()),
    } as unknown as Peer;
    const session = new Session(peer, 0, frameOf(codes.begin, [null, 0, 1, 1]).performative);
    const termini = [composite(codes.source, ["q"]), composite(codes.target, ["q"])];
    session.handle(frameOf(codes.attach, ["link", 0, isReceiver, null, null, ...termini]));
    await state.task;
    return { pool, state, session, peer };
  }

  test("rejects a message whose frames do not fit, and takes the next one", async () => {
    const { pool, state, session } = await open(false);
    for (const [id, size] of [50_000, 2_000].entries()) {
      const payload = new Uint8Array(rhea.message.encode({ body: "x".repeat(size) }));
      for (let at = 0; at < payload.length; at += 1_000) {
        const hasMore = at + 1_000 < payload.length;
        session.handle(frameOf(codes.transfer, [0, id, null, 0, false, hasMore], payload.subarray(at, at + 1_000)));
      }
    }
    expect(state.output.match(/amqp:resource-limit-exceeded/g)).toHaveLength(1);
    expect([state.published, pool.total]).toEqual([1, 0]);
  });

  test.each([
    [2_000, true],
    [50_000, false],
  ])("whether it keeps a delivery of %i bytes while the window is closed", async (size, isKept) => {
    const { pool, state, session } = await open(true);
    const ackTypes: string[] = [];
    session.handle(frameOf(codes.flow, [0, 1, 0, 1, 0, 0, 1]));
    const delivery = { count: 1, isRedelivered: false, settle: (ackType: string) => void ackTypes.push(ackType) };
    state.subscriber!.deliver({ ...plain, body: new Uint8Array(size) }, delivery);
    expect([pool.total > size, ackTypes[0]]).toEqual(isKept ? [true, undefined] : [false, "return"]);
    await session.stop("lost");
    expect(pool.total).toBe(0);
  });

  test("counts the values in a transaction, not only their bytes", async () => {
    const { peer } = await open(false);
    const nulls = new Uint8Array(Buffer.from("005374c10e02a10161f0000000050000200040", "hex"));
    expect(() => peer.transactions.declare().post(received(nulls), nulls.length)).toThrow(/used up/);
  });
});
