// A job that a take locks but cannot deliver goes back to its queue without losing an attempt.

import { once } from "node:events";
import { connect } from "node:net";
import { splitAddress } from "@varve/runtime";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test, vi } from "vitest";
import { httpMemoryBytesMax } from "../src/limits.ts";
import { MemoryBudget } from "../src/memory-budget.ts";
import { httpClient } from "./http.ts";

const reserve = vi.spyOn(MemoryBudget.prototype, "reserve");
const cluster = await startCluster({ brokers: 1, http: true });
afterAll(() => cluster[Symbol.asyncDispose]());
const varve = await cluster.connect();
const call = httpClient(cluster.httpUrls[0]!);
const patiently = { timeout: 20_000, interval: 10 };

async function queueOf(topic: string, values: readonly string[]) {
  await call("POST /v1/topics", { name: topic, partitions: 1 });
  const take = (limit = 10) => call(`POST /v1/queues/${topic}/take`, { topic, limit });
  await take();
  for (const value of values) await varve.send(topic, { value });
  /** Resolves with the delivery counts, long before a lock could expire. */
  const retake = async () => {
    const { jobs } = (await call(`POST /v1/queues/${topic}/take`, { topic, limit: 10, waitMs: patiently.timeout }))
      .json;
    return jobs.map(({ deliveryCount }: { deliveryCount: number }) => deliveryCount);
  };
  return { take, retake };
}

/** Leaves this address about `bytes` for large responses. */
function leaveMemory(bytes: number): Disposable {
  const reservation = (reserve.mock.contexts[0] as MemoryBudget).reserve("address 127.0.0.1");
  reservation.grow(httpMemoryBytesMax * 0.9 - bytes);
  return reservation;
}

function rawTake(topic: string, waitMs: number) {
  const body = JSON.stringify({ topic, waitMs });
  const socket = connect(splitAddress(new URL(cluster.httpUrls[0]!).host));
  socket.write(
    `POST /v1/queues/${topic}/take HTTP/1.1\r\nhost: localhost\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
  );
  return socket;
}

test("a take without memory for its response returns its jobs", async () => {
  const { take, retake } = await queueOf("full", ["x".repeat(100_000)]);
  {
    using _memory = leaveMemory(0);
    expect((await take()).status).toBe(429);
  }
  expect(await retake()).toEqual([1]);
});

test("a take with memory for some of its jobs returns the others", async () => {
  const { take, retake } = await queueOf("partly", Array(3).fill("x".repeat(100_000)));
  {
    using _memory = leaveMemory(150_000);
    expect((await take()).json.jobs).toMatchObject([{ record: { offset: 0 } }]);
  }
  expect(await retake()).toEqual([1, 1]);
});

test("a take whose caller leaves while it locks jobs returns them", async () => {
  const { retake } = await queueOf("left", ["a"]);
  const jobs = Object.getPrototypeOf(varve.raw.jobs) as typeof varve.raw.jobs;
  const { take } = jobs;
  const locked = Promise.withResolvers<void>();
  vi.spyOn(jobs, "take").mockImplementationOnce(async function (this: unknown, queue, topic, options) {
    const taken = await take.call(this, queue, topic, options);
    locked.resolve();
    await once(options.stopWaiting!, "abort");
    return taken;
  });
  const socket = rawTake("left", 10_000);
  await locked.promise;
  socket.destroy();
  expect(await retake()).toEqual([1]);
});

test("a take whose caller leaves in the middle of the response returns its jobs", async () => {
  // JSON makes six bytes of each, which is more than the sockets buffer.
  const { retake } = await queueOf("unread", ["\u0001".repeat(900_000)]);
  const socket = rawTake("unread", 10_000);
  await once(socket, "readable");
  socket.destroy();
  expect(await retake()).toEqual([1]);
});

test("waiting takes share one acquire", async () => {
  await queueOf("shared", []);
  const take = vi.spyOn(Object.getPrototypeOf(varve.raw.jobs) as typeof varve.raw.jobs, "take");
  const waitsOf = () => take.mock.calls.filter(([queue]) => queue === "shared").map(([, , { waitMs }]) => waitMs > 0);
  take.mockClear();
  const takes = [1, 2, 3].map(() => call("POST /v1/queues/shared/take", { topic: "shared", waitMs: 30_000 }));
  await vi.waitFor(() => expect(waitsOf().toSorted()).toEqual([false, false, false, true]), patiently);
  await varve.send("shared", [{ value: "a" }, { value: "b" }, { value: "c" }]);
  const offsets = (await Promise.all(takes)).map(({ json }) => json.jobs[0].record.offset);
  expect(offsets.sort()).toEqual([0, 1, 2]);
});
