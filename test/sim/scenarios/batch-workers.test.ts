// `workBatches` with each feature of a worker.

import { type BatchWorkOptions, type Job, type JobBatch, topic } from "@varve/client";
import { expect, test } from "vitest";
import { z } from "zod";
import { inJobWorld, type JobWorld } from "./job-world.ts";

const aborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener("abort", resolve));
const forever = () => new Promise(() => {});
const numbers = (length: number) => Array.from({ length }, (_, at) => String(at));

function send({ varve, run }: JobWorld, values: readonly string[], options = {}) {
  const records = values.map((value) => ({ value, partition: 0 }));
  return run(varve.send("t", records, options));
}

/** Starts a worker. `batches` lists each job as its value and delivery count, as in "a#1". */
async function start(
  { varve, run, cluster }: JobWorld,
  options: Partial<BatchWorkOptions>,
  handler: (jobs: JobBatch, call: number) => unknown = () => {},
) {
  const batches: string[][] = [];
  const errors: string[] = [];
  const worker = varve.workBatches(
    "t",
    { group: "g", onError: (error, job) => errors.push(`${job.text()}: ${error}`), ...options },
    (jobs) => handler(jobs, batches.push(jobs.map((job) => `${job.text()}#${job.deliveryCount}`))),
  );
  await run(worker.ready());
  await cluster.pass(500);
  return { worker, batches, errors };
}

const countsOf = async ({ varve, run }: JobWorld) => (await run(varve.admin.queues.describe("g"))).counts;

test.each([0, 3, 2_000])("a backlog comes in full batches with prefetch %i, and the rest does not wait", (prefetch) =>
  inJobWorld({}, async (world) => {
    await send(world, numbers(35));
    const { batches } = await start(world, { batchSize: 10, prefetch });
    expect(batches.map(({ length }) => length)).toEqual([10, 10, 10, 5]);
    expect(await countsOf(world)).toMatchObject({ depth: 0 });
  }),
);

test("concurrency counts batches, whose locks are renewed, and closing waits for them", () =>
  inJobWorld({}, async (world) => {
    const done = Promise.withResolvers<void>();
    await send(world, numbers(10));
    const { worker, batches } = await start(world, { batchSize: 3, concurrency: 2 }, () => done.promise);
    await world.cluster.pass(70_000);
    expect(await countsOf(world)).toMatchObject({ locked: 6 });
    worker.close();
    await world.cluster.pass(1_000);
    done.resolve();
    await world.run(worker);
    expect(batches).toHaveLength(2);
    expect(await countsOf(world)).toMatchObject({ depth: 4, locked: 0 });
  }));

test("returning accepts the jobs that the handler has not released, postponed or rejected", () =>
  inJobWorld({}, async (world) => {
    await send(world, ["a", "b", "c", "d"]);
    const { batches } = await start(
      world,
      {},
      ([a, b, c], call) => call === 1 && Promise.all([a.release(), b!.postpone({ delayMs: 3_000 }), c!.reject()]),
    );
    await world.cluster.pass(5_000);
    expect(batches.slice(1)).toEqual([["a#2"], ["b#1"]]);
    expect(await countsOf(world)).toMatchObject({ depth: 0, deadLetters: 1 });
  }));

test("throwing fails the unacknowledged jobs, and is reported even if there are none", () =>
  inJobWorld({}, async (world) => {
    await send(world, ["a", "b"]);
    const { batches, errors } = await start(world, {}, async ([first], call) => {
      await first.accept();
      throw new Error(`call ${call}`);
    });
    await world.cluster.pass(5_000);
    expect(batches).toEqual([["a#1", "b#1"], ["b#2"]]);
    expect(errors).toEqual(["b: Error: call 1", "b: Error: call 2"]);
  }));

test("the largest batch can fail with a long error", () =>
  inJobWorld({}, async (world) => {
    await send(world, numbers(1_000));
    const { errors } = await start(world, { batchSize: 1_000, retry: { backoffMs: 60_000 } }, () =>
      Promise.reject(new Error("x".repeat(20_000))),
    );
    expect(errors).toHaveLength(1_000);
    expect(await countsOf(world)).toMatchObject({ delayed: 1_000 });
  }));

