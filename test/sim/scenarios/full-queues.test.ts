// Queues with more waiting jobs than their limits, which are scaled down here.

import { queueLimits } from "@varve/coordinators";
import { beforeEach, expect, test, vi } from "vitest";
import { queueWorld } from "./queue-world.ts";

const scaledLimits = {
  trackedJobsMax: 200,
  overfullReadyJobsMax: 8,
  blockedJobsMax: 40,
  keyLineMax: 4,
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

async function start(brokers = 1, options = {}, hasWorker = true) {
  const world = await queueWorld({ brokers });
  const { varve, run, cluster } = world;
  const work = (queue) => queue.work({ job: ({ data }) => data }).ready();
  const open = async (name: string) => {
    const queue = varve.queue(name, options);
    await run(hasWorker ? work(queue) : queue.ready());
    return queue;
  };
  const queue = await open("q");
  return {
    ...world,
    queue,
    open,
    work: (on = queue) => run(work(on)),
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

test("a queue that has filled its coordinator runs due jobs, and a small queue beside it is not affected", async () => {
  await using world = await start();
  const { add, runOne, open } = world;
  await add(jobs(1_850, (at) => ({ delayMs: delayMs - at * 1_000, key: `k${at}` })));
  await expect(add(jobs(1, () => ({ delayMs })))).rejects.toMatchObject(isFull);
  expect(await runOne()).toBe("due");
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

test("a queue that is overfull of blocked jobs rejects every job until their key resumes", async () => {
  await using world = await start(1, { orderBy: "key" });
  const { add, run, runOne, queue, health } = world;
  await run(queue.pauseKey("stuck"));
  // One read brings them all into the index, before the key is known to have a backlog.
  const handles = await add(jobs(260, () => ({ key: "stuck" })));
  await expect(runOne()).rejects.toMatchObject(isFull);
  expect(await health()).toContain("rejects all new jobs");
  await run(queue.resumeKey("stuck"));
  expect(await run(handles.at(-1).result())).toBe(259);
  expect(await runOne()).toBe("due");
});

test("an overfull queue goes on accepting due ones while it waits for workers", async () => {
  await using world = await start(1, {}, false);
  await world.add([...jobs(60, () => ({})), ...jobs(200, unique("a"))]);
  await world.cluster.pass(10_000);
  const [late] = await world.add(jobs(1, () => ({ data: "late" })));
  expect(await world.health()).toContain("it reads later jobs only as earlier ones finish");
  await world.work();
  expect(await world.run(late.result())).toBe("late");
});

/** Adds a due job and a bulk of others in turns, until the bulk is rejected. Returns the due jobs. */
async function fillUp({ run, queue, cluster }, bulk: (round: number) => object[], rounds: number, on = queue) {
  const due = [];
  for (let round = 0; round < rounds; round += 1) {
    due.push(await run(on.add("job", "due")));
    const failure = await run(on.addBulk(bulk(round))).catch((error) => error);
    if (failure instanceof Error) return { due, failure };
    await cluster.pass(round === 0 ? 6_000 : 50);
  }
  return { due, failure: undefined };
}

test("a queue without workers rejects delayed jobs that are not packed, and later runs every due job", async () => {
  await using world = await start(3, {}, false);
  const bulk = (round) => jobs(20, unique(`r${round}-`));
  const { due, failure } = await fillUp(world, bulk, 100);
  expect(failure).toMatchObject(isFull);
  expect(due).toHaveLength(11);
  await world.failOver();
  await world.work();
  for (const job of due) expect(await world.run(job.result())).toBe("due");
  await expect(world.add(bulk(-1))).rejects.toMatchObject(isFull);
});

test("a queue that accepted unread delayed jobs far beyond its coordinator's space runs every due job", async () => {
  const bulk = () => jobs(100, (at) => ({ delayMs: delayMs - at * 1_000, key: `k${at}` }));
  await using world = await start(3, {}, false);
  // Nothing behind this many ready jobs is read without a worker.
  await world.add(jobs(5, () => ({})));
  const { due, failure } = await fillUp(world, bulk, 40);
  expect(failure).toBeUndefined();
  await world.failOver();
  await world.work();
  for (const job of due) expect(await world.run(job.result())).toBe("due");
  await world.cluster.pass(6_000);
  await expect(world.add(bulk(-1))).rejects.toMatchObject(isFull);
  expect(await world.health()).toContain("queue-full");
});

test("a queue whose limit was lowered below its delayed jobs rejects every job, and says so", async () => {
  await using world = await start(1, {}, false);
  await world.add([...jobs(150, unique("a")), ...jobs(1, () => ({}))]);
  vi.spyOn(queueLimits, "trackedJobsMax", "get").mockReturnValue(100);
  await world.cluster.pass(10_000);
  await expect(world.runOne()).rejects.toMatchObject(isFull);
  expect(await world.health()).toContain("rejects all new jobs");
});

test.each([200, 2_006])("a due job runs behind %i jobs with a delay of 30 days", async (count) => {
  await using world = await start();
  await world.add(jobs(count, () => ({ delayMs })));
  expect(await world.runOne()).toBe("due");
});

test.each([
  [2, undefined],
  [20, expect.objectContaining(isFull)],
])("a small queue is not affected by %i bulks of delayed jobs with every option in its shard", async (bulks, error) => {
  vi.spyOn(queueLimits, "trackedJobsMax", "get").mockReturnValue(2_000);
  await using world = await start();
  const small = await world.open("z");
  await world.add(
    jobs(20, () => ({ delayMs })),
    small,
  );
  const options = (at) => ({ key: `k${at}`, retry: { attempts: 3 }, expiresInMs: 2 * delayMs });
  const bulk = (round) => jobs(30, (at) => ({ ...unique(`r${round}-`)(at), ...options(at) }));
  const { due, failure } = await fillUp(world, bulk, bulks);
  expect(failure).toEqual(error);
  expect(await world.run(due.at(-1).result())).toBe("due");
  await world.add(
    jobs(5, () => ({ delayMs })),
    small,
  );
  expect(await world.runOne(small)).toBe("due");
});

test.each([250, 2_500])(
  "the jobs of other keys run behind %i jobs of a paused key, also after a failover",
  async (count) => {
    vi.spyOn(queueLimits, "queueShardBytesMax", "get").mockReturnValue(100_000);
    await using world = await start(3, { orderBy: "key" });
    const { run, queue, runOne, status } = world;
    await run(queue.pauseKey("stuck"));
    await world.add(jobs(50, () => ({ key: "stuck" })));
    const handles = await world.add(jobs(count - 50, () => ({ key: "stuck" })));
    expect(await runOne()).toBe("due");
    await world.failOver();
    expect(await runOne()).toBe("due");
    expect(await status()).toMatchObject({ blocked: count, delayed: 0, problems: [{ kind: "paused-keys" }] });
    await run(handles[150].cancel());
    expect(await run(handles[150].status())).toMatchObject({ state: "cancelled" });
    await run(queue.resumeKey("stuck"));
    expect(await run(handles[199].result())).toBe(199);
  },
);

test("a queue that a paused key has filled rejects that key's jobs, and runs those of other keys", async () => {
  await using world = await start(1, { orderBy: "key" });
  const { run, queue } = world;
  await run(queue.pauseKey("stuck"));
  await world.add(jobs(50, () => ({ key: "stuck" })));
  await world.add(jobs(2, () => ({ key: "stuck" })));
  const { due, failure } = await fillUp(world, () => jobs(250, () => ({ key: "stuck" })), 100);
  expect(failure).toMatchObject({ message: expect.stringContaining("the jobs of paused or stuck keys") });
  expect(await run(due.at(-1).result())).toBe("due");
  expect(await run((await run(queue.add("job", "other", { key: "other" }))).result())).toBe("other");
  await world.cluster.pass(6_000);
  expect(await world.health()).toContain("resume paused keys");
});
