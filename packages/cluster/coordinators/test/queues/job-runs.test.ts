// A queue that appends, locks and accepts runs, compared with one that handles each job by itself.

import { Random } from "@varve/sim";
import { expect, test } from "vitest";
import { decodeJobs } from "../../src/queues/partition/block-codec.ts";
import { StoredQueue } from "./stored-queue.ts";

const accept = { kind: "accept" };
const storedBytesOf = ({ blocks }) => Buffer.concat([...blocks.values()]).length;
const storedJobsOf = ({ blocks }) =>
  new Map([...blocks].map(([index, bytes]) => [index, index === 0 ? bytes : decodeJobs({ index, bytes })]));

test.each(["none", "key"])("with share.order=%s, runs leave the same state as single jobs", (order) => {
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = new Random(seed);
    const config = { "share.order": order, "share.partition.max.record.locks": 300 };
    const [runs, singles] = [new StoredQueue(config), new StoredQueue(config)];
    const held: { member: string; offset: number }[] = [];
    for (let step = 0; step < 120; step += 1) {
      const member = random.pick(["a", "b"]);
      const choice = random.below(10);
      if (choice < 3) {
        const offset = runs.jobs.head.readOffset + random.pick([0, 0, 1]);
        const priority = random.pick([0, 0, 0, 0, 1, -1]);
        const count = priority === 0 ? random.integer(1, 120) : 1;
        const job = {
          keyHash: random.pick([0, 0, 0, 7, -7]),
          dueMs: step,
          isDelayed: false,
          cause: undefined,
          priority,
        };
        runs.jobs.append([{ ...job, offset, count }], offset + count, 0);
        const jobs = Array.from({ length: count }, (_, at) => ({ ...job, offset: offset + at }));
        singles.jobs.append(jobs, offset + count, 0);
      } else if (choice < 6) {
        const limit = random.integer(1, 150);
        const offsets = runs.acquire(member, limit);
        expect(offsets).toEqual(singles.acquire(member, limit, {}, 1));
        held.push(...offsets.map((offset) => ({ member, offset })));
      } else if (held.length > 0) {
        const at = random.below(held.length);
        const first = held[at];
        const limit = random.integer(1, 100);
        let count = 1;
        while (
          count < limit &&
          held[at + count]?.offset === first.offset + count &&
          held[at + count].member === first.member
        )
          count += 1;
        const action = random.pick([accept, accept, { kind: "return" }, { kind: "release", cause: "", delayMs: 0 }]);
        const lastOffset = first.offset + count - 1;
        expect(runs.acknowledge(first.member, first.offset, action, { lastOffset })).toBeUndefined();
        for (const { offset } of held.splice(at, count)) singles.acknowledge(first.member, offset, action);
      }
      runs.store();
      singles.store();
    }
    expect(storedJobsOf(runs), `seed ${seed}`).toEqual(storedJobsOf(singles));
  }
});

test("a run of equal jobs is stored in less than a byte per job", () => {
  const queue = new StoredQueue();
  queue.jobs.append([{ offset: 0, count: 200, keyHash: 0, dueMs: 0, isDelayed: false, cause: undefined }], 200, 0);
  queue.store();
  expect(storedBytesOf(queue)).toBeLessThan(200);
});

test("an accept fails as a whole if another worker holds a job in the middle of its range", () => {
  const queue = new StoredQueue();
  queue.append({}, {}, {}, {}, {});
  for (const [member, count] of [
    ["a", 2],
    ["b", 1],
    ["a", 2],
  ] as const)
    queue.acquire(member, count);
  expect(queue.acknowledge("a", 0, accept, { lastOffset: 4 })).toBe("INVALID_RECORD_STATE");
  expect(queue.offsets()).toEqual([0, 1, 2, 3, 4]);
});
