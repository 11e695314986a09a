// The packed backlog of a key takes little memory, and its jobs behave like blocked jobs in the index.

import { Random } from "@varve/sim";
import { beforeEach, expect, test, vi } from "vitest";
import { hashText, queueLimits } from "../../src/queues/index.ts";
import { BlockQueue } from "../../src/queues/partition/block-queue.ts";
import { StoredQueue, settingsOf } from "./stored-queue.ts";

const ordered = { "share.order": "key", "share.retry.backoff.ms": 200 };
const paused = { "share.paused.keys": JSON.stringify({ a: null }) };
const [a, b] = [hashText("a"), hashText("b")];
const range = (length: number) => Array.from({ length }, (_, at) => at);

beforeEach(() => {
  vi.spyOn(queueLimits, "blockedJobsMax", "get").mockReturnValue(0);
  vi.spyOn(queueLimits, "keyLineMax", "get").mockReturnValue(2);
  return () => vi.restoreAllMocks();
});

/** A queue whose paused key "a" has 2,010 jobs. */
function backedUp(config, job = (_at: number) => ({})) {
  const queue = new StoredQueue({ ...config, ...paused });
  queue.append(...range(10).map(() => ({ keyHash: a })));
  expect(queue.acquire("w", 1)).toEqual([]);
  queue.append(...range(2_000).map((at) => ({ keyHash: a, ...job(at) })));
  return queue;
}

function drain(queue, selection = {}): number[] {
  const offsets = [];
  for (let jobs = queue.acquire("w", 5, selection); jobs.length > 0; jobs = queue.acquire("w", 5, selection)) {
    for (const offset of jobs) queue.acknowledge("w", offset, { kind: "accept" });
    offsets.push(...jobs);
  }
  return offsets;
}

test.each([
  ["ordered", ordered],
  ["unordered", {}],
])("a paused key's jobs stay packed through a failover of an %s queue, and all run afterwards", (_, config) => {
  const queue = backedUp(config);
  queue.store();
  queue.reload();
  queue.append({ keyHash: b });
  expect(drain(queue)).toEqual([2_010]);
  expect(queue.jobs.counts).toMatchObject({ jobs: 2_010, indexed: 12 });
  expect(queue.jobs.status(0, queue.now)).toMatchObject({ blocked: 2_010, delayed: 0 });
  queue.jobs.configure(settingsOf(config));
  expect(drain(queue)).toEqual(range(2_010));
  expect(queue.jobs.memory).toEqual(new StoredQueue().jobs.memory);
});

test("a key's packed jobs run by priority, and in order within one", () => {
  const queue = backedUp(ordered, (at) => ({ priority: at % 2 }));
  queue.jobs.configure(settingsOf(ordered));
  const urgent = range(2_010).filter((offset) => offset >= 10 && offset % 2 === 1);
  expect(queue.jobs.counts.indexed).toBe(12);
  expect(drain(queue)).toEqual([0, ...urgent, ...range(2_010).filter((at) => at > 0 && (at < 10 || at % 2 === 0))]);
});

test("the delayed jobs of a paused key stay packed when they are due, and hold up no other key's", () => {
  const queue = backedUp(ordered, () => ({ delayMs: 1_000 }));
  queue.jobs.packing.dueJobsMax = 5;
  queue.append({ keyHash: b, delayMs: 1_000 });
  queue.nowMs += 1_000;
  expect(drain(queue)).toEqual([2_010]);
  expect(queue.jobs.counts.indexed).toBe(11);
});

test("packed jobs of a paused key expire on time", () => {
  const queue = backedUp(ordered, () => ({ expiresMs: 1_005_000 }));
  expect(queue.jobs.counts.indexed).toBe(11);
  expect(queue.jobs.idleMs(queue.now)).toBe(5_000);
  queue.nowMs += 5_000;
  drain(queue);
  expect(queue.jobs.status(0, queue.now)).toMatchObject({ depth: 10, expired: 2_000 });
});

test("a worker reaches its packed jobs behind those that it has no handler for", () => {
  const queue = backedUp({});
  const view = queue.view(({ offset }) => offset === 2_000);
  expect(drain(queue, { view })).toEqual([]);
  expect(queue.jobs.counts.indexed).toBe(11);
  queue.jobs.configure(settingsOf({}));
  expect(drain(queue, { view })).toEqual([2_000]);
});

test("a worker that follows a key gets its packed and other jobs in order", () => {
  const queue = backedUp(ordered, (at) =>
    at % 700 === 0 ? { rules: { deduplication: { key: `id${at}`, mode: "drop" } } } : {},
  );
  queue.acquire("w", 1);
  queue.jobs.configure(settingsOf(ordered));
  const offsets = queue.acquire("w", 1);
  const selection = { follows: { owner: hashText("w"), offsets: [0] } };
  const lock = queue.jobs.locker("w", selection);
  for (const _ of range(20)) {
    for (let job = queue.jobs.next(queue.now, selection); job; job = queue.jobs.next(queue.now, selection)) {
      lock(job, queue.now);
      offsets.push(job.offset);
    }
    expect(queue.acquire("other", 1)).toEqual([]);
  }
  expect(offsets).toEqual(range(2_010));
});

