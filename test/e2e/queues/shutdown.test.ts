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
