// Packed delayed jobs behave like those in the index, and passes over many jobs run in steps.

import { Random } from "@varve/sim";
import { afterEach, expect, test, vi } from "vitest";
import { BlockMap } from "../../src/queues/collections/block-map.ts";
import { storedStartOf } from "../../src/queues/coordinator/progress.ts";
import { droppedJobsPerStep, queueLimits, stepJobs } from "../../src/queues/index.ts";
import { decodeBlock } from "../../src/queues/partition/block-codec.ts";
import { StoredQueue, settingsOf } from "./stored-queue.ts";

/** Lets a history run without packing, as the reference for one with it. */
const packing = vi.hoisted(() => ({ isOn: () => true }));
vi.mock("../../src/queues/partition/packed-block.ts", async (importOriginal) => {
  const real = await importOriginal();
  return {
    ...real,
    isPackable: (job, rules) => packing.isOn() && real.isPackable(job, rules),
    isPackableRetry: (job, rules) => packing.isOn() && real.isPackableRetry(job, rules),
  };
});
afterEach(() => {
  packing.isOn = () => true;
});

const monthMs = 30 * 86_400_000;
const config = { "share.record.lock.duration.ms": 1_000, "share.retry.backoff.ms": 200 };
const range = (length: number) => Array.from({ length }, (_, at) => at);

afterEach(() => vi.restoreAllMocks());

function packAllRetries() {
  vi.spyOn(queueLimits, "indexedRetriesMax", "get").mockReturnValue(0);
  vi.spyOn(queueLimits, "packedRetriesPerBlockMin", "get").mockReturnValue(1);
}

function randomJob(random, nowMs) {
  const deduplication = { key: `key-0${random.below(4)}`, mode: random.pick(["drop", "replace"]) };
  const retry = { attempts: random.pick([-1, 1, 2]), backoffMs: random.pick([undefined, 0, 900]) };
  return {
    keyHash: random.pick([0, 1, 2 ** 31 - 1, -(2 ** 31)]),
    delayMs: random.pick([0, 300, random.below(5_000), monthMs, 9e14]),
    priority: random.pick([0, 0, 0, -5, 7]),
    expiresMs: random.pick([0, 0, nowMs + random.below(6_000)]),
    isTracked: random.chance(0.5),
    rules: random.pick([undefined, undefined, retry, { backoffMsMax: 250 }, { deduplication }]),
  };
}

/** Applies one random operation, and returns its result. Equal queues draw the same random numbers. */
function operate(queue, random) {
  const { jobs } = queue;
  const { floor, readOffset } = jobs.head;
  const all = jobs.peek(0, 1e6);
  const offset = all.length > 0 ? random.pick(all).offset : floor;
  const choice = random.below(100);
  if (choice < 20) {
    jobs.append([], readOffset + random.pick([0, 0, 100, 600]), 0);
    return queue.append(...range(random.pick([1, 5, 40])).map(() => randomJob(random, queue.nowMs)));
  }
  if (choice < 42) return queue.acquire("a", random.integer(1, 12));
  if (choice < 64) {
    const offsets = [offset, ...all.filter(({ state }) => state === "locked").map((job) => job.offset)];
    const kinds = ["accept", "accept", "release", "return", "postpone"];
    return offsets.map((each) => {
      const kind = random.pick(kinds);
      const delayMs = random.pick([kind === "postpone" ? 400 : undefined, 5_500]);
      return queue.acknowledge("a", each, { kind, cause: "", delayMs });
    });
  }
  if (choice < 78) return jobs.edits.change(offset, random.pick(["cancel", "promote"]), queue.nowMs);
  if (choice < 82) return jobs.edits.purge([random.pick(["ready", "delayed"])], offset, offset + 300);
  if (choice < 85) return jobs.edits.drop(offset, offset + 5);
  if (choice < 87) return jobs.dropBelow(offset, 0);
  if (choice < 88) return jobs.reset(offset, 0);
  if (choice < 91) return jobs.configure(settingsOf({ ...config, "share.order": random.pick(["none", "key"]) }));
  if (choice < 94) return jobs.dead.first(1e6).map((job) => jobs.dead.finish(job.offset, "dropped"));
  if (choice < 98) queue.store();
  return queue.reload(choice === 94 ? offset : undefined);
}

