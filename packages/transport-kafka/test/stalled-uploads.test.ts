// Partly received requests and the memory pool, which has 1 MiB here.

import { expect, test } from "vitest";
import { schemas } from "../src/index.ts";
import { batchOf, produceOf, startRig, stored, tick } from "./rig.ts";

const { Produce } = schemas;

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

test.each([0, 1_000])("a request that goes on at %i bytes a second loses its memory to one that waits", async (bytes) => {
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
});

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
