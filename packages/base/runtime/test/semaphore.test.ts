// Order, limits and cancellation of the semaphore.

import { expect, test } from "vitest";
import { Semaphore } from "../src/index.ts";

test("tasks beyond the limit start in order of arrival, also after one fails", async () => {
  const semaphore = new Semaphore(1);
  const first = Promise.withResolvers<void>();
  const started: string[] = [];
  const failing = semaphore.run(() => first.promise);
  const rest = ["b", "c"].map((name) => semaphore.run(async () => started.push(name)));
  expect(semaphore.waiting).toBe(2);
  expect(started).toEqual([]);
  first.reject(new Error("failed"));
  await expect(failing).rejects.toThrow("failed");
  await Promise.all(rest);
  expect(started).toEqual(["b", "c"]);
  expect(semaphore.isExhausted).toBe(false);
});

test("an aborted caller leaves the queue and takes no permit", async () => {
  const semaphore = new Semaphore(1);
  const permit = await semaphore.acquire();
  const caller = new AbortController();
  const waiting = semaphore.acquire(caller.signal);
  caller.abort(new Error("gave up"));
  await expect(waiting).rejects.toThrow("gave up");
  expect(semaphore.waiting).toBe(0);
  expect(semaphore.isExhausted).toBe(true);
  permit[Symbol.dispose]();
  await expect(semaphore.acquire(caller.signal)).rejects.toThrow("gave up");
  expect(semaphore.isExhausted).toBe(false);
});
