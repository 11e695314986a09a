// A key that waits for a retry takes little memory, and its jobs behave as if all of them were in the index.

import { Random } from "@varve/sim";
import { beforeEach, expect, test, vi } from "vitest";
import { queueLimits, unknownOwner } from "../../src/queues/index.ts";
import { KeyTable } from "../../src/queues/partition/key-table.ts";
import { operate, ordered, range } from "./random-operations.ts";
import { StoredQueue } from "./stored-queue.ts";

const bytesOf = ({ jobs: { memory } }) => memory.heapBytes + memory.bufferBytes;
const limit = (name, value) => vi.spyOn(queueLimits, name, "get").mockReturnValue(value);

beforeEach(() => {
  limit("indexedRetriesMax", 0);
  limit("packedRetriesPerBlockMin", 1);
  limit("keyLineObjectsMax", 0);
  return () => vi.restoreAllMocks();
});

/** A queue in which the first job of each of the keys 1 to `keys` waits for a minute. */
function holding(keys: number, action: object = { kind: "release", cause: "" }, config: object = ordered) {
  const queue = new StoredQueue(config);
  addRound(queue, keys);
  for (const offset of queue.acquire("w", keys)) queue.acknowledge("w", offset, action);
  queue.store();
  queue.jobs.advance(queue.now);
  return queue;
}

function addRound(queue, keys: number, delayMs = 0): void {
  queue.append(...range(keys).map((key) => ({ keyHash: key + 1, delayMs })));
}

function drain(queue): number[] {
  const offsets = [];
  for (let jobs = queue.acquire("w", 50); jobs.length > 0; jobs = queue.acquire("w", 50)) {
    for (const offset of jobs) queue.acknowledge("w", offset, { kind: "accept" });
    offsets.push(...jobs);
  }
  return offsets;
}

test.each([
  ["retries", { kind: "release", cause: "" }],
  ["postponed jobs", { kind: "postpone", delayMs: 60_000 }],
])("packed %s hold their keys in a few bytes each, also after a failover", (_, action) => {
  const queue = holding(5_000, action);
  const empty = bytesOf(new StoredQueue());
  expect((bytesOf(queue) - empty) / 5_000).toBeLessThan(30);
  addRound(queue, 5_001);
  queue.store();
  queue.reload();
  expect(drain(queue)).toEqual([10_000]);
  expect(queue.jobs.counts).toMatchObject({ indexed: 5_000, blocked: 5_000, blockedKeys: 5_000 });
  expect((bytesOf(queue) - empty) / 5_000).toBeLessThan(120);
  expect(queue.jobs.heldUntilMs(1)).toBe(queue.nowMs + 60_000);
  queue.nowMs += 60_000;
  expect(drain(queue)).toEqual(range(10_000));
  expect(bytesOf(queue)).toBe(empty);
});

test.each([
  ["order by key", ordered],
  ["a concurrency per key", { "share.key.concurrency": 1 }],
])("the memory of a queue with %s includes the keys of its running jobs", (_, config) => {
  const [plain, keyed] = [{}, config].map((each) => {
    const queue = new StoredQueue(each);
    addRound(queue, 1_000);
    queue.acquire("w", 1_000);
    return bytesOf(queue);
  });
  expect(keyed - plain).toBeGreaterThanOrEqual(50_000);
});

test("the memory of a queue includes the jobs that wait for a limit per key", () => {
  const queue = new StoredQueue({ "share.key.concurrency": 1 });
  for (const _ of range(3)) addRound(queue, 1_000);
  queue.acquire("w", 1_000);
  const before = bytesOf(queue);
  expect(queue.acquire("w", 1)).toEqual([]);
  expect(bytesOf(queue) - before).toBeGreaterThan(400_000);
  for (const offset of range(1_000)) queue.acknowledge("w", offset, { kind: "accept" });
  expect(drain(queue)).toHaveLength(2_000);
  expect(bytesOf(queue)).toBe(bytesOf(new StoredQueue()));
});

test("a new leader does not take the unread jobs behind a packed retry for delivered ones", () => {
  const queue = holding(1);
  queue.reload();
  queue.jobs.lockWhenRead(4, unknownOwner, queue.now);
  queue.append({ keyHash: 1 }, { keyHash: 2 });
  queue.jobs.edits.change(0, "cancel", queue.nowMs);
  queue.append({ keyHash: 1 });
  expect(queue.jobs.peek(0, 3).map(({ state }) => state)).toEqual(["ready", "locked", "ready"]);
});

/** A queue on a node that is out of memory, with 300 jobs that are blocked by packed retries. */
function outOfMemory() {
  const queue = holding(300);
  addRound(queue, 300);
  expect(drain(queue)).toEqual([]);
  queue.jobs.packing.dueJobsMax = 100;
  queue.jobs.packing.setOutOfMemory(true);
  return queue;
}

test("without memory, a job that falls due runs although many jobs are blocked", () => {
  const queue = outOfMemory();
  queue.append({ keyHash: -1, delayMs: 1_000 });
  queue.nowMs += 1_000;
  expect(drain(queue)).toEqual([600]);
});

test("without memory, due retries and keyless jobs pass the due jobs that would only be blocked", () => {
  const queue = outOfMemory();
  for (const _ of range(4)) addRound(queue, 300, 1_000);
  queue.append({ delayMs: 1_000 });
  queue.nowMs += 1_000;
  expect(drain(queue)).toEqual([1_800]);
  expect(queue.jobs.counts.indexed).toBeLessThan(300 + 100 + 256);
  expect(queue.jobs.idleMs(queue.now)).toBe(1_000);
  queue.nowMs += 60_000;
  const offsets = drain(queue);
  expect(offsets).toHaveLength(1_800);
  for (const ofKey of Map.groupBy(offsets, (offset) => offset % 300).values())
    expect(ofKey).toEqual(ofKey.toSorted((one, other) => one - other));
});

function history(seed: number, isPacked: boolean) {
  limit("keyLineObjectsMax", isPacked ? seed % 3 : Number.POSITIVE_INFINITY);
  const random = new Random(seed);
  const queue = new StoredQueue(ordered, { packsBacklogs: isPacked });
  return range(300).map((step) => {
    const result = operate(queue, random);
    queue.store();
    queue.nowMs += random.pick([0, 0, 0, 1_500]);
    queue.jobs.advance(queue.now);
    return JSON.stringify({ seed, step, result, jobs: queue.jobs.peek(0, 1e6) });
  });
}

test("random histories of an ordered queue are the same with and without packed holders and lines", () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const plain = history(seed, false);
    for (const [step, outcome] of history(seed, true).entries()) expect(outcome).toBe(plain[step]);
  }
});

test("a key table has the entries of a map while it grows, splits and shrinks", () => {
  const random = new Random(1);
  const table = new KeyTable();
  const model = new Map<number, number[]>();
  const keys = range(20_000).map((at) => (at % 2 === 0 ? at : random.integer(-(2 ** 31), 2 ** 31 - 1)));
  for (const addedShare of [0.8, 0.1, 0.9]) {
    for (const offset of range(50_000)) {
      const key = random.pick(keys);
      if (random.chance(addedShare)) {
        table.add(key, offset * 2 ** 30);
        model.set(key, [...(model.get(key) ?? []), offset * 2 ** 30]);
      } else if (model.delete(key)) table.delete(key);
    }
    expect(keys.map((key) => table.all(key).sort().join())).toEqual(
      keys.map((key) => (model.get(key) ?? []).sort().join()),
    );
  }
  for (const key of keys) table.delete(key);
  expect(table.bytes).toBe(0);
});
