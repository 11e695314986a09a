// Queues with more waiting jobs than their limits, which are scaled down here.

import { queueLimits } from "@varve/coordinators";
import { beforeEach, expect, test, vi } from "vitest";
import { queueWorld } from "./queue-world.ts";

const scaledLimits = {
  trackedJobsMax: 200,
  blockedJobsMax: 40,
  registeredDelayedJobsMax: 10,
  queueShardBytesMax: 12_000,
  fairShares: 4,
  guaranteedBlocks: 2,
};

beforeEach(() => {
  for (const [name, limit] of Object.entries(scaledLimits)) vi.spyOn(queueLimits, name, "get").mockReturnValue(limit);
  return () => vi.restoreAllMocks();
});

const delayMs = 30 * 86_400_000;
const jobs = (length: number, options: (at: number) => object) =>
  Array.from({ length }, (_, at) => ({ name: "job", data: at, ...options(at) }));
const unique = (prefix: string) => (at: number) => ({ delayMs, deduplication: { id: `${prefix}${at}` } });
const isFull = { code: "POLICY_VIOLATION", message: expect.stringContaining("queue q in q-0 is full") };

async function start(brokers = 1, options = {}) {
  const world = await queueWorld({ brokers });
  const { varve, run, cluster } = world;
  const open = async (name: string) => {
    const queue = varve.queue(name, options);
    await run(queue.work({ job: ({ data }) => data }).ready());
    return queue;
  };
  const queue = await open("q");
  return {
    ...world,
    queue,
    open,
    runOne: async (on = queue) => run((await run(on.add("job", "due"))).result()),
    async add(added, on = queue) {
      const handles = await run(on.addBulk(added));
      await cluster.pass(10_000);
      return handles;
    },
    status: async () => (await run(varve.admin.queues.describe("q"))).partitions[0]!.status!,
    health: async () => JSON.stringify(await run(varve.admin.describeHealth())),
  };
}

test("delayed jobs beyond the limit hold up no due job, and can be found and changed after a failover", async () => {
  await using world = await start(3);
  const { add, run, runOne, status, varve, cluster } = world;
  await add(jobs(10, () => ({ delayMs })));
  const handles = await add(jobs(990, (at) => ({ delayMs: at === 700 ? 40_000 : delayMs })));
  const awaited = handles[700].result();
  await world.failOver();
  expect(await runOne()).toBe("due");
  expect(await status()).toMatchObject({ delayed: 1_000, startOffset: 0, problems: [] });
  expect(await run(handles[500].status())).toMatchObject({ state: "delayed" });
  await run(handles[500].cancel());
  expect(await run(handles[500].status())).toMatchObject({ state: "cancelled" });
  await run(handles[600].retry());
  expect(await run(handles[600].result())).toBe(600);
  expect(await run(awaited)).toBe(700);
  await run(varve.admin.deleteRecords("q", [{ partition: 0, before: 950 }]));
  await cluster.pass(1_000);
  expect(await status()).toMatchObject({ delayed: 50, removed: 947 });
});

test("a queue warns, then rejects delayed jobs while due jobs still run, and recovers after a purge", async () => {
  await using world = await start();
  const { add, run, runOne, status, health, warnings, varve } = world;
  await add(jobs(170, unique("a")));
  expect((await status()).problems).toMatchObject([{ kind: "nearly-full" }]);
  expect(await health()).toContain("queue-nearly-full");
  expect(warnings).toEqual([expect.stringContaining("is nearly full")]);
  await add(jobs(30, unique("b")));
  await expect(add(jobs(1, unique("c")))).rejects.toMatchObject(isFull);
  expect(await runOne()).toBe("due");
  expect(await health()).toContain("queue-full");
  expect(warnings.at(-1)).toContain("rejects delayed jobs");
  await run(varve.admin.queues.purge("q"));
  await add(jobs(1, unique("c")));
  expect(await status()).toMatchObject({ delayed: 1, problems: [] });
});

test("a queue that has filled its coordinator rejects every job, and a small queue beside it is not affected", async () => {
  await using world = await start();
  const { add, runOne, open } = world;
  await add(jobs(1_850, (at) => ({ delayMs: delayMs - at * 1_000, key: `k${at}` })));
  await expect(runOne()).rejects.toMatchObject(isFull);
  const small = await open("z");
  for (const count of [600, 100])
    await add(
      jobs(count, () => ({ delayMs })),
      small,
    );
  expect(await runOne(small)).toBe("due");
});

test("a due job runs behind the blocked jobs of many stuck keys", async () => {
  await using world = await start(1, { orderBy: "key" });
  for (let key = 0; key < 20; key += 1) await world.run(world.queue.pauseKey(`k${key}`));
  await world.add(jobs(100, (at) => ({ key: `k${at % 20}` })));
  expect(await world.status()).toMatchObject({ blocked: 100 });
  expect(await world.runOne()).toBe("due");
  expect(await world.runOne()).toBe("due");
});

test("a queue that is full of blocked jobs goes on accepting due ones, and runs them once their keys resume", async () => {
  await using world = await start(1, { orderBy: "key" });
  const { add, run, queue, cluster, health } = world;
  await run(queue.pauseKey("stuck"));
  await add(jobs(260, () => ({ key: "stuck" })));
  await cluster.pass(70_000);
  const [late] = await add(jobs(1, () => ({ data: "late" })));
  expect(await health()).toContain("queue-full");
  await run(queue.resumeKey("stuck"));
  expect(await run(late.result())).toBe("late");
});