function* history(seed: number, isPacked: boolean) {
  const random = new Random(seed);
  const endings = [];
  const observer = { finished: (...ending) => endings.push(JSON.stringify(ending)) };
  const queue = new StoredQueue({ ...config, "share.order": random.pick(["none", "key"]) }, { observer });
  const first = queue.jobs;
  // Every third history starts on the state of a release that does not pack.
  const isOn = () => isPacked && (seed % 3 > 0 || queue.jobs !== first);
  queue.jobs.reset(random.pick([0, 2 ** 32 - 300, 2 ** 40]), 0);
  queue.store();
  for (let step = 0; step < 200; step += 1) {
    packing.isOn = isOn;
    const result = operate(queue, random);
    queue.nowMs += random.chance(0.01) ? monthMs : random.pick([0, 0, 150]);
    queue.jobs.advance(queue.now);
    if (random.chance(0.3)) queue.store();
    const status = queue.jobs.status(0, queue.now);
    const retainedFrom = storedStartOf({ blocks: Object.assign(queue.blocks, { peek: queue.blocks.get }) });
    yield { seed, step, result, status, retainedFrom, jobs: queue.jobs.peek(0, 1e6), ended: endings.splice(0).sort() };
  }
}

test("random histories are the same with and without packing", () => {
  packAllRetries();
  for (let seed = 1; seed <= 12; seed += 1) {
    const plain = history(seed, false);
    for (const step of history(seed, true)) expect(JSON.stringify(step)).toBe(JSON.stringify(plain.next().value));
  }
});

/** A queue whose 600 jobs, two for each key, have failed once and wait for a minute. */
function retrying() {
  packAllRetries();
  const queue = new StoredQueue();
  queue.append(...range(600).map((at) => ({ keyHash: 1 + (at % 300) })));
  for (const offset of queue.acquire("a", 600))
    queue.acknowledge("a", offset, { kind: "release", cause: "", delayMs: offset < 300 ? 60_000 : 30_000 });
  queue.store();
  expect(queue.jobs.counts).toMatchObject({ jobs: 600, indexed: 0 });
  return queue;
}

test("packed retries keep their delivery counts and due times through a failover", () => {
  const queue = retrying();
  queue.reload();
  expect(queue.jobs.counts.indexed).toBe(0);
  queue.nowMs += 30_000;
  expect(queue.acquire("a", 600)).toEqual(range(600).slice(300));
  expect(queue.jobs.peek(299, 2)).toMatchObject([{ deliveryCount: 1 }, { deliveryCount: 2 }]);
});

test.each(["loaded", "unloaded"])("packed retries hold their keys once a %s queue is ordered by key", (kind) => {
  const queue = retrying();
  queue.jobs.configure(settingsOf({ "share.order": "key" }));
  if (kind === "unloaded") queue.reload();
  queue.append({ keyHash: 1 });
  queue.nowMs += 30_000;
  expect(queue.acquire("a", 600)).toEqual([]);
  queue.nowMs += 30_000;
  expect(queue.acquire("a", 600)).toEqual(range(300));
});

test("turning on order by key leaves retries packed, and no job overtakes them meanwhile", () => {
  packAllRetries();
  const count = 2 * stepJobs;
  const queue = new StoredQueue();
  queue.append(...range(count).map((at) => ({ keyHash: 1 + at })));
  const release = (offset, delayMs) => queue.acknowledge("a", offset, { kind: "release", cause: "", delayMs });
  for (let left = count; left > 0; left -= 512) for (const offset of queue.acquire("a", 512)) release(offset, 60_000);
  queue.store();
  // The last key gets a later retry that stays in the index, and the one before it a ready job.
  queue.append({ keyHash: count }, { keyHash: count - 1 });
  expect(queue.acquire("a", 1)).toEqual([count]);
  release(count, 1_000);
  expect(queue.jobs.counts.indexed).toBe(2);

  queue.jobs.configure(settingsOf({ "share.order": "key" }));
  expect(queue.jobs.next(queue.now)).toBeUndefined();
  expect(queue.jobs.idleMs(queue.now)).toBe(0);
  queue.nowMs += 1_000;
  expect(queue.acquire("a", 10)).toEqual([]);
  expect(queue.jobs.counts.indexed).toBe(2);

  queue.nowMs += 60_000;
  const delivered = [];
  for (let offsets = queue.acquire("a", 512); offsets.length > 0; offsets = queue.acquire("a", 512)) {
    for (const offset of offsets) queue.acknowledge("a", offset, { kind: "accept" });
    delivered.push(...offsets);
  }
  expect(delivered).toEqual(range(count + 2));
});

