// `varve.work`: acks, retries, dead letters, order, prefetch, the job loop and closing.

import { type Job, ProcessingTimeoutError } from "@varve/client";
import { expect, test } from "vitest";
import { aborted } from "../groups/fixture.ts";
import { numbered, scenario } from "./fixture.ts";

const texts = (jobs: readonly Job[]) => jobs.map((job) => job.text());
const deliveries = (jobs: readonly Job[]) => jobs.map((job) => `${job.text()}#${job.deliveryCount}`);

test("more workers than partitions share the jobs, and each job runs once", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve, work, until, status }) => {
    await varve.send("jobs", numbered(200, 2));
    const workers = Array.from({ length: 4 }, () => work({ concurrency: 2 }, () => cluster.pass(30)));
    await workers[0]!.run.ready();
    await until(async () => (await status()).depth === 0);
    expect(texts(workers.flatMap(({ jobs }) => jobs)).sort()).toEqual(
      numbered(200)
        .map(({ value }) => value)
        .sort(),
    );
    for (const { jobs } of workers) expect(jobs.length).toBeGreaterThan(30);
  }));

test("a failing job is retried with backoff, then dead-lettered with its error", () =>
  scenario({}, async ({ cluster, varve, work, until, read, status }) => {
    await varve.send("jobs", [{ value: "bad", headers: { trace: "t1" } }, { value: "good" }]);
    const errors: string[] = [];
    const onError = (error: unknown, job: Job) => errors.push(`${(error as Error).message} on ${job.deliveryCount}`);
    const { jobs } = work(
      { retry: { attempts: 3 }, onError },
      (job) => job.text() === "bad" && Promise.reject(new Error("boom")),
    );
    await until(() => jobs.length === 2);
    await cluster.pass(700);
    expect(deliveries(jobs)).toEqual(["bad#1", "good#1"]);
    await until(async () => (await status()).depth === 0);
    expect(errors).toEqual(["boom on 1", "boom on 2", "boom on 3"]);
    const letters = await read("dlq.g");
    expect(letters.map((letter) => [letter.text(), letter.header("trace"), letter.header("varve.dlq.error")])).toEqual([
      ["bad", "t1", "boom"],
    ]);
  }));

test("a handler can reject a job or release it with its own delay", () =>
  scenario({}, async ({ cluster, varve, work, until, read, status }) => {
    await varve.send("jobs", [{ value: "poison" }, { value: "later" }]);
    const { jobs } = work({ deadLetter: "failed" }, async (job) => {
      if (job.text() === "poison") await job.reject(new Error("unreadable"));
      else if (job.deliveryCount === 1) await job.release({ delayMs: 5_000 });
    });
    await until(() => jobs.length === 2);
    await cluster.pass(4_900);
    expect(jobs).toHaveLength(2);
    await until(async () => (await status()).depth === 0);
    expect(deliveries(jobs)).toEqual(["poison#1", "later#1", "later#2"]);
    expect((await read("failed")).map((letter) => letter.header("varve.dlq.error"))).toEqual(["unreadable"]);
    await expect(jobs[0]!.accept()).rejects.toMatchObject({
      name: "AckError",
      code: "INVALID_RECORD_STATE",
      outcome: "refused",
    });
  }));

test("a release for over a year fails, and the job can still be acknowledged", () =>
  scenario({}, async ({ varve, status }) => {
    await varve.send("jobs", { value: "a" });
    for await (const job of varve.work("jobs", { group: "g" })) {
      await expect(job.release({ delayMs: -1 })).rejects.toMatchObject({ code: "INVALID_CONFIG" });
      await expect(job.release({ delayMs: 400 * 86_400_000 })).rejects.toMatchObject({
        code: "INVALID_REQUEST",
        outcome: "refused",
      });
      await job.accept();
      break;
    }
    expect(await status()).toEqual({ depth: 0, locked: 0 });
  }));

test("jobs of one key run in order across workers and retries", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve, work, until }) => {
    await varve.send(
      "jobs",
      numbered(120).map((record, at) => ({ ...record, key: `k${at % 6}` })),
    );
    const finished: number[] = [];
    const handler = async (job: Job) => {
      await cluster.pass(1 + ((job.offset * 7) % 13));
      if (job.offset % 11 === 0 && job.deliveryCount === 1) throw new Error("flaky");
      finished.push(Number(job.text()));
    };
    for (const _ of [1, 2]) work({ concurrency: 4, orderBy: "key", retry: { backoffMs: 50 } }, handler);
    await until(() => finished.length === 120);
    for (const numbers of Map.groupBy(finished, (number) => number % 6).values())
      expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
  }));

test("slow jobs spread over idle workers, and over the partitions of all brokers", () =>
  scenario({ brokers: 3, partitions: 3 }, async ({ cluster, varve, work, until }) => {
    await varve.send("jobs", numbered(60, 3));
    const first = work({}, () => cluster.pass(1_000));
    await until(() => first.jobs.length === 7);
    expect(new Set(first.jobs.map(({ partition }) => partition)).size).toBe(3);
    const others = Array.from({ length: 4 }, () => work({}, () => cluster.pass(1_000)));
    const all = () => [first, ...others].flatMap(({ jobs }) => jobs);
    expect(await until(() => all().length === 60)).toBeLessThan(13_000);
    expect(all().filter(({ deliveryCount }) => deliveryCount > 1)).toEqual([]);
  }));

