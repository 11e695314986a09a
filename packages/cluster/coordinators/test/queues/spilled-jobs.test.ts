// A queue behaves the same whether its jobs are in memory or spilled to disk, where they take almost no memory.

import { Random } from "@varve/sim";
import { afterEach, expect, test, vi } from "vitest";
import { hashText, queueLimits, unknownOwner } from "../../src/queues/index.ts";
import { Scratch } from "../../src/queues/spill/scratch.ts";
import { MemoryScratchPorts } from "./memory-scratch.ts";
import { operate, ordered, range } from "./random-operations.ts";
import { StoredQueue, settingsOf } from "./stored-queue.ts";

const limit = (name, value) => vi.spyOn(queueLimits, name, "get").mockReturnValue(value);
afterEach(() => vi.restoreAllMocks());

function spillAll({ jobs }, scratch = new Scratch(new MemoryScratchPorts())): Scratch {
  while (jobs.spill(scratch));
  return scratch;
}

function flowOf(onChildFailure: string, keyHash: number) {
  const node = (index, parent, children) => ({ index, size: 3, parent, onChildFailure, children });
  return [node(0, undefined, [1, 2]), node(1, 0, []), node(2, 0, [])].map((flow) => ({
    keyHash: flow.index === 0 ? keyHash : 0,
    isTracked: true,
    rules: { flow },
  }));
}

/** Like `operate`, with further kinds of operations. */
function operateWidely(queue, random) {
  const { jobs } = queue;
  const choice = random.below(100);
  if (choice < 4) return queue.append(...flowOf(random.pick(["wait", "fail", "continue"]), random.below(3)));
  if (choice < 6) return queue.append(...range(150).map(() => ({ keyHash: 1, rules: random.pick([undefined, {}]) })));
  if (choice < 8) return jobs.configure(settingsOf({ ...ordered, "share.paused.keys": '{"paused":null}' }));
  if (choice < 10) return queue.append(...range(random.pick([1, 80])).map(() => ({ keyHash: hashText("paused") })));
  if (choice < 11) return jobs.reset(random.below(jobs.head.readOffset + 1), 0);
  if (choice < 13) queue.nowMs += 61_000;
  if (choice < 18) {
    const locked = jobs.peek(0, 1e6).filter(({ state }) => state === "locked");
    return locked.slice(0, 3).map(({ offset }) => queue.acknowledge("w", offset, { kind: "reject", cause: "no" }));
  }
  return operate(queue, random);
}

function history(seed: number, spills: boolean): string[] {
  const [random, spillDraws] = [new Random(seed), new Random(-seed)];
  const queue = new StoredQueue(ordered);
  const scratch = new Scratch(new MemoryScratchPorts());
  return range(200).map((step) => {
    const result = operateWidely(queue, random);
    if (spills && spillDraws.chance(0.7)) spillAll(queue, scratch);
    queue.store();
    queue.nowMs += random.pick([0, 0, 0, 1_500]);
    // A queue that has spilled takes smaller steps.
    for (const _ of range(4)) queue.jobs.advance(queue.now);
    if (spills && spillDraws.chance(0.7)) expect(spillAll(queue, scratch) && queue.jobs.spillableBytes).toBe(0);
    const { jobs } = queue;
    const status = { ...jobs.status(0, queue.now), stalled: jobs.stalledParents.size, dead: jobs.counts.dead };
    return JSON.stringify({ seed, step, result, status, jobs: jobs.peek(0, 1e6) });
  });
}

test.each(range(6))("random history %i is the same with and without spilling", (seed) => {
  limit("indexedRetriesMax", 0);
  limit("packedRetriesPerBlockMin", 1);
  limit("keyLineObjectsMax", seed % 3);
  limit("blockedJobsMax", seed % 2 === 0 ? 0 : 1e6);
  limit("cachedScratchPagesMax", 2);
  const plain = history(seed, false);
  for (const [step, outcome] of history(seed, true).entries()) expect(outcome).toBe(plain[step]);
});

const release = { kind: "release", cause: "" };
const deduplicated = (at) => ({
  deduplication: { key: String(at).padStart(6).split("").reverse().join(""), mode: "drop" },
});