test("a clock that steps back does not prolong the backoff of packed retries", () => {
  const queue = retrying();
  queue.wallErrorMs = -600_000;
  queue.jobs.advance(queue.now);
  queue.store();
  queue.reload();
  queue.nowMs += 30_000;
  expect(queue.acquire("a", 600)).toHaveLength(300);
});

test("a job that is due at any time within a month is stored in about four bytes", () => {
  const random = new Random(1);
  const queue = new StoredQueue();
  queue.append(...range(10_000).map(() => ({ delayMs: 1 + random.below(monthMs), rules: { attempts: 3 } })), {});
  queue.store();
  queue.reload();
  expect(queue.jobs.counts).toMatchObject({ jobs: 10_001, indexed: 1 });
  expect([...queue.blocks.values()].reduce((sum, { length }) => sum + length, 0)).toBeLessThan(43_000);
  expect(queue.acquire("a", 10)).toEqual([10_000]);
});

test("more due jobs than the index may hold stay packed, and run in the order of their key", () => {
  const queue = new StoredQueue({ "share.order": "key" });
  queue.jobs.packing.dueJobsMax = 100;
  queue.jobs.packing.setOutOfMemory(true);
  queue.append(...range(1_000).map((at) => ({ keyHash: 1, delayMs: 2_000 - at })));
  queue.nowMs += 2_000;
  for (const offset of range(1_000)) {
    expect(queue.acquire("a", 2)).toEqual([offset]);
    expect(queue.jobs.counts.indexed).toBeLessThan(100 + 256);
    queue.acknowledge("a", offset, { kind: "accept" });
  }
});

test("a packed block that ends early is malformed", () => {
  const queue = new StoredQueue();
  queue.append({ delayMs: 1 }, { delayMs: 1_000, keyHash: 5 });
  queue.store();
  const bytes = queue.blocks.get(1)!;
  for (const length of range(bytes.length))
    expect(() => decodeBlock({ index: 1, bytes: bytes.subarray(0, length) })).toThrow("is malformed");
});

test("deleted jobs are dropped in steps, and none of them is delivered meanwhile", () => {
  const queue = new StoredQueue();
  queue.append(...range(droppedJobsPerStep + 101).map((at) => ({ delayMs: at % 2 })));
  expect(queue.jobs.dropBelow(droppedJobsPerStep + 100, 0)).toBe(droppedJobsPerStep);
  expect(queue.jobs.next(queue.now)).toBeUndefined();
  expect(queue.jobs.idleMs(queue.now)).toBe(0);
  expect(queue.jobs.dropBelow(droppedJobsPerStep + 100, 0)).toBe(100);
  expect(queue.acquire("a", 10)).toEqual([droppedJobsPerStep + 100]);
});

test("new rules per key unblock jobs in steps, and no later job overtakes them", () => {
  const queue = new StoredQueue({ "share.order": "key" });
  queue.append(...range(3 * stepJobs).map((at) => ({ keyHash: at < 3 * stepJobs - 2 ? 1 : 2 })));
  expect(queue.acquire("a", 10)).toEqual([0, 3 * stepJobs - 2]);
  queue.jobs.configure(settingsOf({ "share.order": "key", "share.key.concurrency": 5 }));
  expect(queue.jobs.counts.waiting).toBe(2 * stepJobs - 1);
  queue.append({ keyHash: 2 });
  queue.acknowledge("a", 3 * stepJobs - 2, { kind: "accept" });
  expect(queue.acquire("a", 10)).toEqual([3 * stepJobs - 1]);
});

test("a block map keeps its keys in order through random changes", () => {
  const random = new Random(1);
  const map = new BlockMap<number>();
  const keys = new Set<number>();
  for (const addedShare of [0.9, 0, 0.5]) {
    for (let step = 0; step < 20_000; step += 1) {
      const key = random.below(3_000);
      if (random.chance(addedShare)) {
        map.set(key, key);
        keys.add(key);
      } else if (keys.delete(key)) map.delete(key);
    }
    const sorted = [...keys].sort((one, other) => one - other);
    expect([...map.ascending()]).toEqual(sorted);
    expect([...map.keysFrom(1_500)]).toEqual(sorted.filter((key) => key >= 1_500));
  }
});
