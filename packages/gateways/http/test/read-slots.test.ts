// How users share the pages that a node reads at a time.

import { setImmediate } from "node:timers/promises";
import { gatewayRequestMs } from "@varve/gateway";
import { expect, onTestFinished, test, vi } from "vitest";
import { concurrentReadsMax, spareReadsMax, waitingReadsMax } from "../src/limits.ts";
import { ReadSlots } from "../src/records/read-slots.ts";

function reader(holder: string, bytesPerSecond = Number.POSITIVE_INFINITY, delayMs = 0) {
  return {
    holder,
    signal: new AbortController().signal,
    fetchQuota: { bytesPerSecond, charge() {}, delayMs: () => delayMs },
  };
}

test("one user's stalled reads do not hold up another user's, and the total stays bounded", async () => {
  const slots = new ReadSlots();
  const quota = Promise.withResolvers<void>();
  let started = 0;
  const stall = (user: string) =>
    slots.run(reader(user), () => {
      started += 1;
      return quota.promise;
    });
  const stalled = Array.from({ length: 20 }, () => stall("throttled"));
  expect(await Promise.all([1, 2, 3].map((page) => slots.run(reader("other"), async () => page)))).toEqual([1, 2, 3]);
  expect(started).toBe(concurrentReadsMax);

  stalled.push(...Array.from({ length: 20 }, (_, at) => stall(`user-${at}`)));
  await setImmediate();
  expect(started).toBe(concurrentReadsMax + spareReadsMax);
  quota.resolve();
  await Promise.all(stalled);
  expect(started).toBe(40);
});

test("a user with the most waiting reads allowed does not keep another's from waiting", async () => {
  const slots = new ReadSlots();
  const { promise, resolve } = Promise.withResolvers<void>();
  const read = (user: string) => slots.run(reader(user), () => promise);
  const many = Array.from({ length: concurrentReadsMax + waitingReadsMax }, () => read("ann"));
  await expect(read("ann")).rejects.toThrow("ann has used up its share of this node's waiting reads");
  const others = [read("bo"), read("bo")];
  resolve();
  await Promise.all([...many, ...others]);
});

test("2,000 users can ask for a page at once", async () => {
  const slots = new ReadSlots();
  const users = Array.from({ length: 2_000 }, (_, at) => `user ${at}`);
  expect(await Promise.all(users.map((user) => slots.run(reader(user), async () => user)))).toEqual(users);
});

test.each([
  [
    reader("user ann", 100, 4_500),
    "user ann is over its consumer_byte_rate quota of 100 bytes per second",
    "Retry in 5 s",
  ],
  [
    reader("user ann", 100),
    "user ann may be over its consumer_byte_rate quota of 100 bytes per second at a partition's leader",
    "Retry",
  ],
  [reader("user ann"), "a partition's leader did not respond", "GET /v1/cluster"],
])("a read that times out names the cause (%#)", async (caller, cause, advice) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const hang = (signal: AbortSignal) =>
    new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  const reading = new ReadSlots().run(caller, hang);
  // The clock rounds a long timer up to a whole millisecond.
  vi.advanceTimersByTime(gatewayRequestMs + 1);
  await expect(reading).rejects.toMatchObject({
    status: 504,
    message: expect.stringContaining(cause),
    help: expect.stringContaining(advice),
  });
});
