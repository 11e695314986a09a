// How a key passes from one delivery to the next when the first does not simply end.

import { Random } from "@varve/sim";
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

test.each(["release", "returnAll"])("%s frees the key of the member's cancelled job", (method) => {
  const queue = orderedQueue(2);
  queue.acquire("a", 1);
  queue.jobs.edits.change(0, "abort", queue.nowMs);
  queue.jobs.members[method]("a", queue.now);
  expect(queue.acquire("b", 1)).toEqual([1]);
});

/** Builds options for acquiring up to ten jobs of a key at once. Each acquire needs its own object. */
const run = () => ({ keyBatching: { jobsPerKey: 10 } });
const fifo = () => ({ ...run(), ignoresLaterLocks: true });
const lateRenewal = { kind: "renew", lockMs: 5_000, mayRelock: true };

test.each([0, 1, 2])("when job %d of a run stays locked, only the jobs after it wait", (extended) => {
  const queue = orderedQueue(4);
  queue.acquire("a", 3, fifo());
  queue.acknowledge("a", extended, { kind: "renew", lockMs: 5_000 });
  queue.nowMs += lockMs;
  const earlier = [0, 1, 2].slice(0, extended);
  expect(queue.acquire("b", 10, fifo())).toEqual(earlier);
  for (const offset of earlier) queue.acknowledge("b", offset, { kind: "accept" });
  expect(queue.acquire("b", 10, fifo())).toEqual([]);
  queue.acknowledge("a", extended, { kind: "accept" });
  expect(queue.acquire("b", 10, fifo())).toEqual([0, 1, 2, 3].slice(extended + 1));
});

test("a late renewal restores the lock only if it asks to, and only until the next delivery", () => {
  const queue = orderedQueue(2);
  queue.acquire("a", 1);
  queue.nowMs += lockMs;
  queue.jobs.advance(queue.now);
  failOver(queue);
  expect(queue.acknowledge("a", 0, { kind: "renew" })).toBe("INVALID_RECORD_STATE");
  expect(queue.acknowledge("a", 0, lateRenewal, { deliveryCount: 1 })).toBeUndefined();
  failOver(queue);
  queue.nowMs += 4_999;
  expect(queue.acquire("b", 2)).toEqual([]);
  queue.nowMs += 100;
  expect(queue.acquire("b", 2)).toEqual([0]);
  queue.nowMs += lockMs;
  queue.jobs.advance(queue.now);
  expect(queue.acknowledge("a", 0, lateRenewal, { deliveryCount: 1 })).toBe("INVALID_RECORD_STATE");
});

test("with expiries and late renewals, an acquire gets exactly the jobs before the key's first lock", () => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const random = new Random(seed);
    const queue = orderedQueue(40, { "share.delivery.count.limit": -1 });
    const owners = new Map<number, string>();
    for (let step = 0; step < 200 && queue.offsets().length > 0; step += 1) {
      queue.nowMs += random.pick([0, 0, 600]);
      queue.jobs.advance(queue.now);
      const jobs = queue.jobs.peek(0, 100);
      const { offset } = random.pick(jobs.slice(0, 4));
      const action = random.pick([{ kind: "accept" }, lateRenewal, { ...lateRenewal, lockMs: 0 }]);
      if (random.chance(0.05)) failOver(queue);
      else if (random.chance(0.6)) queue.acknowledge(owners.get(offset) ?? "", offset, action);
      else {
        const firstLocked = jobs.findIndex(({ state }) => state === "locked");
        const visible = jobs.slice(0, firstLocked < 0 ? 4 : Math.min(4, firstLocked)).map(({ offset }) => offset);
        expect(queue.acquire(`m${step}`, 4, fifo()), `seed ${seed}, step ${step}`).toEqual(visible);
        for (const each of visible) owners.set(each, `m${step}`);
      }
    }
  }
});

const inOrder = { kind: "accept", isInOrder: true };

test("an early accept survives a failover, and takes effect when the earlier job is dead-lettered", () => {
  const queue = orderedQueue(3);
  queue.acquire("a", 2, run());
  queue.acknowledge("a", 1, inOrder);
  failOver(queue);
  queue.acknowledge("a", 0, { kind: "reject", cause: "" });
  queue.nowMs += 10 * lockMs;
  expect(queue.acquire("b", 10, run())).toEqual([]);
  queue.jobs.dead.finish(0, "deadLettered");
  expect(queue.jobs.idleMs(queue.now)).toBe(0);
  expect(queue.acquire("b", 10, run())).toEqual([2]);
  expect(queue.jobs.bookkeeping.accepted).toBe(1);
});

test("with accepts in any order, each job's last delivery follows that of the job before it", () => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const random = new Random(seed);
    const queue = orderedQueue(12, { "share.delivery.count.limit": -1 });
    const delivered: number[] = [];
    const receipts: { member: string; offset: number; deliveryCount: number }[] = [];
    for (let step = 0; step < 2_000 && queue.offsets().length > 0; step += 1) {
      queue.nowMs += random.pick([0, 0, 0, 300]);
      for (const offset of queue.acquire(`m${step}`, random.integer(1, 5), run())) {
        delivered.push(offset);
        receipts.push({ member: `m${step}`, offset, deliveryCount: queue.jobs.peek(offset, 1)[0]!.deliveryCount });
      }
      const { member, offset, deliveryCount } = random.pick(receipts.slice(-6));
      const action = random.chance(0.9) ? inOrder : { kind: "release", delayMs: random.pick([0, 400]), cause: "" };
      queue.acknowledge(member, offset, action, { deliveryCount });
      const unfinished = queue.offsets();
      expect(unfinished, `seed ${seed}`).toEqual(unfinished.map((_, at) => 12 - unfinished.length + at));
      if (random.chance(0.05)) failOver(queue);
    }
    expect(queue.offsets(), `seed ${seed}`).toEqual([]);
    const lastDeliveries = Array.from({ length: 12 }, (_, offset) => delivered.lastIndexOf(offset));
    expect(lastDeliveries, `seed ${seed}`).toEqual(lastDeliveries.toSorted((one, other) => one - other));
  }
});
