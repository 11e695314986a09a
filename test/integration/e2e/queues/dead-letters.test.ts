// Counting, listing, redriving and discarding the dead letters of queues, `run` groups and pipelines.

import { expect, test } from "vitest";
import { type Fixture, numbered, scenario } from "./fixture.ts";

/** Sends jobs that queue g rejects, and lists the copies that it gets later. */
async function failJobs({ varve, work, until, details }: Fixture, count: number, deadLetter = "dlq.g") {
  const copies: string[] = [];
  await varve.send("jobs", numbered(count));
  work({ deadLetter, concurrency: 50 }, (job) =>
    job.offset < count ? job.reject(new RangeError(`no ${job.text()}`)) : copies.push(job.text()),
  );
  await until(async () => (await details().catch(() => undefined))?.deadLettered === count);
  return copies;
}

test("chosen dead letters are settled durably, so that a redrive of all repeats none of them", () =>
  scenario({ brokers: 3 }, async (fixture) => {
    const { cluster, varve, until } = fixture;
    const { queues } = varve.admin;
    const copies = await failJobs(fixture, 6);
    const first = await queues.deadLetters("g", { limit: 4 });
    const second = await queues.deadLetters("g", { limit: 4, after: first.next });
    expect([first.jobs.length, second.jobs.length, second.next]).toEqual([4, 2, undefined]);
    const origin = { topic: "jobs", partition: 0, offset: 1 };
    expect(first.jobs[1]).toMatchObject({ error: "no 1", stack: expect.stringMatching(/^RangeError/), origin });
    const [, one, , three, four] = [...first.jobs, ...second.jobs].map(({ record }) => record);
    expect(await queues.redrive("g", { letters: [four!, one!] })).toMatchObject({ redriven: 2 });
    expect(await queues.discard("g", [three!, one!])).toMatchObject({ discarded: 1 });
    await expect(queues.redrive("g", { letters: [origin] })).rejects.toThrow("is in topic jobs");
    await expect(queues.discard("g", undefined as never)).rejects.toThrow('or "all"');
    expect(await queues.redrive("g", { letters: [] })).toMatchObject({ redriven: 0 });
    await until(async () => (await queues.describe("g")).counts.accepted === 2);

    await cluster.kill(1);
    const other = (await cluster.connect()).admin.queues;
    expect((await other.deadLetters("g")).jobs.map(({ record }) => record.text())).toEqual(["0", "2", "5"]);
    expect((await other.describe("g")).counts).toMatchObject({ deadLetters: 3, isDeadLettersExact: true });
    expect(await other.redrive("g")).toMatchObject({ redriven: 3 });
    await cluster.pass(3_000);
    expect([copies.sort(), await queues.countDeadLetters("g")]).toEqual([
      ["0", "1", "2", "4", "5"],
      { count: 0, isExact: true },
    ]);
  }));

test("callers who redrive at once run each job once, and lose no choice of another", () =>
  scenario({}, async (fixture) => {
    const { cluster, varve } = fixture;
    const copies = await failJobs(fixture, 20);
    const operators = [varve, varve, await cluster.connect(), await cluster.connect()].map(({ admin }) => admin.queues);
    const redriveAll = async (lettersOf: (at: number) => number[] | undefined) => {
      const calls = operators.map((queues, at) =>
        queues.redrive("g", { letters: lettersOf(at)?.map((offset) => ({ partition: 0, offset })) }),
      );
      return (await Promise.all(calls)).reduce((sum, { redriven }) => sum + redriven, 0);
    };
    expect(await redriveAll((at) => [3, 10 + 2 * at])).toBe(5);
    expect(await redriveAll(() => undefined)).toBe(15);
    await cluster.pass(2_000);
    expect(copies.map(Number).sort((one, other) => one - other)).toEqual([...Array(20).keys()]);
  }));

test("queues that share a dead-letter topic count and settle only their own letters", () =>
  scenario({}, async (fixture) => {
    const { varve, work, until } = fixture;
    const { queues, groups } = varve.admin;
    await varve.admin.createTopic({ name: "dead", partitions: 2 });
    work({ group: "other", deadLetter: "dead" }, (job) => job.offset < 2 && job.reject());
    await failJobs(fixture, 3, "dead");
    const counts = async () => (await queues.list({ counts: true })).map(({ counts }) => counts?.deadLetters);
    await until(async () => `${await counts()}` === "3,2");
    for (const { record } of (await queues.deadLetters("g")).jobs.toReversed()) await queues.discard("g", [record]);
    expect(await counts()).toEqual([0, 2]);
    // The other queue's letters leave no gaps in the progress.
    expect(await groups.offsets("g.redrive")).toMatchObject([{ metadata: "" }]);
    expect(await queues.discard("other", "all", { limit: 1 })).toMatchObject({ discarded: 1, more: true });
    expect(await counts()).toEqual([0, 1]);
  }));

