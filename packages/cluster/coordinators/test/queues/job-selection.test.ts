// Random histories with priorities, expiry, cancelling, filters and runs of a key, checked against the
// rules that each delivery must follow.

import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { StoredQueue } from "./stored-queue.ts";

const config = { "share.delivery.count.limit": -1, "share.record.lock.duration.ms": 3_600_000 };

test("each worker gets the best job that its filter accepts, and never an expired or cancelled one", () => {
  for (let seed = 1; seed <= 30; seed += 1) {
    const random = new Random(seed);
    const queue = new StoredQueue(config);
    const filters = [() => true, ({ offset }) => offset % 3 === 0, ({ offset }) => offset % 2 === 0];
    const views = () => filters.map((accepts, at) => (at === 0 ? undefined : queue.view(accepts)));
    let selections = views();
    let jobs = [];
    for (let step = 0; step < 300; step += 1) {
      queue.nowMs += random.pick([0, 0, 100]);
      jobs = jobs.filter(({ isLocked, expiresMs }) => isLocked || expiresMs === 0 || expiresMs > queue.nowMs);
      queue.jobs.advance(queue.now);
      const choice = random.below(100);
      const job = jobs.length === 0 ? undefined : random.pick(jobs);
      if (choice < 35) {
        const traits = { priority: random.pick([0, 0, -2, 1, 255]), expiresMs: random.pick([0, queue.nowMs + 900]) };
        const delayMs = random.pick([0, 0, 500]);
        jobs.push({ offset: queue.jobs.head.readOffset, dueMs: queue.nowMs + delayMs, ...traits });
        queue.append({ delayMs, ...traits });
      } else if (choice < 65) {
        const at = random.below(filters.length);
        const best = jobs
          .filter((each) => !each.isLocked && each.dueMs <= queue.nowMs && filters[at](each))
          .sort((one, other) => other.priority - one.priority || one.offset - other.offset)
          .slice(0, 2);
        expect(queue.acquire("a", 2, { view: selections[at] }), `seed ${seed}`).toEqual(
          best.map(({ offset }) => offset),
        );
        for (const each of best) each.isLocked = true;
      } else if (choice < 85 && job?.isLocked) {
        const delayMs = random.pick([0, 300]);
        queue.acknowledge("a", job.offset, { kind: "release", delayMs, cause: "" });
        Object.assign(job, { isLocked: false, dueMs: queue.nowMs + delayMs });
      } else if (choice < 90 && job !== undefined) {
        expect(queue.jobs.edits.change(job.offset, "abort", queue.nowMs)).toBe("changed");
        jobs.splice(jobs.indexOf(job), 1);
      } else if (choice < 95 && job !== undefined) {
        if (queue.jobs.edits.change(job.offset, "promote", queue.nowMs) === "changed") job.dueMs = 0;
      } else if (choice > 96) {
        queue.store();
        queue.reload();
        selections = views();
      }
    }
  }
});

test("runs of a key are its oldest jobs, never overlap, and strand no job", () => {
  for (let seed = 1; seed <= 60; seed += 1) {
    const random = new Random(seed);
    const queue = new StoredQueue({ ...config, "share.order": "key" });
    const unfinished = [[], [], []];
    const running = [[], [], []];
    const acquire = () => {
      const jobsPerKey = random.integer(1, 4);
      const offsets = queue.acquire("a", random.integer(1, 8), {
        keyBatching: jobsPerKey > 1 ? { jobsPerKey } : undefined,
      });
      for (const [key, own] of unfinished.entries()) {
        const run = offsets.filter((offset) => own.includes(offset));
        if (run.length === 0) continue;
        expect([running[key], run], `seed ${seed}`).toEqual([[], own.slice(0, Math.min(run.length, jobsPerKey))]);
        running[key] = run;
      }
    };
    const settle = (key, kind) => {
      const offset = running[key].shift();
      queue.acknowledge("a", offset, { kind, delayMs: random.pick([0, 200]), cause: "" });
      if (kind === "accept") return unfinished[key].shift();
      const rest = running[key].splice(0);
      for (const other of random.chance(0.5) ? rest : rest.reverse())
        queue.acknowledge("a", other, { kind: random.pick([kind, "return"]), delayMs: 100, cause: "" });
    };
    for (let step = 0; step < 2_000 && (step < 250 || unfinished.flat().length > 0); step += 1) {
      queue.nowMs += random.pick([0, 100]);
      const key = random.below(3);
      if (step < 250 && random.chance(0.4)) {
        unfinished[key].push(queue.jobs.head.readOffset);
        queue.append({ keyHash: key + 1 });
      }
      if (random.chance(0.5)) acquire();
      if (running[key].length > 0) settle(key, random.pick(["accept", "accept", "accept", "release", "return"]));
      if (!random.chance(0.02)) continue;
      queue.store();
      queue.reload();
    }
    expect(queue.offsets(), `seed ${seed}`).toEqual([]);
  }
});

test("a filter's view stays small behind a large backlog, and still finds the urgent job first", () => {
  const queue = new StoredQueue(config);
  queue.append(...Array(30_000).fill({}), { priority: 1 });
  const view = queue.view(({ offset }) => offset >= 29_999);
  expect(queue.acquire("a", 5, { view })).toEqual([30_000, 29_999]);
  expect(view.candidates.size).toBe(0);
});
