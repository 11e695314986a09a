// Partly received or waiting requests and the memory pool, which has 1 MiB here.

import { expect, test } from "vitest";
import { schemas } from "../src/index.ts";
import { batchOf, failed, fetchOf, produceOf, startRig, stored, tick } from "./rig.ts";

const { Fetch, Produce } = schemas;

/** Returns a function that sends the next bytes of one Produce request. */
function uploader(socket, batch) {
  const frame = socket.encode(Produce, 9, produceOf(batch));
  let at = 0;
  return (bytes) => {
    if (at < frame.length) socket.events.data(frame.subarray(at, at + bytes));
    at += bytes;
  };
}

test("clients that announce large requests and stall delay no other client", async () => {
  const { connect, calls, pool, logged } = await startRig();
  const stalled = Array.from({ length: 70 }, connect);
  for (const [at, socket] of stalled.entries()) uploader(socket, batchOf({ bytes: at < 35 ? 1_000_000 : 70_000 }))(100);
  connect().send(Produce, 9, produceOf(batchOf({ bytes: 400_000 })));
  expect([calls.length, pool.join().take(100_000)]).toEqual([1, true]);
  await tick(71_000);
  expect(logged).toMatchObject(stalled.map(() => ({ cause: "the rest of a request did not arrive" })));
});

test.each([0, 1_000])(
  "a request that uploads at %i bytes a second loses its memory to one that waits",
  async (bytes) => {
    const { connect, calls } = await startRig();
    const [slow, waiting] = [connect(), connect()];
    const send = uploader(slow, batchOf({ bytes: 900_000 }));
    send(800_000);
    waiting.send(Produce, 9, produceOf(batchOf({ bytes: 900_000 })));
    expect(calls).toEqual([]);
    for (let second = 0; second < 3; second += 1) {
      if (bytes > 0) send(bytes);
      await tick(1_000);
    }
    expect([calls.length, slow.isClosed, waiting.isClosed]).toEqual([1, true, false]);
  },
);

test("a stalled request keeps its memory until another transport needs it", async () => {
  const { connect, pool } = await startRig();
  const socket = connect();
  uploader(socket, batchOf({ bytes: 900_000 }))(800_000);
  await tick(30_000);
  expect(socket.isClosed).toBe(false);
  expect([pool.join().take(900_000), socket.isClosed, pool.heldBytes]).toEqual([true, true, 900_000]);
});

test("uploads that together exceed the pool all complete, in bounded memory", async () => {
  const { connect, calls, pool, logged } = await startRig();
  const batch = batchOf({ bytes: 900_000 });
  const senders = Array.from({ length: 20 }, () => uploader(connect(), batch));
  let peakBytes = 0;
  for (let step = 0; step < 60; step += 1) {
    for (const send of senders) send(20_000);
    peakBytes = Math.max(peakBytes, pool.heldBytes);
    for (const call of calls) call.resolve(stored(0));
    await tick(200);
  }
  for (let step = 0; step < 20; step += 1) {
    for (const call of calls) call.resolve(stored(0));
    await tick(10);
  }
  expect(calls.map(({ request }) => Buffer.compare(request.entries[0].batch, batch))).toEqual(senders.map(() => 0));
  expect([logged, pool.heldBytes]).toEqual([[], 0]);
  expect(peakBytes).toBeLessThanOrEqual(3 * pool.limits.poolBytesMax);
});

/** A rig whose fetches wait until their connection closes, and a way to start one of a given size. */
async function startLongPolls() {
  const rig = await startRig();
  rig.api.fetch = (_, signal) =>
    new Promise((resolve) => signal.addEventListener("abort", () => resolve(failed("NETWORK_EXCEPTION"))));
  const frameOf = (socket, bytes) => {
    const forgottenTopicsData = Array.from({ length: bytes / 10_000 }, () => ({
      topic: "x".repeat(10_000),
      partitions: [],
    }));
    return socket.encode(Fetch, 12, { ...fetchOf(), maxWaitMs: 60_000, forgottenTopicsData });
  };
  return { ...rig, frameOf };
}

test("padded long polls that fill the pool yield to a write, the largest first", async () => {
  const { connect, calls, frameOf } = await startLongPolls();
  const polls = [100_000, 450_000, 450_000].map((bytes) => {
    const socket = connect();
    socket.events.data(frameOf(socket, bytes));
    return socket;
  });
  await tick(10);
  expect(polls.some(({ isClosed }) => isClosed)).toBe(false);
  connect().send(Produce, 9, produceOf(batchOf({ bytes: 400_000 })));
  await tick(10);
  expect([calls.length, ...polls.map(({ isClosed }) => isClosed)]).toEqual([1, false, true, true]);
});

test("a long poll that overdrew the pool does not keep other uploads from completing", async () => {
  const { connect, calls, pool, frameOf } = await startLongPolls();
  const [poll, writer] = [connect(), connect()];
  const other = pool.join();
  other.overdraw(2 * pool.limits.poolBytesMax - 20_000);
  const frame = frameOf(poll, 100_000);
  const send = uploader(writer, batchOf({ bytes: 100_000 }));
  poll.events.data(frame.subarray(0, 1_000));
  send(1_000);
  poll.events.data(frame.subarray(1_000));
  send(200_000);
  await tick(1_000);
  expect(calls).toEqual([]);
  await tick(2_000);
  expect([calls.length, poll.isClosed]).toEqual([1, true]);
});