test.each([
  ["returns at its timeout", (jobs: JobBatch) => aborted(jobs[0].signal)],
  ["ignores its timeout", forever],
])("a handler that %s fails the whole batch", (_, handler) =>
  inJobWorld({}, async (world) => {
    await send(world, ["a", "b"]);
    await start(
      world,
      { processingTimeoutMs: 1_000, closeTimeoutMs: 1_000, concurrency: 2, retry: { attempts: 1 } },
      handler,
    );
    await world.cluster.pass(5_000);
    expect(await countsOf(world)).toMatchObject({ depth: 0, deadLetters: 2 });
  }),
);

test("a forced cancel aborts the batch's signal, and costs the other jobs no attempt", () =>
  inJobWorld({}, async (world) => {
    const receipts = await send(world, ["a", "b", "c"]);
    const { batches } = await start(
      world,
      { retry: { attempts: 1 } },
      (jobs, call) => call === 1 && aborted(jobs[0].signal),
    );
    await world.run(world.varve.job("g", receipts[1]!).cancel({ force: true }));
    await world.cluster.pass(2_000);
    expect(batches.slice(1).flat()).toEqual(["a#1", "c#1"]);
  }));

test("a shutdown that interrupts a batch costs no attempt", () =>
  inJobWorld({}, async (world) => {
    await send(world, ["a", "b"]);
    const { worker } = await start(world, { closeTimeoutMs: 100 }, (jobs) => aborted(jobs[0].signal));
    worker.close();
    await world.run(worker);
    expect((await start(world, {})).batches).toEqual([["a#1", "b#1"]]);
  }));

test("a batch whose locks cannot be renewed is aborted, and runs again", () =>
  inJobWorld({}, async (world) => {
    await send(world, ["a", "b"]);
    const { batches } = await start(world, {}, (jobs, call) => call === 1 && aborted(jobs[0].signal));
    world.cluster.kill(1);
    await world.cluster.pass(31_000);
    await world.run(world.cluster.restart(1));
    await world.cluster.pass(40_000);
    expect(batches.slice(1).flat()).toHaveLength(2);
    expect(await countsOf(world)).toMatchObject({ depth: 0, deadLetters: 0 });
  }));

test("with order per key, a batch has one job of each key", () =>
  inJobWorld({ queue: { "share.order": "key" } }, async (world) => {
    const records = ["a1", "a2", "b1", "b2"].map((value) => ({ key: value[0], value, partition: 0 }));
    await world.run(world.varve.send("t", records));
    const { batches } = await start(world, { concurrency: 2 });
    expect(batches[0]).toEqual(["a1#1", "b1#1"]);
    expect(batches.slice(1).flat()).toEqual(["a2#1", "b2#1"]);
  }));

test("urgent jobs come first, and a rate limit counts jobs", () =>
  inJobWorld({}, async (world) => {
    await send(world, ["a", "b", "c"]);
    await send(world, ["urgent"], { priority: 5 });
    const { batches } = await start(world, { rateLimit: { jobs: 2, intervalMs: 60_000 } });
    expect(batches.flat()).toEqual(["urgent#1", "a#1"]);
  }));

test("results come from a Map in any order, and never from an array", () =>
  inJobWorld({}, async (world) => {
    const receipts = await send(world, ["a", "b", "c"], { keepResult: true });
    await start(world, { batchSize: 2 }, (jobs, call) =>
      call === 1 ? new Map(jobs.toReversed().map((job) => [job, Promise.resolve(job.text())])) : ["c"],
    );
    const resultOf = (at: number) => world.run(world.varve.job("g", receipts[at]!).result());
    expect(await resultOf(0)).toBe("a");
    expect(await resultOf(1)).toBe("b");
    await expect(resultOf(2)).rejects.toThrow("did not return a Map");
  }));

test("a fulfilled entry of allSettled stands for its value", () =>
  inJobWorld({}, async (world) => {
    const [receipt] = await send(world, ["a"], { keepResult: true });
    await start(world, {}, ([job]) => new Map([[job, { status: "fulfilled", value: "done" }]]));
    expect(await world.run(world.varve.job("g", receipt!).result())).toBe("done");
  }));

