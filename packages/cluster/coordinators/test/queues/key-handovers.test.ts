// How a key passes from one delivery to the next when the first does not simply end.

import { expect, test } from "vitest";
import { StoredQueue } from "./stored-queue.ts";

const lockMs = 1_000;

function orderedQueue(jobs: number, config: object = {}): StoredQueue {
  const queue = new StoredQueue({
    "share.order": "key",
    "share.record.lock.duration.ms": lockMs,
    "share.retry.backoff.ms": 0,
    "share.lock.expiry": "count",
    ...config,
  });
  queue.append(...Array(jobs).fill({ keyHash: 1 }));
  return queue;
}

function failOver(queue: StoredQueue): void {
  queue.jobs.storeRevokedJobs();
  queue.store();
  queue.reload();
}

test("a cancelled job holds its key while its own worker renews it, and until its lock expires", () => {
  const queue = orderedQueue(3);
  queue.acquire("a", 1);
  queue.jobs.edits.change(0, "abort", queue.nowMs);
  failOver(queue);
  expect(queue.offsets()).toEqual([1, 2]);
  expect(queue.acknowledge("b", 0, { kind: "accept" })).toBe("INVALID_RECORD_STATE");
  queue.nowMs += lockMs - 1;
  expect(queue.acknowledge("a", 0, { kind: "renew" })).toBe("INVALID_RECORD_STATE");
  queue.nowMs += lockMs - 1;
  expect(queue.acquire("b", 3)).toEqual([]);
  queue.nowMs += 100;
  expect(queue.acquire("b", 3)).toEqual([1]);
  queue.acknowledge("b", 1, { kind: "accept" });
  failOver(queue);
  expect(queue.acquire("b", 3)).toEqual([2]);
});

test.each(["releaseMember", "returnAll"])("%s frees the key of the member's cancelled job", (method) => {
  const queue = orderedQueue(2);
  queue.acquire("a", 1);
  queue.jobs.edits.change(0, "abort", queue.nowMs);
  queue.jobs[method]("a", queue.now);
  expect(queue.acquire("b", 1)).toEqual([1]);
});

test("a cancelled job is not stored while older nodes would take it for a running one", () => {
  const queue = orderedQueue(1);
  queue.acquire("a", 1);
  queue.jobs.edits.change(0, "abort", queue.nowMs);
  queue.store();
  expect([...queue.blocks.keys()]).toEqual([0]);
});
