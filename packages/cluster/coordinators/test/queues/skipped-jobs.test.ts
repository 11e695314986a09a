import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SkippedJobs } from "../../src/queues/partition/skipped-jobs.ts";

/** Applies the changes to `stored`, and loads a copy from there. */
function reload(jobs, stored) {
  const blocks = [];
  jobs.takeChanges(blocks);
  for (const { index, bytes } of blocks) bytes.length === 0 ? stored.delete(index) : stored.set(index, bytes.slice());
  const copy = new SkippedJobs();
  for (const [index, bytes] of stored) copy.restore({ index, bytes });
  return copy;
}

test("the latest ending of each offset survives loads", async () => {
  const change = fc.tuple(fc.nat(12_000), fc.oneof(fc.nat(9), fc.nat(5_000)), fc.boolean(), fc.boolean());
  const property = fc.property(fc.array(change, { maxLength: 12 }), fc.nat(12_000), (changes, from) => {
    let jobs = new SkippedJobs();
    jobs.follow(100, "");
    const [model, stored] = [new Set(), new Map()];
    for (const [start, count, isSkipped, reloads] of changes) {
      jobs.set(start, start + count, isSkipped);
      for (let at = Math.max(100, start); at < start + count; at++) isSkipped ? model.add(at) : model.delete(at);
      if (reloads) jobs = reload(jobs, stored);
    }
    const expected = [...model].filter((offset) => offset >= from && offset < 15_000).sort((one, other) => one - other);
    expect(reload(jobs, stored).list(from, 15_000, 3_000).join()).toBe(expected.slice(0, 3_000).join());
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test("beyond 1,024 bitmaps, the oldest jobs become unknown", () => {
  const [jobs, stored] = [new SkippedJobs(), new Map()];
  jobs.follow(0, "");
  for (let bitmap = 0; bitmap < 1_026; bitmap++) {
    jobs.set(bitmap * 4_096, bitmap * 4_096 + 1, true);
    if (bitmap === 1_000) reload(jobs, stored);
  }
  expect(reload(jobs, stored).knownFrom).toBe(8_192);
  expect(stored.size).toBe(1_025);
});

test("nothing is stored before `follow`, and a first filter forgets nothing", () => {
  const jobs = new SkippedJobs();
  jobs.set(0, 10, true);
  expect(jobs.hasChanges).toBe(false);
  jobs.follow(10, "");
  jobs.follow(20, "true");
  expect(jobs.knownFrom).toBe(10);
  jobs.follow(30, "");
  expect(jobs.knownFrom).toBe(30);
});
