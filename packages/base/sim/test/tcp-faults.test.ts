// Simulated TCP connections under packet faults, partitions, pauses and crashes.

import { pattern } from "@varve/runtime/contract";
import { createWorld, noFaults, type World } from "@varve/sim";
import { expect, test } from "vitest";
import { noCompression, turn } from "./platform.ts";

async function connect(seed: number) {
  const world = createWorld({ seed, turn, compression: noCompression });
  const seen = { chunks: [] as number[][], clientCloses: 0 };
  await world.run(
    world
      .node("server")
      .ports.tcp.listen("server:9092", () => ({ data: (chunk) => seen.chunks.push([...chunk]), closed() {} })),
  );
  const events = { data() {}, closed: () => seen.clientCloses++ };
  const socket = await world.run(
    world.node("client").ports.tcp.connect("server:9092", events, new AbortController().signal),
  );
  return { world, seen, socket };
}

test("bytes survive a lossy network, in chunks that the seed determines", async () => {
  const transfer = async (seed: number) => {
    const { world, seen, socket } = await connect(seed);
    world.setFaults({
      ...noFaults,
      network: { ...noFaults.network, lossRate: 0.1, duplicateRate: 0.3, packetBytesMax: 100 },
    });
    socket.write([pattern(3_000)], () => socket.end());
    await world.runFor(60_000);
    expect(seen.chunks.flat()).toEqual([...pattern(3_000)]);
    return seen.chunks;
  };
  expect(await transfer(1)).toEqual(await transfer(1));
  expect(await transfer(2)).not.toEqual(await transfer(1));
});

test("a direct write takes all of its bytes or a part, and the rest follows in order", async () => {
  const { world, seen, socket } = await connect(1);
  const messages = Array.from({ length: 40 }, (_, at) => pattern(100 + at));
  const outcomes = new Set<string>();
  for (const bytes of messages) {
    const taken = socket.tryWrite!([bytes]);
    if (taken > 0) outcomes.add(taken === bytes.length ? "all" : "part");
    if (taken < bytes.length) socket.write([bytes.subarray(taken)], () => {});
    await world.runFor(100);
  }
  expect(outcomes).toEqual(new Set(["all", "part"]));
  expect(seen.chunks.flat()).toEqual(messages.flatMap((bytes) => [...bytes]));
});

test.each<[string, (world: World) => void]>([
  ["a short partition", (world) => world.network.cut("client", "server")],
  ["a long process pause", (world) => world.node("server").pause(200_000)],
])("%s delays data and keeps the connection", async (_, inject) => {
  const { world, seen, socket } = await connect(1);
  inject(world);
  socket.write([Uint8Array.of(7)], () => {});
  await world.runFor(5_000);
  expect(seen.chunks).toEqual([]);
  world.network.healAll();
  await world.runFor(300_000);
  expect(seen).toEqual({ chunks: [[7]], clientCloses: 0 });
});

test.each<[string, "reset" | "keepalive", (world: World) => void]>([
  ["a process crash", "reset", (world) => world.node("server").kill("process")],
  ["a broken connection", "reset", (world) => world.network.breakConnections("heard")],
  ["a power loss", "keepalive", (world) => world.node("server").kill("power")],
  ["a silent break", "keepalive", (world) => world.network.breakConnections("silent")],
])("%s is detected by %s", async (_, detection, inject) => {
  const { world, seen } = await connect(1);
  inject(world);
  await world.runFor(1_000);
  expect(seen.clientCloses).toBe(detection === "reset" ? 1 : 0);
  await world.runFor(120_000);
  expect(seen.clientCloses).toBe(1);
});

test("a filter on large packets blocks the connection behind its first large write", async () => {
  const { world, seen, socket } = await connect(1);
  const remove = world.network.links.drop(({ bytes }) => bytes > 1_400);
  for (const length of [10, 3_000, 20]) socket.write([pattern(length)], () => {});
  await world.runFor(10_000);
  expect(seen.chunks.flat()).toHaveLength(10);
  remove();
  await world.runFor(10_000);
  expect(seen.chunks.flat()).toHaveLength(3_030);
});

test("a filter on a port blocks the connections to it, and spares those that its host dials", async () => {
  const { world, seen, socket } = await connect(1);
  world.network.links.drop(({ to, port }) => to === "client" && port === 9092);
  socket.write([Uint8Array.of(1)], () => {});
  await dial(world);
  world.network.links.drop(({ to, port }) => to === "server" && port === 9092);
  socket.write([Uint8Array.of(2)], () => {});
  await expect(dial(world)).rejects.toThrow("no answer");
  expect(seen.chunks).toEqual([[1]]);
});

test("without DNS an open connection works, and another host's name does not resolve", async () => {
  const { world, seen, socket } = await connect(1);
  world.network.setDns("client", "down");
  socket.write([Uint8Array.of(1)], () => {});
  await expect(dial(world, "other:9092")).rejects.toThrow("EAI_AGAIN other");
  expect(seen.chunks).toEqual([[1]]);
});

function dial(world: World, address = "server:9092"): Promise<unknown> {
  const { tcp } = world.node("client").ports;
  return world.run(tcp.connect(address, { data() {}, closed() {} }, new AbortController().signal));
}
