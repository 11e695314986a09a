// Random histories of flows, deduplication and limits per key, with reloads at any point.

import { expect, test } from "vitest";
import { StoredQueue } from "./stored-queue.ts";

const intervalMs = 1_000;

function randomOf(seed: number) {
  let state = seed;
  return (below: number) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
    return (state >>> 8) % below;
  };
}

function runHistory(seed: number): void {
  const random = randomOf(seed);
  const [concurrency, perKey, rate] = [[-1, 4][random(2)]!, [-1, 1, 2][random(3)]!, [-1, 1, 3][random(3)]!];
  const queue = new StoredQueue({
    "share.partition.concurrency": concurrency,
    "share.key.concurrency": perKey,
    "share.key.rate.limit.jobs": rate,
    "share.key.rate.limit.interval.ms": intervalMs,
    "share.order": random(3) === 0 ? "key" : "none",
    "share.delivery.count.limit": -1,
    "share.retry.backoff.ms": 50,
    "share.retry.backoff.max.ms": 50,
    "share.record.lock.duration.ms": 3_600_000,
    "share.history.jobs": 40,
  });
  const added = new Map<number, { keyHash: number; id?: string; children?: number[] }>();
  const running = new Set<number>();
  const accepted = new Set<number>();
  const lastStarts = new Map<number, number>();
  const starts: { keyHash: number; atMs: number; offset: number }[] = [];
  const latest = new Map<string, number>();
  const add = (...jobs) => {
    for (const [at, { keyHash, id, children }] of jobs.entries())
      added.set(queue.jobs.head.readOffset + at, { keyHash, id, children });
    queue.append(...jobs.map(({ keyHash, rules, delayMs }) => ({ keyHash, rules, delayMs, isTracked: true })));
  };
  const within = (limit: number, count: number) => expect(count).toBeLessThanOrEqual(limit < 0 ? Infinity : limit);
  const acquire = () => {
    for (const offset of queue.acquire("w", 1 + random(5))) {
      const { keyHash, id, children = [] } = added.get(offset)!;
      const others = [...running].map((other) => added.get(other)!);
      running.add(offset);
      lastStarts.set(offset, starts.push({ keyHash, atMs: queue.nowMs, offset }) - 1);
      within(concurrency, running.size);
      expect(children.filter((child) => !accepted.has(child))).toEqual([]);
      expect(others.filter((other) => id !== undefined && other.id === id)).toEqual([]);
      if (keyHash === 0) continue;
      within(perKey, others.filter((other) => other.keyHash === keyHash).length + 1);
      within(rate, starts.filter((start) => start.keyHash === keyHash && start.atMs > queue.nowMs - intervalMs).length);
    }
  };
  const end = (offset: number, action) => {
    expect(queue.acknowledge("w", offset, action)).toBeUndefined();
    running.delete(offset);
    if (action.kind === "accept") accepted.add(offset);
    if (action.kind === "return") starts[lastStarts.get(offset)!]!.keyHash = 0;
  };
  const actions = [
    { kind: "accept" },
    { kind: "accept" },
    { kind: "release", cause: "failed" },
    { kind: "postpone", delayMs: 200 },
    { kind: "return", isUnstarted: true },
  ];
  for (let step = 0; step < 300; step += 1) {
    const [choice, keyHash, offset] = [random(12), random(4), queue.jobs.head.readOffset];
    if (choice === 0) add({ keyHash });
    else if (choice === 1) {
      const id = `dedup${random(2)}`;
      const mode = ["replace", "keepLast"][random(2)];
      latest.set(id, offset);
      add({ keyHash, id, delayMs: 300 * random(2), rules: { deduplication: { key: id, mode } } });
    } else if (choice === 2) {
      const node = (index, parent, children) => ({
        keyHash: random(4),
        children: children.map((child) => offset + child),
        rules: { flow: { index, size: 4, parent, children, onChildFailure: "wait" } },
      });
      add(node(0, undefined, [1, 2]), node(1, 0, [3]), node(2, 0, []), node(3, 1, []));
    } else if (choice < 6) acquire();
    else if (choice < 10 && running.size > 0) end([...running][random(running.size)]!, actions[random(actions.length)]);
    else if (choice === 10) queue.nowMs += random(600);
    else if (random(3) === 0) {
      queue.store();
      queue.reload();
    }
  }
  for (let step = 0; step < 1_000 && queue.offsets().length > 0; step += 1) {
    acquire();
    for (const offset of running) end(offset, actions[0]);
    queue.nowMs += 500;
  }
  expect(queue.offsets()).toEqual([]);
  const due = [...added].filter(([offset, { id }]) => id === undefined || latest.get(id) === offset);
  expect(due.filter(([offset]) => !accepted.has(offset))).toEqual([]);
  queue.nowMs += intervalMs;
  queue.jobs.advance(queue.now);
  queue.store();
  // The head, and the history.
  expect(queue.blocks.size).toBeLessThanOrEqual(4);
}

test("no limit is exceeded, no parent precedes its children, and every last value runs", () => {
  for (let seed = 1; seed <= 60; seed += 1) runHistory(seed);
});

test("a parent's change is stored before its child's ending, so no prefix of a write strands it", () => {
  const queue = new StoredQueue();
  const flow = (index, parent, children) => ({
    isTracked: true,
    rules: { flow: { index, size: 2, parent, children, onChildFailure: "wait" } },
  });
  queue.append(...Array(255).fill({ delayMs: 1_000 }), flow(0, undefined, [1]), flow(1, 0, []));
  queue.store();
  expect(queue.acquire("w", 9)).toEqual([256]);
  queue.acknowledge("w", 256, { kind: "accept" });
  queue.store(queue.jobs.takeChanges().slice(0, 1));
  queue.reload();
  expect(queue.acquire("w", 9)).toContain(255);
});

test("a key's deliveries from the future count from now", () => {
  const queue = new StoredQueue({ "share.key.rate.limit.jobs": 1 });
  queue.append({ keyHash: 1 }, { keyHash: 1 });
  expect(queue.acquire("w", 9)).toEqual([0]);
  queue.wallErrorMs = -3_600_000;
  expect(queue.acquire("w", 9)).toEqual([]);
  queue.nowMs += 1_000;
  expect(queue.acquire("w", 9)).toEqual([1]);
});

test.each([
  ["no rule", {}, false],
  ["a limit per key", { "share.key.concurrency": 1 }, false],
  ["order per key", { "share.order": "key" }, false],
  ["a worker that selects jobs", {}, true],
])("with %s, a job that is replaced all the time runs at its first place", (_, settings, hasView) => {
  const queue = new StoredQueue(settings);
  const selection = { view: hasView ? queue.view(() => true) : undefined };
  const plain = { keyHash: 7 };
  const replacing = { keyHash: 7, rules: { deduplication: { key: "report", mode: "replace" } } };
  queue.append(plain, plain, plain, replacing, plain, plain);
  const delivered: number[] = [];
  for (let turn = 0; turn < 4; turn += 1) {
    queue.append(plain, replacing);
    const [offset] = queue.acquire("w", 1, selection);
    // Another worker's attempt sets aside the jobs that wait for the key.
    if (Object.keys(settings).length > 0) expect(queue.acquire("other", 1)).toEqual([]);
    queue.acknowledge("w", offset!, { kind: "accept" });
    delivered.push(offset!);
  }
  expect(delivered).toEqual([0, 1, 2, 13]);
});
