// A change that concerns every retry of a large queue takes several steps, and the queue stays correct in between.

import { expect, test } from "vitest";
import { StoredQueue, settingsOf } from "./stored-queue.ts";

const retryCount = 9_000;
const ordered = { "share.order": "key", "share.retry.backoff.ms": 60_000 };
const limited = { ...ordered, "share.key.concurrency": 5 };

/** A queue whose first jobs, each with a key of its own, are in backoff. */
function retrying(config) {
  const queue = new StoredQueue(config);
  queue.append(...Array.from({ length: retryCount }, (_, at) => ({ keyHash: at + 1 })));
  for (const offset of queue.acquire("w", retryCount)) queue.acknowledge("w", offset, { kind: "release", cause: "" });
  return queue;
}

function stepsUntilIdle(queue): number {
  let steps = 0;
  for (; queue.jobs.idleMs(queue.now) === 0; steps += 1) queue.jobs.advance(queue.now);
  return steps;
}

test("retries hold their keys as soon as order by key is turned on", () => {
  const queue = retrying({ "share.retry.backoff.ms": 60_000 });
  queue.append({ keyHash: retryCount }, { keyHash: retryCount + 1 });
  queue.jobs.configure(settingsOf(ordered));
  expect(queue.jobs.next(queue.now)).toBeUndefined();
  expect(stepsUntilIdle(queue)).toBe(2);
  expect(queue.acquire("w", 2)).toEqual([retryCount + 1]);
});

test.each([
  ["succeeds", { kind: "accept" }, []],
  ["fails", { kind: "release", cause: "" }, [retryCount, retryCount + 1]],
])("an accept during a change of limits waits for its key's earlier job, which %s", (_, action, unfinished) => {
  const queue = retrying(ordered);
  queue.append({ keyHash: -1 }, { keyHash: -1 });
  expect(queue.acquire("w", 2, { keyBatching: { jobsPerKey: 2 } })).toEqual([retryCount, retryCount + 1]);
  queue.jobs.configure(settingsOf(limited));
  queue.acknowledge("w", retryCount + 1, { kind: "accept", isInOrder: true });
  queue.acknowledge("w", retryCount, action);
  stepsUntilIdle(queue);
  expect(queue.offsets().slice(retryCount)).toEqual(unfinished);
});

test("a backoff that begins while a step of the clock is being corrected keeps its length", () => {
  const queue = retrying(ordered);
  queue.append({ keyHash: -1 });
  expect(queue.acquire("w", 1)).toEqual([retryCount]);
  queue.wallErrorMs = -600_000;
  queue.jobs.advance(queue.now);
  queue.acknowledge("w", retryCount, { kind: "release", cause: "" });
  expect(stepsUntilIdle(queue)).toBe(2);
  queue.nowMs += 59_999;
  expect(queue.acquire("w", 1)).toEqual([]);
  queue.nowMs += 1;
  expect(queue.acquire("w", 10_000)).toHaveLength(retryCount + 1);
});
