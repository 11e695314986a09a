// Queues whose jobs exceed a limit after they were accepted. The limits are scaled down here.

import { ledgerLimits, queueLimits } from "@varve/coordinators";
import { beforeEach, expect, test, vi } from "vitest";
import { queueWorld } from "./queue-world.ts";

const delayMs = 30 * 86_400_000;
const isFull = { code: "POLICY_VIOLATION", message: expect.stringContaining("queue q in q-0 is full") };

function scale(limits: object, values: object): void {
  for (const [name, value] of Object.entries(values)) vi.spyOn(limits, name, "get").mockReturnValue(value);
}

beforeEach(() => {
  scale(queueLimits, { overfullReadyJobsMax: 8, fairShares: 4, guaranteedBlocks: 2 });
  return () => vi.restoreAllMocks();
});

const limits = {
  "the limit on waiting jobs": () => scale(queueLimits, { trackedJobsMax: 100 }),
  "the coordinator's space": () => scale(queueLimits, { queueShardBytesMax: 800 }),
  "the limit on job ids": () => scale(ledgerLimits, { entryBytesMax: 5_000, guaranteedBytes: 0 }),
};

/** Large enough that the jobs of a test take several reads of the log. */
const data = "x".repeat(2_500);
const handlers = {
  fail: () => Promise.reject(new Error("not yet")),
  job: () => "done",
};

async function addBulks({ run }, queue, from: number, to: number, optionsOf: (id: string) => object): Promise<void> {
  for (let bulk = from; bulk < to; bulk += 1)
    await run(queue.addBulk(Array.from({ length: 50 }, (_, at) => ({ data, ...optionsOf(`${bulk}-${at}`) }))));
}

test.each([
  ["retries", "the limit on waiting jobs", () => ({ name: "fail" })],
  ["retries", "the coordinator's space", () => ({ name: "fail" })],
  ["jobs with ids", "the limit on job ids", (id) => ({ name: "job", delayMs, id })],
  ["debounced jobs", "the limit on waiting jobs", (id) => ({ name: "job", delayMs, deduplication: { id } })],
  ["delayed jobs", "the coordinator's space", (key) => ({ name: "job", delayMs, key })],
])("an accepted job runs behind %s far beyond %s, and a small queue is not affected", async (_, limit, optionsOf) => {
  await using world = await queueWorld();
  const { varve, run, cluster } = world;
  const queue = varve.queue("q", { retry: { backoffMs: 86_400_000, backoffMsMax: 86_400_000 } });
  await run(queue.ready());
  await addBulks(world, queue, 0, 4, optionsOf);
  // Nothing behind a ready job is read without a worker.
  await run(queue.add("job", data));
  await cluster.pass(6_000);
  await addBulks(world, queue, 4, 16, optionsOf);
  const due = await run(queue.add("job", "due"));
  limits[limit]();
  await cluster.pass(6_000);
  await run(queue.work(handlers, { concurrency: 50, onError() {} }).ready());
  await cluster.pass(10_000);
  expect(await run(due.status())).toMatchObject({ state: "accepted" });
  expect(await run(queue.counts())).toMatchObject({ delayed: 800 });
  await expect(run(queue.add("job", "late", { delayMs }))).rejects.toMatchObject(isFull);
  const small = varve.queue("z");
  await run(small.work(handlers).ready());
  await run(small.add("job", 0, { delayMs }));
  expect(await run((await run(small.add("job", 0, { id: "due" }))).result())).toBe("done");
  await run(varve.admin.queues.purge("q", { states: ["delayed"] }));
  expect(await run((await run(queue.add("job", "late", { delayMs: 100 }))).result())).toBe("done");
});

test("a delayed job runs when it falls due behind the blocked jobs of more keys than the limit", async () => {
  await using world = await queueWorld();
  const { varve, run, cluster } = world;
  const queue = varve.queue("q", { orderBy: "key", retry: { backoffMs: 86_400_000, backoffMsMax: 86_400_000 } });
  await run(queue.ready());
  const due = await run(queue.add("job", "due", { delayMs: 30_000 }));
  await addBulks(world, queue, 0, 12, (id) => ({ name: "fail", key: id.split("-")[1] }));
  limits["the limit on waiting jobs"]();
  await run(queue.work(handlers, { concurrency: 50, onError() {} }).ready());
  await cluster.pass(31_000);
  expect(await run(due.status())).toMatchObject({ state: "accepted" });
});
