// Pausing, rate limits and the other group settings, and listing and purging jobs by state.

import type { JobState } from "@varve/client";
import { expect, test } from "vitest";
import { numbered, scenario } from "./fixture.ts";

test("a busy worker stops soon after a pause, is told why, and goes on after a resume", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve, work, until, warnings }) => {
    const { queues } = varve.admin;
    await varve.send("jobs", numbered(300, 2));
    const { jobs } = work({}, () => cluster.pass(10));
    await until(() => jobs.length >= 50);
    await queues.pause("g");
    await cluster.pass(300);
    const started = jobs.length;
    await until(() => warnings.length > 0);
    expect([jobs.length, warnings]).toEqual([started, [expect.stringContaining("paused")]]);
    const counts = { depth: 300 - started, locked: 0, accepted: started };
    expect(await queues.list({ counts: true })).toMatchObject([{ groupId: "g", isPaused: true, counts }]);
    await queues.resume("g");
    await until(() => jobs.length === 300);
    await expect(queues.pause("typo")).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
  }));

test("an urgent job overtakes a backlog after the prefetched ones", () =>
  scenario({ partitions: 2 }, async ({ cluster, varve, work, until }) => {
    await varve.send("jobs", numbered(1_000, 2));
    const { jobs } = work({}, () => cluster.pass(10));
    await until(() => jobs.length >= 50);
    await varve.send("jobs", { value: "urgent" }, { priority: 1 });
    expect(await until(() => jobs.some((job) => job.priority === 1))).toBeLessThan(300);
  }));

test("a rate limit holds for all workers and brokers together, and is used up", () =>
  scenario({ brokers: 3, partitions: 3 }, async ({ cluster, varve, work, until }) => {
    const startsMs: number[] = [];
    const handle = () => startsMs.push(cluster.now()) && cluster.pass(30);
    await varve.send("jobs", numbered(90, 3));
    for (const client of [varve, await cluster.connect()]) work({ rateLimit: { jobs: 10 } }, handle, client);
    await until(() => startsMs.length >= 60);
    // Prefetching may start a job up to 250 ms after its delivery.
    expect(Math.min(...startsMs.slice(10).map((ms, at) => ms - startsMs[at]!))).toBeGreaterThan(740);
    expect(startsMs[59]! - startsMs[0]!).toBeLessThan(7_000);
    expect((await varve.admin.queues.describe("g")).rateLimit).toEqual({ jobs: 10, intervalMs: 1_000 });
    await varve.admin.queues.setRateLimit("g", false);
    expect(await until(() => startsMs.length === 90)).toBeLessThan(2_000);
  }));

test("the options of work become settings, and bad ones are rejected", () =>
  scenario({}, async ({ varve, work, prepare }) => {
    await prepare({
      retry: { attempts: Number.POSITIVE_INFINITY },
      filter: { header: "region", equals: "eu" },
      deadLetterExpired: true,
      deduplicationWindowMs: 1_000,
      resultRetentionMs: 2_000,
    });
    expect(await varve.admin.queues.config("g")).toMatchObject({
      "share.delivery.count.limit": "-1",
      "share.filter": '{"header":"region","equals":"eu"}',
      "share.expired.dead.letter": "true",
      "share.deduplication.window.ms": "1000",
      "share.result.retention.ms": "2000",
    });
    expect(() => work({ retry: { attempts: 0 } })).toThrow("attempts");
    expect(() => work({ rateLimit: { jobs: 0 } })).toThrow("rateLimit.jobs");
    expect(() => work({ rateLimit: { max: 1, duration: 1 } as never })).toThrow("{ jobs, intervalMs }");
    expect(() => work({ filter: { equal: "eu" } as never })).toThrow("equal");
  }));

test("jobs are listed by state in pages, and purged by state", () =>
  scenario({ partitions: 2 }, async ({ varve }) => {
    const { queues } = varve.admin;
    await queues.create("g", { topics: "jobs" });
    await varve.send(
      "jobs",
      numbered(12, 2).map((record, at) => (at % 3 ? record : { ...record, jobOptions: { delayMs: 60_000 } })),
    );
    const pages = async (states: JobState[] | undefined, limit: number) => {
      const found: string[] = [];
      for (let after: string | undefined; found.length === 0 || after !== undefined;) {
        const { jobs, next } = await queues.jobs("g", { states, limit, after });
        found.push(jobs.map(({ record }) => record.text()).join(" "));
        after = next;
      }
      return found;
    };
    expect(await pages(undefined, 5)).toEqual(["0 2 4 6 8", "10 1 3 5 7", "9 11"]);
    expect(await pages(["delayed"], 2)).toEqual(["0 6", "3 9"]);
    await expect(queues.jobs("g", { after: "page 2" })).rejects.toThrow('"next"');
    await expect(queues.purge("g", { states: [] })).rejects.toThrow("states is empty");
    await expect(queues.purge("g", { states: ["waiting" as never] })).rejects.toThrow("the states are ready");
    expect(await queues.purge("g", { states: ["ready"] })).toMatchObject([{ purged: 4 }, { purged: 4 }]);
    expect(await pages(undefined, 5)).toEqual(["0 6 3 9"]);
  }));
