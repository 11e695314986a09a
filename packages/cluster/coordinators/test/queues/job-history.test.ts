// The stored blocks of a partition's history of finished jobs.

import { expect, test } from "vitest";
import { JobHistory } from "../../src/queues/partition/job-history.ts";

function restored(stored: Map<number, Uint8Array>): JobHistory {
  const history = new JobHistory();
  history.configure(100);
  for (const [index, bytes] of [...stored].sort(([one], [other]) => one - other))
    if (bytes.length > 0) history.log.restore({ index, bytes });
  return history;
}

test.each([7, 150, 5_000])("the history uses its block indexes again, with %i jobs per write", (jobsPerWrite) => {
  const stored = new Map<number, Uint8Array>();
  let history = restored(stored);
  for (let offset = 0, writes = 0; offset < 10_000; writes += 1) {
    for (let job = 0; job < jobsPerWrite; job += 1) history.add(offset++, "accepted", 1, 0);
    const blocks = [];
    history.log.takeChanges(blocks);
    for (const { index, bytes } of blocks) stored.set(index, bytes);
    if (writes % 3 > 0) continue;
    history = restored(stored);
    const latest = Array.from({ length: Math.min(offset, 100) }, (_, back) => offset - 1 - back);
    expect(
      history
        .latest(100)
        .map((job) => job.offset)
        .join(),
    ).toBe(latest.join());
  }
  expect(stored.size).toBeLessThan(60);
});
