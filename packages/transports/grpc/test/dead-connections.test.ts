// A dead connection is replaced, and one that is only slow, or whose ends have stalled, is not.

import type { MessageNetwork, StreamStatus } from "@varve/runtime";
import { nodeClock, nodeCompression } from "@varve/runtime/node";
import { createWorld, noFaults } from "@varve/sim";
import { expect, onTestFinished, test } from "vitest";
import { watchedNetwork } from "../src/dead-connections/watched-network.ts";
import { grpcNetwork } from "../src/node/network.ts";
import { Relay } from "./tcp-relay.ts";

const method = "/test.Test/Echo";
const messageBytesMax = 1_000_000;
const ignore = { message() {}, room() {}, ended() {}, closed() {} };
const dead = { status: "UNAVAILABLE", message: expect.stringContaining("went silent") };

/** Acks each message. The limit of one stream shows that a ping needs none. */
function listen(network: MessageNetwork, address: string) {
  const options = { address, messageBytesMax, streamsPerConnectionMax: 1, methods: [method], bulkMethods: [] };
  return network.listen(options, (stream) => ({ ...ignore, message: () => stream.write(Uint8Array.of(1)) }));
}

function dial(network: MessageNetwork, address: string, isData = true) {
  const connection = network.connect(address, { messageBytesMax, isData });
  const open = () => {
    const seen: { acks: number; status?: StreamStatus } = { acks: 0 };
    const closed = (status: StreamStatus) => Object.assign(seen, { status });
    const stream = connection.open(method, { ...ignore, message: () => seen.acks++, closed });
    stream.write(Uint8Array.of(1));
    return { seen, stream };
  };
  return { connection, open };
}

async function simulated() {
  const turn = () => new Promise<void>((done) => setImmediate(done));
  const world = createWorld({ seed: 1, turn, compression: nodeCompression, faults: noFaults });
  await world.run(listen(world.node("server").ports.network, "server:1"));
  const { ports } = world.node("client");
  const network = watchedNetwork(ports.network, ports.clock, 1_000);
  const { open } = dial(network, "server:1");
  const first = open();
  await world.runFor(500);
  return { world, network, open, ...first };
}

test("a long poll on a dead connection fails, and the idle connections to its server are replaced too", async () => {
  const { world, network, open, seen } = await simulated();
  const idle = dial(network, "server:1");
  const used = idle.open();
  await world.runFor(100);
  used.stream.cancel();
  await world.runFor(100);
  world.network.breakConnections("silent");
  await world.runFor(3_000);
  expect(seen.status).toEqual(dead);
  const next = [open(), idle.open()];
  await world.runFor(100);
  expect(next.map(({ seen }) => seen)).toEqual([{ acks: 1 }, { acks: 1 }]);
});

test("a dead connection whose caller gave up early does not delay the next caller", async () => {
  const { world, network, open, stream } = await simulated();
  await world.run(listen(world.node("other").ports.network, "other:1"));
  world.network.breakConnections("silent");
  dial(network, "other:1").open();
  await world.runFor(400);
  stream.cancel();
  await world.runFor(5_000);
  const { seen } = open();
  await world.runFor(100);
  expect(seen).toEqual({ acks: 1 });
});

test.each(["client", "server"])("a %s that stalls keeps its connection", async (host) => {
  const { world, seen } = await simulated();
  for (const stallMs of [1_500, 2_100, 2_400, 3_000, 8_000]) {
    world.node(host).pause(stallMs);
    await world.runFor(stallMs + 1_100);
  }
  expect(seen).toEqual({ acks: 1 });
});

test.each([
  [3_000, dead],
  [500_000, undefined],
])("a blocked write of %i bytes gets the time that a slow link would need", async (bytes, status) => {
  const { world, seen, stream } = await simulated();
  world.network.links.drop((packet) => packet.bytes > 1_400);
  stream.write(new Uint8Array(bytes));
  await world.runFor(8_000);
  expect(seen.status).toEqual(status);
});

test.each([true, false])(
  "a real connection is pinged, and replaced once it is dead (data: %s)",
  async (isData) => {
    const patiently = { timeout: 15_000, interval: 20 };
    const relay = new Relay();
    const listener = await listen(grpcNetwork(), "127.0.0.1:0");
    const network = watchedNetwork(grpcNetwork(), nodeClock, 250);
    const { connection, open } = dial(network, await relay.route(listener.address), isData);
    onTestFinished(async () => void (await Promise.all([connection.close(), relay.close(), listener.close(0)])));
    const { seen } = open();
    await expect.poll(() => seen.acks, patiently).toBe(1);
    const twoAcksLater = connection.receivedBytes! + 34;
    await expect.poll(() => connection.receivedBytes, patiently).toBeGreaterThanOrEqual(twoAcksLater);
    expect(seen).toEqual({ acks: 1 });
    relay.silence();
    await expect.poll(() => seen.status, patiently).toEqual(dead);
    const next = open();
    await expect.poll(() => next.seen.acks, patiently).toBe(1);
  },
  60_000,
);
