// Two or three Socket.IO servers on one cluster, with real clients.

import { randomUUID } from "node:crypto";
import type { Varve } from "@varve/client";
import { createAdapter } from "@varve/socket.io-adapter";
import { startCluster } from "@varve/testing";
import { describe, expect, test, vi } from "vitest";
import { resolveOptions } from "../src/options.ts";
import { TopicLog } from "../src/topic-log.ts";
import { Client, closeAll, eventually, startApp } from "./servers.ts";
import { recovering, startSharedCluster } from "./shared-cluster.ts";

const { cluster, startPair } = await startSharedCluster();

test.concurrent("while the cluster is down, local clients are served, errors are reported, and packets follow later", async () => {
  await using own = await startCluster({ brokers: 1 });
  const early = await own.connect({ onWarning: () => {} });
  const one = await startApp(own, { timeoutMs: 500 }, recovering);
  await one.io.timeout(20_000).fetchSockets();
  own.kill(1);
  const two = await startApp(own, { timeoutMs: 500 }, recovering, early);
  const [near, far] = await Promise.all([Client.connect(one), Client.connect(two)]);
  one.io.emit("m", 1);
  two.io.emit("m", 2);
  await Promise.all([near.expect([1]), far.expect([2])]);
  for (const app of [one, two]) {
    expect(app.errors.join()).toMatch("the cluster has not responded for 500 ms");
    await expect(app.io.fetchSockets()).rejects.toThrow("the Varve cluster has not responded");
  }
  await own.restart(1);
  await Promise.all([near.expect([1, 2]), far.expect([2, 1])]);
  own.kill(1);
  const large = Buffer.alloc(7 * 2 ** 20);
  for (let at = 0; at < 11; at += 1) one.io.serverSideEmit("large", large);
  await eventually(() => expect(one.errors.join()).toMatch("bytes already wait for the topic"));
  await Promise.all([one.io.close(), two.io.close()]);
});

describe.concurrent.each([
  ["without recovery", {}],
  ["with recovery", recovering],
])("%s", (_, options) => {
  test("broadcasts reach the rooms on both servers in order, with binary data", async () => {
    // They may still be creating the topic.
    const adapter = { topic: randomUUID() };
    const [one, two] = await Promise.all([startApp(cluster, adapter, options), startApp(cluster, adapter, options)]);
    const [near, far, other] = await Promise.all([
      Client.connect(one, ["a"]),
      Client.connect(two, ["a", "b"]),
      Client.connect(two, ["c"]),
    ]);
    const nested = { files: [Buffer.from([0, 255]), new Uint8Array([9, 8, 7]).subarray(1)], text: "\0é" };
    one.io.to(["a", "b"]).emit("m", nested);
    nested.text = "changed after the emit";
    one.io.except("b").emit("m", 2);
    one.io.local.emit("m", 3);
    one.io.socketsJoin("late");
    one.io.in("c").socketsLeave("late");
    one.io.to("late").emit("m", 4);
    one.io.emit("m", 5);
    const binary = { files: [Buffer.from([0, 255]), Buffer.from([8, 7])], text: "\0é" };
    await near.expect([binary, 2, 3, 4, 5]);
    await far.expect([binary, 4, 5]);
    await other.expect([2, 5]);

    const socket = one.io.sockets.sockets.get(near.socket.id!)!;
    socket.emit("m", "bye");
    socket.disconnect();
    await near.next("disconnect");
    expect(near.received.at(-1)).toBe("bye");
    one.io.in("c").disconnectSockets();
    expect(await other.next("disconnect")).toBe("io server disconnect");
    expect([...one.errors, ...two.errors]).toEqual([]);
  });

  test("an emit goes to the sockets that are in its rooms at the call", async () => {
    const { one } = await startPair(options);
    const client = await Client.connect(one);
    const { io } = one;
    const socket = io.sockets.sockets.get(client.socket.id!)!;
    client.socket.on("ask", (reply) => reply("here"));
    void socket.join("game");
    io.to("game").emit("m", "game over");
    io.local.to("game").emit("m", "local");
    const acks = io.timeout(10_000).to("game").emitWithAck("ask");
    void socket.leave("game");
    io.to("late").emit("m", "earlier");
    io.in("late").disconnectSockets();
    void socket.join("late");
    io.socketsJoin("all");
    io.to("all").emit("m", "joined");
    io.socketsLeave("all");
    io.emit("m", "end");
    await client.expect(["game over", "local", "joined", "end"]);
    expect(await acks).toEqual(["here"]);
  });

  test("acks, sockets and server-side events come from every server", async () => {
    const { one, two } = await startPair(options);
    const [near, far] = await Promise.all([Client.connect(one), Client.connect(two, ["a"])]);
    near.socket.on("ask", (ack) => ack("near"));
    far.socket.on("ask", (ack) => ack(Buffer.from("far")));
    two.io.sockets.sockets.get(far.socket.id!)!.data = { user: "ada" };
    two.io.on("double", (value, ack) => ack?.(value * 2));
    const heard = new Promise((resolve) => two.io.on("note", resolve));

    expect(await one.io.timeout(20_000).emitWithAck("ask")).toEqual(["near", Buffer.from("far")]);
    expect(await one.io.local.timeout(20_000).emitWithAck("ask")).toEqual(["near"]);
    expect(await one.io.sockets.sockets.get(near.socket.id!)!.emitWithAck("ask")).toBe("near");
    expect(await one.io.fetchSockets()).toHaveLength(2);
    const [remote] = await one.io.in("a").fetchSockets();
    expect(remote).toMatchObject({ id: far.socket.id, data: { user: "ada" }, rooms: new Set([far.socket.id, "a"]) });
    expect(await remote!.timeout(20_000).emitWithAck("ask")).toEqual(Buffer.from("far"));
    expect(await one.io.serverSideEmitWithAck("double", 21)).toEqual([42]);
    one.io.serverSideEmit("note", Buffer.from("x"));
    expect(await heard).toEqual(Buffer.from("x"));

    await two.io.close();
    expect(await one.io.fetchSockets()).toHaveLength(1);
    expect(await one.io.sockets.adapter.serverCount()).toBe(1);
    await expect(two.io.fetchSockets()).rejects.toThrow("closed");
  });
});

