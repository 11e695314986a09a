// A consumer's seek, pause, abort and prefetch limit.

import { expect, test } from "vitest";
import type { Consumer } from "../src/index.ts";
import { withBroker } from "./broker-fixture.ts";
import { rejection, take, texts, write } from "./driving.ts";
import { failed } from "./fake-partition.ts";

test("a seek takes effect at the next record, even with a fetch in flight", () =>
  withBroker(async (made) => {
    const { cluster, run, varve, world } = made;
    cluster.create("orders");
    await write(made, 9, 3);
    const consumer = varve.consume("orders", { from: "earliest", partitionMaxBytes: 1 });
    const records = consumer[Symbol.asyncIterator]();
    const next = async () => (await run(records.next())).value?.text();
    expect(await next()).toBe("v0");
    void consumer.seek(0, 7);
    expect(await next()).toBe("v7");
    await run(consumer.seek(0, "earliest"));
    expect(await next()).toBe("v0");
    await run(consumer.seek(0, { timestamp: 40 }));
    expect(await next()).toBe("v4");
    // A long poll is in flight at the log end. Its response must be ignored.
    void consumer.seek(0, 9);
    const waiting = records.next();
    await world.runFor(100);
    void consumer.seek(0, 8);
    expect((await run(waiting)).value?.text()).toBe("v8");
    expect(await rejection(consumer.seek(0, -1))).toBeInstanceOf(RangeError);
    consumer.close();
  }));

test("pause affects only its partition, and resume neither loses nor repeats records", () =>
  withBroker(async (made) => {
    const { cluster, run, varve, world } = made;
    cluster.create("orders", 2);
    for (let at = 0; at < 20; at += 1) await run(varve.send("orders", { value: `v${at}`, partition: at % 2 }));
    const consumer = varve.consume("orders", { from: "earliest", partitionMaxBytes: 1 });
    const seen: Record<number, string[]> = { 0: [], 1: [] };
    const reading = (async () => {
      for await (const record of consumer) {
        seen[record.partition]!.push(record.text());
        if (seen[0]!.length === 3 && seen[1]!.length < 10) consumer.pause(0);
      }
    })();
    await world.runFor(2_000);
    expect([seen[0]!.length, seen[1]!.length]).toEqual([3, 10]);
    const fetched = cluster.fetchRequests.length;
    await world.runFor(2_000);
    expect(
      cluster.fetchRequests.slice(fetched).every(({ entries }) => entries.every(({ id }) => id.partition === 1)),
    ).toBe(true);
    consumer.resume();
    await world.runFor(2_000);
    expect(seen[0]).toEqual(Array.from({ length: 10 }, (_, at) => `v${2 * at}`));
    expect(seen[1]).toEqual(Array.from({ length: 10 }, (_, at) => `v${2 * at + 1}`));
    consumer.close();
    await run(reading);
  }));

test("pause loses neither prefetched records nor the error after them", () =>
  withBroker(async (made) => {
    const { cluster, run, varve, world } = made;
    cluster.create("orders");
    await write(made, 4);
    cluster.onFetch = ({ from }, read) => (from < 4 ? read() : failed("OFFSET_OUT_OF_RANGE", "nothing is here"));
    const consumer = varve.consume("orders", { from: "earliest" });
    await world.runFor(1_000);
    const seen: string[] = [];
    const read = async () => {
      for await (const record of consumer) {
        seen.push(record.text());
        if (seen.length === 4) pauseAndResume(consumer);
      }
    };
    pauseAndResume(consumer);
    expect(await run(rejection(read()))).toMatchObject({ code: "OFFSET_OUT_OF_RANGE", message: "nothing is here" });
    expect(seen).toEqual(["v0", "v1", "v2", "v3"]);
  }));

function pauseAndResume(consumer: Consumer): void {
  consumer.pause();
  consumer.resume();
}

test("an aborted signal ends a pending wait at once, with its reason", () =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("orders");
    const controller = new AbortController();
    const consumer = varve.consume("orders", { maxWaitMs: 30_000, signal: controller.signal });
    const waiting = rejection(texts(consumer));
    await world.runFor(1_000);
    const before = world.nowMs;
    controller.abort(new Error("enough"));
    expect(await run(waiting)).toMatchObject({ message: "enough" });
    expect(world.nowMs - before).toBeLessThan(1);
    expect(await run(rejection(texts(varve.consume("orders", { signal: controller.signal }))))).toMatchObject({
      message: "enough",
    });
  }));

