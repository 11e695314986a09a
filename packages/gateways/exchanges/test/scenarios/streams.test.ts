// Stream queues: topics that each consumer reads from an offset.

import type { HeaderValue } from "@varve/gateway-exchanges";
import { expect, test } from "vitest";
import { depthOf, leaderOf, sendAll, single } from "./steps.ts";
import { inExchangesWorld, TestConsumer, tableOf } from "./world.ts";

const stream = { "x-queue-type": "stream" };
const from = (offset: HeaderValue) => ({ arguments: tableOf({ "x-stream-offset": offset }) });

test("each consumer reads from its own start, and acks remove nothing", () =>
  inExchangesWorld(single, async ({ run, pass, open, world, varve }) => {
    const client = await open(1);
    await run(client.queue("events", {}, stream));
    await run(sendAll(client, "events", ["a", "b"]));
    await pass(60_000);
    const timestamp = { kind: "timestamp", ms: world.node("client").ports.clock.wallMs() - 20_000 } as const;
    await run(sendAll(client, "events", ["c", "d"]));
    const starts = ["first", "last", "next", 1n, 99n, timestamp, "30s"];
    const consumers = await run(Promise.all(starts.map((start) => client.consume("events", from(start)))));
    await run(client.publish("", "events", "e"));
    await pass(1_000);
    expect(consumers.map(({ texts }) => texts.join(""))).toEqual(["abcde", "de", "e", "bcde", "e", "cde", "cde"]);
    expect(consumers[3]!.received.map(({ delivery }) => delivery.streamOffset)).toEqual([1, 2, 3, 4]);
    expect(await run(client.session.checkQueue("events"))).toEqual({ name: "events", messages: 5, consumers: 7 });
    expect(await run(varve.admin.queues.list())).toEqual([]);
  }));

test("a consumer gets no more than its credit, and a drain ends at the stream's end", () =>
  inExchangesWorld(single, async ({ run, pass, open }) => {
    const client = await open(1);
    await run(client.queue("events", {}, stream));
    await run(sendAll(client, "events", ["a", "b", "c", "d"]));
    const consumer = new TestConsumer();
    let granted = 1;
    consumer.credit = () => granted - consumer.received.length;
    const handle = await run(client.session.consume("events", consumer, from("first")));
    await pass(1_000);
    expect(consumer.texts).toEqual([]);
    handle.wake();
    await pass(1_000);
    expect(consumer.texts).toEqual(["a"]);
    granted = 10;
    await run(handle.drain());
    expect(consumer.texts).toEqual(["a", "b", "c", "d"]);
  }));

test("filter values select messages exactly, with or without those that have none", () =>
  inExchangesWorld(single, async ({ run, pass, open }) => {
    const client = await open(1);
    await run(client.queue("events", {}, stream));
    const only = await run(client.consume("events", { arguments: tableOf({ "x-stream-filter": "eu" }) }));
    const values = { "x-stream-filter": { kind: "list", items: ["us"] }, "x-stream-match-unfiltered": true } as const;
    const also = await run(client.consume("events", { arguments: tableOf(values) }));
    for (const region of ["eu", "us"])
      await run(client.publish("", "events", region, { headers: [["x-stream-filter-value", region]] }));
    await run(client.publish("", "events", "none"));
    await pass(1_000);
    expect(only.texts).toEqual(["eu"]);
    expect(also.texts).toEqual(["us", "none"]);
  }));

test("its limits become the topic's retention, and its deletion cancels consumers and deletes the topic", () =>
  inExchangesWorld(single, async ({ run, pass, open, gateway }) => {
    const client = await open(1);
    await run(client.queue("endless", {}, stream));
    const limits = { "x-max-age": "2h", "x-max-length-bytes": 5_000_000n, "x-stream-max-segment-size-bytes": 200n };
    await run(client.queue("events", {}, { ...stream, ...limits }));
    expect(gateway(1).topicOf("endless")!.config["retention.ms"]).toBe(-1);
    expect(gateway(1).topicOf("events")!.config).toMatchObject({
      "retention.ms": 7_200_000,
      "retention.bytes": 5_000_000,
      "segment.bytes": 4_096,
    });
    const consumer = await run(client.consume("events"));
    await run(client.publish("", "events", "old"));
    expect(await run(client.deleteQueue("events"))).toBe(1);
    await pass(5_000);
    expect(consumer.cancels.map(({ kind }) => kind)).toEqual(["not-found"]);
    expect(gateway(1).topicOf("events")).toBeUndefined();
    await run(client.queue("events"));
    expect(await run(depthOf(client, "events"))).toBe(0);
  }));

test("what a stream cannot do is rejected", () =>
  inExchangesWorld(single, async ({ run, open, varve }) => {
    const client = await open(1);
    await run(Promise.all([client.queue("events", {}, stream), client.queue("jobs")]));
    await run(varve.admin.createTopic({ name: "wide", partitions: 2 }));
    const rejects = (call: Promise<unknown>, text: string) => expect(run(call)).rejects.toThrow(text);
    await rejects(client.queue("other", { isAutoDelete: true }, stream), "neither exclusive nor auto-delete");
    await rejects(client.queue("other", {}, { ...stream, "x-message-ttl": 5n }), "'x-message-ttl'");
    await rejects(client.queue("other", {}, { ...stream, "x-max-age": "soon" }), "'x-max-age'");
    await rejects(client.queue("wide", {}, stream), "a stream has one partition");
    await rejects(client.queue("events"), "inequivalent arg 'x-queue-type'");
    await rejects(client.queue("jobs", {}, stream), "inequivalent arg 'x-queue-type'");
    await rejects(client.consume("events", from("middle")), "'x-stream-offset'");
    await rejects(client.session.get("events"), "is a stream");
    await rejects(client.session.purgeQueue("events"), "is a stream");
  }));

test("a consumer misses and repeats nothing when the stream's leader is killed", () =>
  inExchangesWorld({}, async (fixture) => {
    const { run, pass, open, kill } = fixture;
    await run((await open(1)).queue("events", {}, stream));
    const leader = await leaderOf(fixture, "events");
    const client = await open((leader % 3) + 1);
    const consumer = await run(client.consume("events", from("first")));
    await run(sendAll(client, "events", ["a", "b"]));
    kill(leader);
    expect(await run(sendAll(client, "events", ["c", "d"]))).toEqual(["stored", "stored"]);
    await pass(10_000);
    expect(consumer.texts).toEqual(["a", "b", "c", "d"]);
  }));