test.each([
  ["retries that hold keys", 1, (at) => ({ keyHash: at + 1 })],
  ["sparse retries", 256, () => ({})],
  ["retries with deduplication ids", 1, (at) => ({ rules: deduplicated(at) })],
  ["long lines of many keys", 1, (at) => ({ keyHash: (at % 300) + 1 })],
  ["one line of jobs that cannot be packed", 1, (at) => ({ keyHash: 1, rules: deduplicated(at) })],
])("%s take no memory once they are spilled, and then run in order and free their disk", (_, gap, jobAt) => {
  limit("indexedRetriesMax", 0);
  limit("blockedJobsMax", 0);
  const queue = new StoredQueue(ordered);
  const ports = new MemoryScratchPorts();
  const scratch = new Scratch(ports);
  for (const at of range(5_000)) {
    queue.jobs.append([], at * gap, 0);
    queue.append(jobAt(at));
    for (const offset of queue.acquire("w", 1)) queue.acknowledge("w", offset, release);
    if (at % 500 < 499) continue;
    queue.store();
    spillAll(queue, scratch);
  }
  expect(queue.jobs.spillableBytes).toBe(0);
  expect(queue.jobs.counts.jobs).toBe(5_000);
  queue.nowMs += 100_000;
  const done = [];
  for (let idle = 0; idle < 100; idle += 1) {
    for (const offset of queue.acquire("w", 100)) {
      queue.acknowledge("w", offset, { kind: "accept" });
      done.push(offset / gap);
      idle = 0;
    }
  }
  expect(done).toHaveLength(5_000);
  for (const ofKey of Map.groupBy(done, (at) => jobAt(at).keyHash ?? -at).values())
    expect(ofKey).toEqual(ofKey.toSorted((one, other) => one - other));
  expect({ files: ports.files.size, bytes: scratch.bytes }).toEqual({ files: 0, bytes: 0 });
});

/** A stored queue with one delayed job in each of 10,000 blocks. */
function sparseQueue(): StoredQueue {
  const queue = new StoredQueue({});
  for (const block of range(10_000)) {
    queue.jobs.append([], 256 * block, 0);
    queue.append({ delayMs: 60_000 });
  }
  queue.store();
  return queue;
}

test.each(["the leader", "its successor"])("the jobs that a reset drops never return, as %s reads on", (reader) => {
  const queue = sparseQueue();
  const scratch = spillAll(queue);
  queue.jobs.reset(0, 0);
  queue.store();
  expect(queue.blocks.size).toBeGreaterThan(5_000);
  if (reader === "its successor") queue.reload();
  queue.jobs.append([], 256 * 10_000, 0);
  queue.store();
  expect(queue.blocks.size).toBe(1);
  while (queue.jobs.hasChanges) queue.store();
  if (reader === "the leader") expect(scratch.bytes).toBe(0);
});

test("a reset deletes the stored blocks of spilled jobs in steps", () => {
  const queue = sparseQueue();
  spillAll(queue);
  queue.jobs.reset(256 * 10_000, 0);
  const sizes = [];
  for (; queue.jobs.hasChanges; sizes.push(queue.blocks.size)) queue.store();
  expect(sizes).toEqual([...range(9).map((step) => 10_001 - 1_024 * (step + 1)), 1]);
});

test("a new leader does not lock an unread job whose key has a spilled job", () => {
  const queue = new StoredQueue(ordered);
  queue.append({ keyHash: 1 });
  queue.jobs.reserve(3, unknownOwner);
  queue.store();
  queue.reload();
  spillAll(queue);
  queue.jobs.lockWhenRead(3, unknownOwner, queue.now);
  queue.append({ keyHash: 1 }, { keyHash: 2 });
  expect(queue.jobs.peek(0, 3).map(({ state }) => state)).toEqual(["ready", "ready", "locked"]);
});

test("a new leader locks the job behind a timed one, which it has spilled while reading", () => {
  const queue = new StoredQueue(ordered);
  queue.jobs.reserve(3, unknownOwner);
  queue.store();
  queue.reload();
  queue.jobs.lockWhenRead(3, unknownOwner, queue.now);
  queue.append({ keyHash: 1, isTimed: true });
  spillAll(queue);
  queue.append({ keyHash: 1 });
  expect(queue.jobs.peek(0, 3).map(({ state }) => state)).toEqual(["ready", "locked"]);
});

test("a postponed dead letter stays last when it is spilled", () => {
  const queue = new StoredQueue();
  queue.append({}, {}, {});
  for (const offset of queue.acquire("w", 3)) queue.acknowledge("w", offset, { kind: "reject", cause: "no" });
  queue.jobs.dead.postpone(0);
  spillAll(queue);
  expect(queue.jobs.dead.first(3).map(({ offset }) => offset)).toEqual([1, 2, 0]);
});

test("a worker's filter gets the spilled jobs with a priority first", () => {
  const queue = new StoredQueue();
  queue.append(...range(10_000).map((at) => ({ priority: at === 9_000 ? 5 : 0 })));
  spillAll(queue);
  expect(queue.acquire("w", 2, { view: queue.view(() => true) })).toEqual([9_000, 0]);
});