test("aborting the wait for a batch or a seek does not affect the consumer", () =>
  withBroker(async (made) => {
    const { cluster, run, varve, world } = made;
    cluster.create("orders");
    const consumer = varve.consume("orders", { from: "earliest" });
    await run(consumer.ready());
    const controller = new AbortController();
    const { signal } = controller;
    const waiting = [consumer.take({ signal }), consumer.seek(0, "earliest", { signal })].map((wait) =>
      rejection(wait),
    );
    controller.abort(new Error("enough"));
    expect(await run(Promise.all(waiting))).toMatchObject([{ message: "enough" }, { message: "enough" }]);
    expect(await rejection(consumer.take({ signal }))).toMatchObject({ message: "enough" });
    await world.runFor(1_000);
    await write(made, 2);
    expect(await run(take(consumer, 2))).toEqual(["v0", "v1"]);
  }));

test("leaving the loop ends the fetches", () =>
  withBroker(async (made) => {
    const { cluster, run, varve, world } = made;
    cluster.create("orders");
    await write(made, 3);
    expect(await run(take(varve.consume("orders", { from: "earliest", maxWaitMs: 100 }), 2))).toEqual(["v0", "v1"]);
    await world.runFor(200);
    const before = cluster.fetchRequests.length;
    await world.runFor(5_000);
    expect(cluster.fetchRequests.length).toBe(before);
  }));

test("after an error, fetching stops until the next loop, which misses nothing", () =>
  withBroker(async (made) => {
    const { cluster, run, varve, world } = made;
    cluster.create("orders", 2);
    await write(made, 2);
    for (const value of ["w0", "w1", "w2"]) await run(varve.send("orders", { value, partition: 1 }));
    cluster.partition("orders").logStart = 1;
    const consumer = varve.consume("orders", { from: { offset: 0 }, maxWaitMs: 100 });
    expect(await run(rejection(texts(consumer)))).toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
    const before = cluster.fetchRequests.length;
    await world.runFor(5_000);
    expect(cluster.fetchRequests.length).toBe(before);
    const missing = 3 - consumer.position({ topic: "orders", partition: 1 });
    await run(consumer.seek(0, "earliest"));
    const left = await run(take(consumer, 1 + missing));
    expect([...left].sort()).toEqual(["v1", ...["w0", "w1", "w2"].slice(3 - missing)]);
  }));

test("an unread consumer buffers no more than its window", () =>
  withBroker(async ({ cluster, run, varve, world }) => {
    cluster.create("orders", 8);
    for (let at = 0; at < 64; at += 1)
      await run(varve.send("orders", { value: new Uint8Array(60_000), partition: at % 8 }));
    let responded = 0;
    cluster.onFetch = (_entry, fetch) => {
      const result = fetch();
      if (result.kind === "batches") responded += result.byteLength;
      return result;
    };
    const consumer = varve.consume("orders", {
      from: "earliest",
      prefetchBytes: 500_000,
      partitionMaxBytes: 100_000,
      maxBytes: 200_000,
    });
    await run(consumer.ready());
    await world.runFor(10_000);
    expect(consumer.assignment.length).toBe(8);
    // The window, one response that exceeds it, and one queued at the broker.
    expect(responded).toBeLessThan(1_500_000);
    const records = consumer[Symbol.asyncIterator]();
    for (let at = 0; at < 64; at += 1) await run(records.next());
    expect(Array.from({ length: 8 }, (_, partition) => consumer.lag(partition))).toEqual(
      expect.arrayContaining([0, 1]),
    );
    consumer.close();
  }));

test("a hundred consumers share a few connections", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    const consumers: Consumer[] = Array.from({ length: 150 }, () =>
      varve.consume("orders", { from: "earliest", maxWaitMs: 1_000 }),
    );
    const reading = Promise.all(consumers.map((consumer) => take(consumer, 1)));
    await run(Promise.all(consumers.map((consumer) => consumer.ready())));
    await write(made, 1);
    expect(await run(reading)).toEqual(consumers.map(() => ["v0"]));
  }));

test("closing the client ends its consumers", () =>
  withBroker(async (made) => {
    const { cluster, run, varve, world } = made;
    cluster.create("orders");
    const reading = texts(varve.consume("orders"));
    await world.runFor(500);
    await run(varve.close());
    expect(await run(reading)).toEqual([]);
    expect(() => varve.consume("orders")).toThrowError("closed");
  }));