test.concurrent("dynamic namespaces share the topic, and a server without one still responds", async () => {
  const { one, two, topic } = await startPair({ ...recovering, cleanupEmptyChildNamespaces: true });
  const [parent] = [one, two].map(({ io }) => io.of(/^\/team-\d$/));
  const [first, second, far] = await Promise.all([
    Client.connect(one, [], "/team-1"),
    Client.connect(one, [], "/team-2"),
    Client.connect(two, [], "/team-1"),
  ]);
  expect(await one.io.of("/team-2").fetchSockets()).toHaveLength(1);
  expect(await one.io.of("/team-2").serverSideEmitWithAck("anyone")).toEqual([]);
  one.io.of("/team-2").emit("m", "second");
  await far.drop();
  parent!.except("none").emit("m", "all");
  await first.expect(["all"]);
  await second.expect(["second", "all"]);
  expect(await far.moveTo(two)).toBe(true);
  await far.expect(["all"]);
  expect((await one.varve.admin.listTopics()).filter(({ name }) => name.includes(topic))).toHaveLength(1);
});

test.concurrent("foreign records, a throwing listener and an oversized packet are reported, and stop nothing", async () => {
  const { one, two, topic } = await startPair(recovering);
  const [far, away, elsewhere] = await Promise.all([
    Client.connect(two, ["a"]),
    Client.connect(two, ["a"]),
    Client.connect(two, ["b"]),
  ]);
  await one.io.fetchSockets();
  await Promise.all([away.drop(), elsewhere.drop()]);
  const envelope = { v: 1, namespace: "/", server: "x", sequence: 1 };
  const polluting = { ...envelope, type: "server-emit", args: [], binary: [[["__proto__", "polluted"], 0]] };
  const values = [
    null,
    "",
    "text",
    "null",
    JSON.stringify({ ...envelope, type: "broadcast" }),
    JSON.stringify(polluting),
  ];
  await one.varve.send(
    topic,
    values.map((value) => ({ value })),
  );
  two.io.on("boom", () => {
    throw new Error("boom");
  });
  one.io.serverSideEmit("boom");
  one.io.to("a").emit("m", "x".repeat(9 * 2 ** 20));
  await eventually(() => expect(one.errors.at(-1)).toMatch(/may not reach the other servers: .*bytes/));
  one.io.emit("m", "after");
  await far.expect(["after"]);
  expect(two.errors.filter((error) => error.includes("not from this adapter"))).toHaveLength(values.length);
  expect(two.errors.at(-1)).toMatch(/a listener threw: boom/);
  expect(await away.moveTo(one)).toBe(false);
  expect(await elsewhere.moveTo(one)).toBe(true);
  await elsewhere.expect(["after"]);
});