/** Applies one random operation, and returns its result. Equal queues draw the same random numbers. */
function operate(queue, random) {
  const { jobs } = queue;
  const all = jobs.peek(0, 1e6);
  const offset = all.length > 0 ? random.pick(all).offset : jobs.head.floor;
  const choice = random.below(100);
  const randomJob = () => ({
    ...random.pick([{ keyHash: a }, { keyHash: a }, { keyHash: b, priority: 7 }, { keyHash: 0 }]),
    delayMs: random.pick([0, 0, 0, random.below(2_000)]),
    expiresMs: random.pick([0, 0, 0, queue.nowMs + 1 + random.below(6_000)]),
    rules: random.pick([undefined, undefined, { attempts: 2 }]),
  });
  if (choice < 15) {
    jobs.append([], jobs.head.readOffset + random.pick([0, 100, 600]), 0);
    return queue.append(...range(random.pick([1, 5, 30])).map(randomJob));
  }
  if (choice < 50) return queue.acquire("w", 1_000, { keyBatching: random.pick([undefined, { jobsPerKey: 4 }]) });
  if (choice < 80) {
    const kind = random.pick(["accept", "accept", "accept", "release", "return"]);
    return all
      .filter(({ state }) => state === "locked")
      .map((job) => queue.acknowledge("w", job.offset, { kind, cause: "" }));
  }
  if (choice < 85) return jobs.edits.change(offset, "cancel", queue.nowMs);
  if (choice < 87) return jobs.edits.purge([random.pick(["ready", "delayed"])], offset, offset + 20).purged;
  if (choice < 88) return jobs.dropBelow(all[2]?.offset ?? 0, 0);
  if (choice < 92) return jobs.configure(settingsOf({ ...ordered, ...random.pick([{}, paused]) }));
  if (choice < 95) return jobs.dead.first(1e6).map((job) => jobs.dead.finish(job.offset, "dropped"));
  queue.store();
  return queue.reload();
}

function* history(seed: number, isPacked: boolean) {
  const random = new Random(seed);
  const queue = new StoredQueue(ordered, { packsBacklogs: isPacked });
  for (let step = 0; step < 300; step += 1) {
    const result = operate(queue, random);
    queue.nowMs += random.pick([0, 0, 150]);
    queue.jobs.advance(queue.now);
    // A ready job becomes blocked only when it reaches the front of the queue.
    const jobs = queue.jobs.peek(0, 1e6).map(({ offset, state }) => `${offset} ${state.replace("blocked", "ready")}`);
    yield { seed, step, result, jobs, hasBacklogs: isPacked && queue.jobs.hasBacklogs };
  }
}

test("random histories of an ordered queue are the same with and without packed backlogs", () => {
  let stepsWithBacklogs = 0;
  for (let seed = 1; seed <= 3; seed += 1) {
    const plain = history(seed, false);
    for (const step of history(seed, true)) {
      stepsWithBacklogs += Number(step.hasBacklogs);
      expect(JSON.stringify({ ...step, hasBacklogs: false })).toBe(JSON.stringify(plain.next().value));
    }
  }
  expect(stepsWithBacklogs).toBeGreaterThan(300);
});

test("a block queue returns its numbers in ascending order, however they were pushed", () => {
  const random = new Random(1);
  const blocks = new BlockQueue();
  const expected = new Set<number>();
  for (let step = 0, last = 0; step < 5_000; step += 1) {
    if (random.below(100) < (step % 1_000 < 500 ? 70 : 20)) {
      last += random.pick([1, 127, 128, 20_000, 2 ** 33]);
      const block = random.below(10) === 0 ? Math.floor(last / 3) : last;
      if (!expected.has(block)) blocks.push(block);
      expected.add(block);
    } else {
      const first = expected.size === 0 ? undefined : Math.min(...expected);
      expect(blocks.pop()).toBe(first);
      expected.delete(first);
    }
  }
});

test("the short backlogs of many postponed keys are packed, and run in order afterwards", () => {
  vi.restoreAllMocks();
  const queue = new StoredQueue(ordered);
  queue.jobs.packing.blockedJobsMax = 0;
  const addRound = () => queue.append(...range(300).map((key) => ({ keyHash: key + 1 })));
  addRound();
  for (const offset of queue.acquire("w", 300)) queue.acknowledge("w", offset, { kind: "postpone", delayMs: 60_000 });
  const bytes = range(20).map(() => {
    addRound();
    expect(queue.acquire("w", 1)).toEqual([]);
    return queue.jobs.memory.heapBytes + queue.jobs.memory.bufferBytes;
  });
  expect((bytes[19] - bytes[9]) / 3_000).toBeLessThan(8);
  queue.nowMs += 60_000;
  expect(drain(queue)).toEqual(range(6_300));
});