async function failIfB(job: Job): Promise<void> {
  if (job.text() === "b") throw new Error("bad");
}

test.each<[string, string[], (jobs: JobBatch) => unknown]>([
  ["an array", ["a", "b"], (jobs) => jobs.map(failIfB)],
  ["the array of allSettled", ["a", "b"], (jobs) => Promise.allSettled(jobs.map(failIfB))],
  ["a Map", ["b"], (jobs) => new Map(jobs.map((job) => [job, failIfB(job)]))],
  ["a Map of allSettled's entries", ["b"], ([, b]) => new Map([[b, { status: "rejected", reason: new Error("bad") }]])],
  ["a Map whose keys are not jobs", ["a", "b"], (jobs) => new Map(jobs.map((job) => [job.offset, failIfB(job)]))],
])("a rejection in %s fails %j", (_, failed, handler) =>
  inJobWorld({}, async (world) => {
    await send(world, ["a", "b"]);
    const { errors } = await start(world, { retry: { attempts: 1 } }, handler);
    expect(errors).toEqual(failed.map((value) => `${value}: Error: bad`));
    expect(await countsOf(world)).toMatchObject({ depth: 0, deadLetters: failed.length });
  }),
);

test("a batch stays locked until every promise of a returned array has settled", () =>
  inJobWorld({}, async (world) => {
    const done = Promise.withResolvers<void>();
    await send(world, ["a", "b"]);
    await start(world, {}, ([, b]) => [done.promise, failIfB(b!)]);
    expect(await countsOf(world)).toMatchObject({ locked: 2 });
    done.resolve();
  }));

test.each([
  { fault: "throws", attempts: 5, sizes: [100, 25, 7, 2, 1] },
  { fault: "throws", attempts: 2, sizes: [100, 1] },
  { fault: "throws", attempts: 5, own: 3, sizes: [100, 25, 1] },
  { fault: "hangs", attempts: 3, sizes: [100, 25, 1] },
])("a job that $fault runs in batches of $sizes, and is the only dead letter", ({ fault, attempts, own, sizes }) =>
  inJobWorld({ queue: false }, async ({ varve, run, cluster }) => {
    const queue = varve.queue("q", { retry: { attempts } });
    await run(queue.addBulk(numbers(100).map((data) => ({ name: "job", data, retry: { attempts: own } }))));
    const failedSizes: number[] = [];
    const job = (jobs: JobBatch<{ readonly data: unknown }>) => {
      if (!jobs.some(({ data }) => data === "0")) return undefined;
      failedSizes.push(jobs.length);
      return fault === "hangs" ? forever() : Promise.reject(new Error("bad"));
    };
    void queue.workBatches({ job }, { timeoutMs: 1_000, onError() {} });
    await cluster.pass(30_000);
    expect(failedSizes).toEqual(sizes);
    expect(await run(queue.counts())).toMatchObject({ depth: 0, deadLetters: 1 });
  }),
);

test("with unlimited attempts a bad job ends up alone", () =>
  inJobWorld({}, async (world) => {
    await send(world, ["b", ...numbers(99)]);
    const options = { batchSize: 20, retry: { attempts: Number.POSITIVE_INFINITY } };
    const { batches } = await start(world, options, (jobs) => Promise.all(jobs.map(failIfB)));
    await world.cluster.pass(10_000);
    expect(batches).toContainEqual(["b#4"]);
    expect(await countsOf(world)).toMatchObject({ depth: 1 });
  }));

test("a slow worker locks only as many retried jobs as its next batch can hold", () =>
  inJobWorld({}, async (world) => {
    let step = Promise.withResolvers<void>();
    await send(world, numbers(10));
    await start(world, { retry: { attempts: 2, backoffMs: 0 } }, (_, call) =>
      call === 1 ? Promise.reject(new Error("down")) : step.promise,
    );
    for (let depth = 9; depth > 0; depth -= 1) {
      step.resolve();
      step = Promise.withResolvers();
      await world.cluster.pass(100);
      expect(await countsOf(world)).toMatchObject({ depth, locked: 1 });
      await world.cluster.pass(1_000);
    }
    step.resolve();
  }));