test("a large dead-letter topic is counted in steps, from an upper bound", () =>
  scenario({}, async ({ varve }) => {
    const { queues } = varve.admin;
    await queues.create("g", { topics: "jobs" });
    for (const group of "gggggoooog")
      await varve.send("dlq.g", { value: new Uint8Array(900_000), headers: { "varve.dlq.group": group } });
    expect(await queues.countDeadLetters("g")).toEqual({ count: 10, isExact: false });
    expect(await queues.countDeadLetters("g")).toEqual({ count: 6, isExact: true });
  }));

test("a list of many queues reads a bounded amount of the dead-letter topic that they share", () =>
  scenario({}, async ({ varve }) => {
    const { queues } = varve.admin;
    for (let at = 0; at < 20; at += 1) await queues.create(`q${at}`, { topics: "jobs", deadLetter: "dead" });
    for (let at = 0; at < 3; at += 1) await varve.send("dead", { value: new Uint8Array(900_000) });
    const exact = async () => (await queues.list({ counts: true })).filter(({ counts }) => counts!.isDeadLettersExact);
    expect((await exact()).length).toBeLessThanOrEqual(16);
    expect((await exact()).map(({ counts }) => counts!.deadLetters)).toEqual(Array(20).fill(0));
  }));

test("a redrive runs each dead letter of an id that was used twice", () =>
  scenario({}, async ({ cluster, varve, work, until, details }) => {
    const copies: string[] = [];
    work({ deduplicationWindowMs: 1_000 }, (job) => (job.offset < 2 ? job.reject() : copies.push(job.text())));
    for (const [at, value] of ["monday", "tuesday"].entries()) {
      await varve.send("jobs", { value }, { jobId: "report" });
      await until(async () => (await details().catch(() => undefined))?.deadLettered === at + 1);
      await cluster.pass(10_000);
    }
    expect(await varve.admin.queues.redrive("g")).toMatchObject({ redriven: 2 });
    await cluster.pass(3_000);
    expect(copies).toEqual(["monday", "tuesday"]);
  }));

test("a redriven job keeps its id and priority, and loses its expiry", () =>
  scenario({}, async ({ cluster, varve, work, until, details }) => {
    await varve.send("jobs", { value: "a" }, { jobId: "a", priority: 7, expiresInMs: 1_000 });
    await cluster.pass(2_000);
    const { run, jobs } = work({ deadLetterExpired: true });
    await run.ready();
    await until(async () => (await details()).deadLettered === 1);
    await varve.admin.queues.redrive("g");
    await until(() => jobs.length === 1);
    expect([jobs[0]!.id, jobs[0]!.priority, jobs[0]!.expiresAt]).toEqual(["a", 7, undefined]);
  }));

test.each(["run", "pipeline"])("a redriven dead letter of a %s reaches only its group", (kind) =>
  scenario({}, async ({ cluster, varve, work, until }) => {
    const { queues } = varve.admin;
    const [own, beside]: [string[], string[]] = [[], []];
    const handle = (record: { offset: number; text(): string }) => {
      if (record.offset < 3) throw new Error("broken");
      own.push(record.text());
    };
    const policy = { from: "earliest", retry: { attempts: 1 }, deadLetter: "failed" } as const;
    if (kind === "run") void varve.run("jobs", { group: "billing", ...policy, onError() {} }, handle);
    else void varve.pipeline({ id: "billing", topics: "jobs", ...policy }, handle);
    void varve.run("jobs", { group: "beside", from: "earliest" }, (record) => void beside.push(record.text()));
    await varve.send("jobs", numbered(3));
    await cluster.pass(3_000);
    await expect(queues.redrive("beside")).rejects.toThrow("name its dead-letter topic");
    expect(await queues.redrive("billing", { dryRun: true })).toMatchObject({ deadLetterTopic: "failed", redriven: 3 });
    const where = { deadLetterTopic: "failed" };
    expect(await queues.countDeadLetters("billing", where)).toEqual({ count: 3, isExact: true });
    const { jobs: letters } = await queues.deadLetters("billing", where);
    expect(await queues.redrive("billing", { ...where, letters: [letters[1]!.record] })).toMatchObject({ redriven: 1 });
    expect(await queues.discard("billing", [letters[0]!.record])).toMatchObject({ discarded: 1 });
    expect(await queues.redrive("billing")).toMatchObject({ redriven: 1 });
    await until(() => own.length === 2);
    const namesake = work({ group: "billing" });
    await cluster.pass(2_000);
    expect([own, beside, namesake.jobs.length]).toEqual([["1", "2"], ["0", "1", "2"], 3]);
  }),
);
