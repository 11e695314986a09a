// A job that its worker's own shutdown interrupts returns at once, and costs no attempt.

import type { Job } from "@varve/client";
import { expect, test } from "vitest";
import { aborted } from "../groups/fixture.ts";
import { scenario } from "./fixture.ts";

async function untilAborted(job: Job): Promise<never> {
  await aborted(job.signal);
  throw job.signal.reason;
}

test.each(["close", "signal"])("after %s, the next worker gets the job as its first delivery", (how) =>
  scenario({}, async ({ cluster, varve, work, until, warnings }) => {
    await varve.send("jobs", { value: "long" });
    const deploy = new AbortController();
    const old = work({ closeTimeoutMs: 1_500, retry: { attempts: 1 }, signal: deploy.signal }, untilAborted);
    await until(() => old.jobs.length === 1);
    if (how === "close") old.run.close();
    else deploy.abort();
    await old.run.catch(() => {});
    const next = work();
    await cluster.pass(500);
    expect(next.jobs.map(({ deliveryCount }) => deliveryCount)).toEqual([1]);
    expect(warnings).toEqual([]);
  }),
);

test("a handler that returns because its signal aborted has not finished its job", () =>
  scenario({}, async ({ varve, work, until }) => {
    await varve.send("jobs", { value: "long" });
    const old = work({ closeTimeoutMs: 100 }, (job) => aborted(job.signal));
    await until(() => old.jobs.length === 1);
    old.run.close();
    await old.run;
    const next = work();
    await until(() => next.jobs.length === 1);
    expect(next.jobs[0]!.deliveryCount).toBe(1);
  }));

test("a handler that ignores its signal loses no attempt however many deploys abandon it", () =>
  scenario({}, async ({ varve, work, until, warnings }) => {
    await varve.send("jobs", { value: "long" });
    for (let deploy = 0; deploy < 7; deploy += 1) {
      const { run, jobs } = work({ closeTimeoutMs: 100, lockMs: 3_000 }, () => new Promise(() => {}));
      await until(() => jobs.length === 1);
      expect(jobs[0]!.deliveryCount).toBe(1);
      run.close();
      await run;
    }
    expect(warnings[0]).toContain("1 of its jobs were still running");
  }));

test("a job that an outage of the broker aborts loses no attempt", () =>
  scenario({}, async ({ cluster, varve, work, until }) => {
    await varve.send("jobs", { value: "long" });
    const { jobs } = work({ lockMs: 2_000, retry: { attempts: 1 } }, (job) => jobs.length === 1 && untilAborted(job));
    await until(() => jobs.length === 1);
    cluster.kill(1);
    await cluster.pass(5_000);
    await cluster.restart(1);
    await until(() => jobs.length === 2);
    expect(jobs[0]!.signal.aborted).toBe(true);
  }));

test("returning after processingTimeoutMs accepts the job, with a warning", () =>
  scenario({}, async ({ cluster, varve, work, details, warnings }) => {
    await varve.send("jobs", { value: "a" });
    work({ processingTimeoutMs: 500 }, (job) => aborted(job.signal));
    await cluster.pass(2_000);
    expect([await details(), warnings]).toMatchObject([
      { depth: 0, deadLettered: 0 },
      [expect.stringContaining("throwIfAborted")],
    ]);
  }));

test("a loop that is left after close() returns its unacknowledged job", () =>
  scenario({}, async ({ varve, work, until }) => {
    await varve.send("jobs", { value: "a" });
    const jobs = varve.work("jobs", { group: "g", retry: { attempts: 1 } });
    for await (const _ of jobs) {
      jobs.close();
      break;
    }
    const next = work();
    await until(() => next.jobs.length === 1);
    expect(next.jobs[0]!.deliveryCount).toBe(1);
  }));

test("a job that exceeds processingTimeoutMs still uses an attempt", () =>
  scenario({}, async ({ cluster, varve, work, details }) => {
    await varve.send("jobs", { value: "a" });
    work({ processingTimeoutMs: 500, retry: { attempts: 1 }, onError() {} }, untilAborted);
    await cluster.pass(2_000);
    expect(await details()).toMatchObject({ depth: 0, deadLettered: 1 });
  }));