test.concurrent("wrong arguments are rejected at once", async () => {
  const varve = await cluster.connect();
  expect(() => createAdapter(Promise.resolve(varve) as never)).toThrow("await connect");
  expect(() => createAdapter(varve, { topic: "a b" })).toThrow("topic must be");
  expect(() => createAdapter(varve, { timeoutMs: 0 })).toThrow("timeoutMs must be");
  expect(() => createAdapter(varve, { streamName: "x" } as never)).toThrow("there is no option streamName");
  const namespaceOf47 = { name: "/", server: { _opts: {} }, sockets: new Map() };
  expect(() => createAdapter(varve)(namespaceOf47)).toThrow("needs Socket.IO 4.8");
});

// The rest run alone: they have a short timeout, or move a clock.
test("a killed server's clients recover on one that starts later, which then stops waiting for it", async () => {
  await closeAll();
  const { one, two, start } = await startPair(recovering, { timeoutMs: 3_000 });
  const [client, silent] = await Promise.all([Client.connect(one, ["a", "left"]), Client.connect(one, ["b"])]);
  const socket = one.io.sockets.sockets.get(client.socket.id!)!;
  await socket.leave("left");
  socket.emit("m", 1);
  await client.expect([1]);
  await one.kill();
  two.io.to("left").emit("m", "left");
  two.io.emit("m", 2);
  const three = await start();
  // Under load, starting may take longer than a claim waits.
  await eventually(async () => expect(await three.io.sockets.adapter.serverCount()).toBeGreaterThan(1));
  expect(await Promise.all([client.moveTo(three), silent.moveTo(three)])).toEqual([true, true]);
  await client.expect([1, 2]);
  await silent.expect([2]);
  expect(await three.io.timeout(20_000).fetchSockets()).toHaveLength(2);
});

test("a quiet client's session is refreshed, so it outlasts the history and its server", async () => {
  const { one, two, topic } = await startPair(recovering, { timeoutMs: 2_000, recoveryBytesMax: 20_000 });
  const client = await Client.connect(one);
  const id = client.socket.id!;
  await one.io.timeout(20_000).fetchSockets();
  one.io.sockets.sockets.get(id)!.data = { note: "set without an event" };
  for (let at = 0; at < 100; at += 1) one.io.to("busy").emit("m", at);
  await one.io.timeout(20_000).fetchSockets();
  const { now } = Date;
  using _ = vi.spyOn(Date, "now").mockImplementation(() => now() + 60_000);
  for await (const record of two.varve.consume(topic, { from: "earliest" }))
    if (Buffer.from(record.value!).includes("set without an event")) break;
  await one.kill();
  expect(await client.moveTo(two)).toBe(true);
  expect(two.io.sockets.sockets.get(id)!.data).toEqual({ note: "set without an event" });
});

test.each([
  ["is slow to read its history", 0],
  ["reaches the cluster only after its history's length", 6],
])("a server that %s skips no packet from after its start", async (_, recent) => {
  let nowMs = 0;
  using _clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const [sinceStart, end] = [4, 6];
  const offsetAt = (place: string | object) =>
    typeof place === "string" ? (place === "latest" ? end : 0) : "agoMs" in place ? recent : sinceStart;
  async function* batchesFrom(from: number) {
    for (let offset = from; offset < end; offset += 1) {
      nowMs += 60_000;
      const timestamp = offset < sinceStart ? 0 : Date.now();
      yield Object.assign([{ offset, timestamp }], { nextOffset: offset + 1 });
    }
  }
  const varve = {
    admin: {
      describeTopic: async () => ({ topicId: "id" }),
      listOffsets: async (_topic: string, place: string | object) => [{ offset: offsetAt(place) }],
    },
    producer() {},
    consume: ([{ from }]: [{ from: { offset: number } }]) => ({ batches: () => batchesFrom(from.offset) }),
  } as unknown as Varve;
  const live: number[] = [];
  await new Promise<void>((ended) => {
    new TopicLog(varve, resolveOptions(varve, { onError() {} }), 1_000, {
      record: ({ offset }, isLive) => void (isLive && live.push(offset)),
      started() {},
      caughtUp() {},
      lost() {},
      ended,
    });
  });
  expect(live).toEqual([4, 5]);
});
