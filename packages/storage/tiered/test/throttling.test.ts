// Requests to a store that throttles its clients, in simulated time.

import { ObjectStoreError } from "@varve/runtime";
import { BucketArchive, StoreClient } from "@varve/tiered";
import { expect, test } from "vitest";
import { archiveOf, blockBytes, bucketWorld, id, signal, uploadSegment } from "./bucket.ts";

/** A client of a store whose deletions fail with `throttleMs` until the time `untilMs`. */
function throttledClient(world, untilMs: number, throttleMs: number | undefined, { isTransient, patience } = {}) {
  const ports = world.node("a").boot();
  const startMs = world.nowMs;
  const requestsMs: number[] = [];
  const objectStore = {
    url: "s3://bucket",
    async delete(key: string) {
      requestsMs.push(world.nowMs - startMs);
      if (world.nowMs - startMs < untilMs)
        throw new ObjectStoreError("unavailable", key, "slow down", { throttleMs, isTransient });
    },
  };
  return { client: new StoreClient({ ...ports, objectStore }, { patience }), requestsMs };
}

test("a request outlasts 40 s of throttling, with few attempts", async () => {
  using world = bucketWorld();
  const { client, requestsMs } = throttledClient(world, 40_000, 0);
  await world.run(client.delete("a", signal));
  expect(requestsMs.length).toBeLessThan(16);
});

test("a request fails after a minute of throttling, and after four other failures", async () => {
  using world = bucketWorld();
  const throttled = throttledClient(world, Infinity, 0);
  await expect(world.run(throttled.client.delete("a", signal))).rejects.toThrow("slow down");
  expect(throttled.requestsMs.at(-1)).toBeGreaterThanOrEqual(60_000);
  using other = bucketWorld();
  const broken = throttledClient(other, Infinity, undefined);
  await expect(other.run(broken.client.delete("a", signal))).rejects.toThrow("slow down");
  expect(broken.requestsMs).toHaveLength(4);
});

test("all requests wait for as long as the store asks", async () => {
  using world = bucketWorld();
  const { client, requestsMs } = throttledClient(world, 1, 90_000);
  const first = client.delete("a", signal);
  await world.runFor(1_000);
  await world.run(Promise.all([first, client.delete("b", signal)]));
  expect(requestsMs.map((ms) => ms >= 90_000)).toEqual([false, true, true]);
});

function patienceOf(outageMs: number) {
  const waits: { message: string; waitMs: number }[] = [];
  return { waits, patience: { outageMs, onWait: ({ message }, waitMs) => void waits.push({ message, waitMs }) } };
}

test("a patient request outlasts server errors, and reports each wait", async () => {
  using world = bucketWorld();
  const { patience, waits } = patienceOf(300_000);
  const { client, requestsMs } = throttledClient(world, 200_000, undefined, { isTransient: true, patience });
  await world.run(client.delete("a", signal));
  expect(waits).toHaveLength(requestsMs.length - 1);
  expect(waits[0]).toEqual({ message: "object a: slow down", waitMs: expect.closeTo(requestsMs[1]!, 0) });
});

test("a patient request fails once its time is up", async () => {
  using world = bucketWorld();
  const { patience } = patienceOf(300_000);
  const { client, requestsMs } = throttledClient(world, Infinity, undefined, { isTransient: true, patience });
  await expect(world.run(client.delete("a", signal))).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  expect(requestsMs.at(-1)).toBeGreaterThanOrEqual(300_000);
  expect(requestsMs.at(-1)).toBeLessThan(307_000);
});

test("a patient request does not wait for an error that no retry can cure", async () => {
  using world = bucketWorld();
  const { patience, waits } = patienceOf(300_000);
  const { client, requestsMs } = throttledClient(world, Infinity, undefined, { patience });
  await expect(world.run(client.delete("a", signal))).rejects.toThrow("slow down");
  expect(requestsMs).toHaveLength(4);
  expect(waits).toEqual([]);
});

test("patient requests report the pause that the store asks for", async () => {
  using world = bucketWorld();
  const { patience, waits } = patienceOf(60_000);
  const { client } = throttledClient(world, 1, 90_000, { patience });
  const first = client.delete("a", signal);
  await world.runFor(1_000);
  await world.run(Promise.all([first, client.delete("b", signal)]));
  expect(waits.map(({ waitMs }) => Math.round(waitMs))).toEqual([90_000, 89_000]);
});

test("a broker's calls fail at once during a long pause, which a restore's calls wait out", async () => {
  using world = bucketWorld();
  const { client, restoreClient } = archiveOf(world, "a");
  const startMs = world.nowMs;
  Object.assign(world.objectStore, { outage: "throttling", retryAfterMs: 240_000 });
  await expect(world.run(client.delete("first", signal))).rejects.toThrow("a pause of 4 minutes");
  world.objectStore.outage = undefined;
  await expect(world.run(client.delete("second", signal))).rejects.toMatchObject({
    code: "KAFKA_STORAGE_ERROR",
    message:
      "object second: no request was sent to sim://bucket; the store is throttling requests, and has asked for a pause of 4 minutes",
  });
  expect(world.nowMs - startMs).toBeLessThan(100);
  await world.run(restoreClient.delete("third", signal));
  expect(world.nowMs - startMs).toBeGreaterThan(240_000);
});

test("a broker verifies a segment of many blocks while the store throttles every third request", async () => {
  using world = bucketWorld();
  const ports = world.node("a").boot();
  const store = world.node("a").objectStore;
  const archive = new BucketArchive({ ...ports, objectStore: store }, { clusterId: "a", blockBytes, closed: signal });
  const segment = await world.run(uploadSegment(archive, 0));
  const get = store.get.bind(store);
  let requests = 0;
  store.get = async (key, ...rest) => {
    if (++requests % 3 === 0) throw new ObjectStoreError("unavailable", key, "slow down", { throttleMs: 0 });
    return get(key, ...rest);
  };
  expect(await world.run(archive.isIntact(id, segment, signal))).toBe(true);
  expect(requests).toBeGreaterThan(20);
});

test("a request outlasts a long pause that the response to a concurrent request extends", async () => {
  using world = bucketWorld();
  const client = archiveOf(world, "a").restoreClient;
  Object.assign(world.objectStore, { outage: "throttling", retryAfterMs: 240_000 });
  const first = client.delete("first", signal);
  await world.runFor(10);
  const both = Promise.all([first, client.delete("second", signal)]);
  await world.runFor(1_000);
  world.objectStore.outage = undefined;
  await expect(world.run(both)).resolves.toHaveLength(2);
});
