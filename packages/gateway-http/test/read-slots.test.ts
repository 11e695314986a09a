// How users share the pages that a node reads at a time.

import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { concurrentReadsMax, spareReadsMax } from "../src/limits.ts";
import { ReadSlots } from "../src/records/read-slots.ts";

const { signal } = new AbortController();

test("one user's stalled reads do not hold up another user's, and the total stays bounded", async () => {
  const slots = new ReadSlots();
  const quota = Promise.withResolvers<void>();
  let started = 0;
  const stall = (user: string) =>
    slots.run(user, signal, () => {
      started += 1;
      return quota.promise;
    });
  const stalled = Array.from({ length: 20 }, () => stall("throttled"));
  expect(await Promise.all([1, 2, 3].map((page) => slots.run("other", signal, async () => page)))).toEqual([1, 2, 3]);
  expect(started).toBe(concurrentReadsMax);

  stalled.push(...Array.from({ length: 20 }, (_, at) => stall(`user-${at}`)));
  await setImmediate();
  expect(started).toBe(concurrentReadsMax + spareReadsMax);
  quota.resolve();
  await Promise.all(stalled);
  expect(started).toBe(40);
});