test("a retried job does not join first deliveries", () =>
  inJobWorld({}, async (world) => {
    await send(world, ["b"]);
    const { worker } = await start(world, {}, ([job]) => failIfB(job));
    worker.close();
    await send(world, ["c", "d"]);
    await world.cluster.pass(2_000);
    expect((await start(world, {})).batches).toEqual([["b#2"], ["c#1", "d#1"]]);
  }));

test("a typed topic's invalid jobs are left out, and the others keep their results", () =>
  inJobWorld({}, async (world) => {
    const typed = topic("t", z.number(), { result: z.number() });
    const receipts = await send(world, ["1", "oops", "3"], { keepResult: true });
    void world.varve.workBatches(
      typed,
      { group: "g", onInvalid() {} },
      (jobs) => new Map(jobs.map((job) => [job, job.value * jobs.length])),
    );
    expect(await world.run(world.varve.job("g", receipts[2]!, typed).result())).toBe(6);
    await world.cluster.pass(1_000);
    expect(await countsOf(world)).toMatchObject({ depth: 0, deadLetters: 1 });
  }));

test("a queue object's batch has one name and one timeout", () =>
  inJobWorld({ queue: false }, async ({ varve, run, cluster }) => {
    const queue = varve.queue("q", { jobs: { double: { data: z.number(), result: z.number() }, note: z.number() } });
    const added = await run(
      queue.addBulk([
        { name: "double", data: -1 },
        { name: "note", data: 2 },
        { name: "double", data: 3 },
        { name: "note", data: 4, timeoutMs: 50 },
        { name: "note", data: 5 },
      ]),
    );
    const notes: number[][] = [];
    void queue.workBatches({
      double: (jobs) => new Map(jobs.map((job) => [job, job.data < 0 ? job.reject("negative") : job.data * 2])),
      note: (jobs) => notes.push(jobs.map(({ data }) => data)),
    });
    expect(await run(added[2]!.result())).toBe(6);
    await expect(run(added[0]!.result())).rejects.toThrow("negative");
    await cluster.pass(500);
    expect(notes).toEqual([[2, 5], [4]]);
  }));

test("a queue object's stuck batch counts against its limit until the handler ends", () =>
  inJobWorld({ queue: false }, async ({ varve, run, cluster }) => {
    const queue = varve.queue("q", { concurrency: 2, retry: { attempts: 1 } });
    const done = Promise.withResolvers<void>();
    await run(queue.addBulk(numbers(3).map((data) => ({ name: "job", data }))));
    void queue.workBatches({ job: () => done.promise }, { timeoutMs: 1_000, onError() {} });
    await cluster.pass(10_000);
    expect(await run(queue.counts())).toMatchObject({ locked: 2, waiting: 1 });
    done.resolve();
    await cluster.pass(2_000);
    expect(await run(queue.counts())).toMatchObject({ depth: 0, deadLetters: 2 });
  }));

test("invalid and unknown options are rejected by name", () =>
  inJobWorld({ queue: false }, async ({ varve }) => {
    const work = (options: object) => () => varve.workBatches("t", { group: "g", ...options }, () => {});
    expect(work({ batchSize: 0 })).toThrow("batchSize is 0");
    expect(work({ lingerMs: 5 })).toThrow("no option lingerMs");
    expect(work({ retry: { tries: 5 } })).toThrow("no option tries");
    expect(() => varve.queue("q").work({ job() {} }, { batchSize: 5 } as object)).toThrow(
      /no option batchSize; it has .*use workBatches/,
    );
  }));

test("when the broker rejects one job of a shared ack, the accepts of the others succeed", () =>
  inJobWorld({}, async (world) => {
    const receipts = await send(world, ["a", "b", "c"]);
    const held: Job[] = [];
    const done = Promise.withResolvers<void>();
    await start(world, {}, (jobs) => {
      held.push(...jobs);
      return done.promise;
    });
    await world.run(world.varve.job("g", receipts[1]!).cancel({ force: true }));
    const outcomes = await world.run(Promise.allSettled(held.map((job) => job.accept())));
    done.resolve();
    expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled"]);
    expect(await countsOf(world)).toMatchObject({ depth: 0 });
  }));
