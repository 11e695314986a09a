// The job table and the offset map, against a plain Map.

import { expect, test } from "vitest";
import { JobTable } from "../../src/queues/partition/job-table.ts";
import { OffsetMap } from "../../src/queues/partition/offset-map.ts";

test.each([0, 2 ** 40 - 300])("from offset %d, jobs with gaps survive updates and deletes in any order", (start) => {
  const [table, map, model] = [new JobTable(), new OffsetMap(), new Map()];
  const put = (offset: number, deliveryCount: number) => {
    const job = {
      offset,
      state: "ready",
      deliveryCount,
      excused: 0,
      dueMs: offset,
      keyHash: 7,
      priority: (offset % 5) - 2,
      expiresMs: offset,
      isTracked: offset % 2 === 0,
      keepsKeyPlace: offset % 3 === 0,
    } as const;
    table.put(job);
    map.set(offset, job);
    model.set(offset, job);
  };
  const offsets = Array.from({ length: 601 }, (_, at) => start + at + Math.floor(at / 50));
  const check = () => {
    const jobs = [...model.values()];
    const visited = new Map();
    map.forEach((job, offset) => void visited.set(offset, job));
    expect([[...table.from(0)], visited, table.size, map.size]).toEqual([jobs, model, jobs.length, jobs.length]);
    expect(table.oldestDueMs()).toBe(Math.min(...model.keys()));
    for (const collection of [table, map])
      expect(offsets.map((offset) => collection.get(offset + 1))).toEqual(
        offsets.map((offset) => model.get(offset + 1)),
      );
  };
  for (const offset of offsets) put(offset, 0);
  for (let step = 0; step < offsets.length; step += 1) {
    const offset = offsets[(step * 37) % offsets.length];
    for (const collection of [table, map, model]) collection.delete(offset);
    if (model.has(offset + 1)) put(offset + 1, step);
    if (step % 100 === 0) check();
  }
  expect(table.blockCount).toBe(0);
});

test.each([0, 2 ** 40 - 100])(
  "from offset %d, a range is filled around present offsets, and deleted by runs",
  (start) => {
    const [map, old, added] = [new OffsetMap(), { name: "old" }, { name: "added" }];
    map.set(start + 70, old);
    expect(map.fill(start + 3, start + 300, added)).toBe(296);
    expect(map.get(start + 70)).toBe(old);
    const deleted = { old: 0, added: 0 };
    for (let offset = start + 4; offset < start + 299;) {
      const { name } = map.get(offset);
      const count = map.deleteRun(offset, start + 299);
      deleted[name] += count;
      offset += count;
    }
    expect(deleted).toEqual({ old: 1, added: 294 });
    const left = [];
    map.forEach((_, offset) => void left.push(offset - start));
    expect(left).toEqual([3, 299]);
    expect(map.size).toBe(2);
  },
);