test("fast jobs are prefetched up to the limit, and go back when a job blocks the handler", () =>
  scenario({}, async ({ cluster, varve, work, until, status }) => {
    await varve.send("jobs", numbered(1_000));
    const blocked = Promise.withResolvers<void>();
    const { jobs } = work({ prefetch: 50 }, (job) => job.offset === 300 && blocked.promise);
    await until(() => jobs.length === 301);
    await cluster.pass(100);
    expect((await status()).locked).toSatisfy((locked: number) => locked > 10 && locked <= 51);
    const other = work();
    await until(() => other.jobs.length === 699);
    expect(other.jobs.filter(({ deliveryCount }) => deliveryCount > 1)).toEqual([]);
    blocked.resolve();
  }));

test("closing finishes the running job and returns the prefetched ones", () =>
  scenario({}, async ({ cluster, varve, work, until, status }) => {
    await varve.send("jobs", numbered(100));
    const { run, jobs } = work({}, async (job) => {
      if (job.offset < 20) return;
      run.close();
      await cluster.pass(3_000);
    });
    await run;
    expect(jobs).toHaveLength(21);
    expect(await status()).toEqual({ depth: 79, locked: 0 });
    const next = work();
    await until(() => next.jobs.length === 79);
    expect(next.jobs.filter(({ deliveryCount }) => deliveryCount > 1)).toEqual([]);
  }));

test("closing the client waits for handlers, which can still send", () =>
  scenario({}, async ({ cluster, varve, work, until, status, read }) => {
    await varve.admin.createTopic({ name: "results" });
    await varve.send("jobs", { value: "a" });
    const client = await cluster.connect();
    const { jobs } = work({}, () => cluster.pass(500).then(() => client.send("results", { value: "done" })), client);
    await until(() => jobs.length === 1);
    await client.close();
    expect(await status()).toEqual({ depth: 0, locked: 0 });
    expect(await read("results")).toHaveLength(1);
  }));

test("the signal aborts running jobs and fails the worker", () =>
  scenario({}, async ({ varve, work, until, status }) => {
    await varve.send("jobs", { value: "a" });
    const controller = new AbortController();
    const { run, jobs } = work({ signal: controller.signal }, ({ signal }) =>
      aborted(signal).then(() => signal.throwIfAborted()),
    );
    await until(() => jobs.length === 1);
    controller.abort(new Error("stop"));
    await expect(run).rejects.toThrow("stop");
    expect(await status()).toEqual({ depth: 1, locked: 0 });
  }));

test("a job past its time limit is aborted, and one that ignores that fails the worker", () =>
  scenario({}, async ({ varve, work }) => {
    await varve.send("jobs", { value: "a" });
    const errors: unknown[] = [];
    const options = {
      processingTimeoutMs: 1_000,
      closeTimeoutMs: 1_000,
      onError: (error: unknown) => errors.push(error),
    };
    const { run, jobs } = work(options, async (job) => {
      await (job.deliveryCount === 1 ? aborted(job.signal) : new Promise(() => {}));
      throw new Error("aborted");
    });
    await expect(run).rejects.toThrow(ProcessingTimeoutError);
    expect(errors).toEqual([expect.any(ProcessingTimeoutError)]);
    await expect(jobs[1]!.accept()).rejects.toMatchObject({
      message: expect.stringContaining("the worker is closed"),
      outcome: "refused",
    });
  }));

test("a loop holds at most `concurrency` jobs, and leaving it releases the unacknowledged ones", () =>
  scenario({}, async ({ cluster, varve, work, until }) => {
    await varve.send("jobs", numbered(4));
    const held: Job[] = [];
    const loop = async () => {
      for await (const job of varve.work("jobs", { group: "g", concurrency: 2 })) if (held.push(job) === 3) break;
    };
    const ended = loop();
    await until(() => held.length === 2);
    await cluster.pass(2_000);
    expect(held).toHaveLength(2);
    await held[0]!.accept();
    await ended;
    expect(held.map(({ signal }) => signal.aborted)).toEqual([false, true, true]);
    const { jobs } = work();
    await until(() => jobs.length === 3);
    expect(deliveries(jobs).sort()).toEqual(["1#2", "2#2", "3#1"]);
  }));

test("with from latest, a worker gets what is sent after ready, also to added partitions and other topics", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve }) => {
    await varve.admin.createTopic({ name: "more" });
    await varve.send("jobs", numbered(4, 2));
    await using jobs = varve.work(["jobs", "more"], { group: "g", from: "latest" });
    await jobs.ready();
    const other = await cluster.connect();
    await other.admin.createPartitions("jobs", 3);
    await other.send(
      "jobs",
      [1, 2].map((partition) => ({ partition, value: `new ${partition}` })),
    );
    await other.send("more", { value: "more" });
    const seen: string[] = [];
    for await (const job of jobs) {
      if (seen.push(job.text()) === 3) jobs.close();
      await job.accept();
    }
    expect(seen.sort()).toEqual(["more", "new 1", "new 2"]);
  }));

test("a worker is listed while it runs", () =>
  scenario({}, async ({ varve, work }) => {
    const { run } = work({ clientId: "mailer-1" });
    await run.ready();
    expect((await varve.admin.queues.describe("g")).members).toMatchObject([
      { clientId: "mailer-1", topicNames: ["jobs"] },
    ]);
    run.close();
    await run;
    expect((await varve.admin.queues.describe("g")).members).toEqual([]);
  }));
