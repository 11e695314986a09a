// Byte rate and connection quotas, in virtual time.

import { kafkaLimits, schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { login } from "./sasl-login.ts";
import { plain, produceOf, simulate, write } from "./simulated-listener.ts";

const { Fetch, Produce } = schemas;
const rate = 100_000;
const quotas = new Map([["alice", { producer_byte_rate: rate, consumer_byte_rate: rate }]]);
const fetchAll = { maxBytes: 1_000_000, topics: [{ topic: "orders", partitions: [{ partitionMaxBytes: 1_000_000 }] }] };
const bytesOf = ({ responses }) => responses[0].partitions[0].records[0].length;

test("a producer over its quota is acked at once, then muted without memory, and slows no other user", () =>
  simulate(async ({ connect, update, pass, pool, broker, nowMs }) => {
    update({ quotas });
    const [alice, bob] = [await connect(plain("alice")), await connect(plain("bob"))];
    const startMs = nowMs();
    const [first, second] = [1, 2].map(() => alice.call(Produce, 9, produceOf(5 * rate)));
    expect((await first!).throttleTimeMs).toBeCloseTo(4000, -1);
    for (const _ of [1, 2, 3]) expect((await bob.call(Produce, 9, produceOf(5 * rate))).throttleTimeMs).toBe(0);
    expect(nowMs() - startMs).toBeLessThan(1000);
    await pass(2000);
    expect([pool.heldBytes, broker.writes.length]).toEqual([0, 4]);
    await second;
    expect(broker.writes[4]!.timeMs - broker.writes[0]!.timeMs).toBeCloseTo(4000, -3);
  }));

test("writes with acks=0 are held to the rate", () =>
  simulate(async ({ connect, update, pass, broker }) => {
    update({ quotas });
    const alice = await connect(plain("alice"));
    for (let sent = 0; sent < 50; sent += 1) alice.send(Produce, 9, produceOf(rate / 5, 0));
    await pass(12_000);
    expect(broker.writes[49]!.timeMs - broker.writes[0]!.timeMs).toBeCloseTo(9000, -3);
  }));

test.each([1000, 2 * rate])("a new connection waits for the debt before it writes %i bytes", (bytes) =>
  simulate(async ({ connect, update, pass, pool, broker, security }) => {
    update({ quotas });
    await write(await connect(plain("alice")), 5 * rate);
    security.certificate = { commonName: "alice", uris: [], expiresMs: Number.MAX_SAFE_INTEGER };
    const acked = write(await connect(), bytes);
    await pass(3000);
    expect([pool.heldBytes, broker.writes.length]).toEqual([0, 1]);
    expect(await acked).toBe("NONE");
  }),
);

test("a user's connections share the rate, and none starves", () =>
  simulate(async ({ connect, update, nowMs }) => {
    update({ quotas });
    const endMs = nowMs() + 20_000;
    const counts = await Promise.all(
      [1, 2, 3, 4].map(async () => {
        const client = await connect(plain("alice"));
        let count = 0;
        for (; nowMs() < endMs; count += 1) await write(client, rate / 5);
        return count;
      }),
    );
    expect(Math.min(...counts)).toBeGreaterThanOrEqual(22);
    expect(Math.max(...counts)).toBeLessThanOrEqual(32);
  }));

test("a fetch returns a second's worth of the rate, and nothing to a new connection in debt", () =>
  simulate(async ({ connect, update, nowMs }) => {
    update({ quotas });
    const [alice, bob] = [await connect(plain("alice")), await connect(plain("bob"))];
    const startMs = nowMs();
    for (let count = 0; count < 12; count += 1)
      expect(bytesOf(await alice.call(Fetch, 12, fetchAll)) / rate).toBeCloseTo(0.95, 1);
    expect(nowMs() - startMs).toBeCloseTo(9000, -3);
    const throttled = await (await connect(plain("alice"))).call(Fetch, 12, fetchAll);
    expect([throttled.responses, throttled.throttleTimeMs > 0]).toEqual([[], true]);
    const free = await bob.call(Fetch, 12, fetchAll);
    expect([free.throttleTimeMs, bytesOf(free) > 9 * rate]).toEqual([0, true]);
  }));

test("a muted connection is neither idle nor stalled, and resumes when its quota is removed", () =>
  simulate(
    async ({ connect, update, pass, nowMs }) => {
      update({ quotas: new Map([["alice", { producer_byte_rate: 1 }]]) });
      const alice = await connect(plain("alice"));
      expect((await alice.call(Produce, 9, produceOf(rate))).throttleTimeMs).toBe(kafkaLimits.throttleMsMax);
      await pass(100_000);
      const acked = write(alice, rate);
      await pass(100_000);
      update({ quotas: new Map() });
      const removedMs = nowMs();
      expect([await acked, nowMs() - removedMs < 2000]).toEqual(["NONE", true]);
    },
    { limits: { idleMsMax: 20_000 } },
  ));

test("a login above the user's connection quota fails until a connection closes", () =>
  simulate(async ({ connect, update, bearer, pass }) => {
    update({ quotas: new Map([["dave", { connections: 1 }]]) });
    const first = await connect(bearer("dave", 60_000));
    const rejected = await login(await connect(), bearer("dave", 60_000));
    expect(rejected).toMatchObject({
      code: "THROTTLING_QUOTA_EXCEEDED",
      errorMessage: expect.stringContaining("quota of 1 connections"),
    });
    expect((await login(first, bearer("dave", 90_000))).code).toBe("NONE");
    first[Symbol.dispose]();
    await pass(1000);
    expect((await login(await connect(), bearer("dave", 60_000))).code).toBe("NONE");
  }));
