// Random operations on a job queue, for tests that compare two representations of the same jobs.

import { hashText } from "../../src/queues/index.ts";
import { settingsOf } from "./stored-queue.ts";

export const ordered = { "share.order": "key", "share.retry.backoff.ms": 60_000 };
export const range = (length: number) => Array.from({ length }, (_, at) => at);

/** Locks the next job of a key whose earlier jobs are at these offsets, and returns its offset. */
export function follow({ jobs, now }, offsets: number[]): number | undefined {
  const selection = { follows: { owner: hashText("w"), offsets } };
  const job = jobs.next(now, selection);
  if (job !== undefined) jobs.locker("w", selection)(job, now);
  return job?.offset;
}

/** Applies one random operation, and returns its result. Equal queues draw the same random numbers. */
export function operate(queue, random) {
  const { jobs } = queue;
  const all = jobs.peek(0, 1e6);
  const locked = all.flatMap(({ offset, state }) => (state === "locked" ? [offset] : []));
  const offset = all.length > 0 ? random.pick(all).offset : jobs.head.floor;
  const choice = random.below(100);
  if (choice < 12) {
    jobs.append([], jobs.head.readOffset + random.pick([0, 100, 600]), 0);
    const deduplication = { key: `key-0${random.below(4)}`, mode: "replace" };
    const job = () => ({
      keyHash: random.integer(-3, 4),
      priority: random.pick([0, 0, 0, 0, 7, -2]),
      delayMs: random.pick([0, 0, 0, 7_000]),
      expiresMs: random.pick([0, 0, 0, queue.nowMs + 20_000]),
      rules: random.pick([undefined, undefined, undefined, { attempts: 3 }, { deduplication }]),
    });
    return queue.append(...range(random.pick([1, 5, 20])).map(job));
  }
  if (choice < 35) return queue.acquire("w", 1_000, { keyBatching: random.pick([undefined, { jobsPerKey: 3 }]) });
  if (choice < 42) return range(2).map(() => follow(queue, locked));
  if (choice < 75) {
    const kinds = ["accept", "accept", "release", "release", "postpone", "return", "renew"];
    const action = () => ({ kind: random.pick(kinds), cause: "", delayMs: random.pick([0, 6_000]), isInOrder: true });
    return locked.map((each) => queue.acknowledge("w", each, action()));
  }
  if (choice < 83) return jobs.edits.change(offset, random.pick(["cancel", "promote"]), queue.nowMs);
  if (choice < 86) return jobs.edits.purge([random.pick(["blocked", "delayed"])], offset, offset + 20).purged;
  if (choice < 87) return jobs.dropBelow(all[2]?.offset ?? 0, 0);
  if (choice < 92) {
    const change = random.pick([{}, {}, { "share.order": "none" }, { "share.key.concurrency": 2 }]);
    return jobs.configure(settingsOf({ ...ordered, ...change }));
  }
  if (choice < 96) return all.map((job) => jobs.dead.finish(job.offset, "dropped"));
  queue.store();
  return queue.reload();
}
