// Locks in `varve.work`: renewal, loss, stale acks and changes of leader.

import type { AckError, Job } from "@varve/client";
import { expect, test } from "vitest";
import { aborted } from "../groups/fixture.ts";
import { numbered, scenario } from "./fixture.ts";

test("a job that runs for many lock durations keeps its lock", () =>
  scenario({}, async ({ cluster, varve, work, until, status }) => {
    await varve.send("jobs", { value: "long" });
    const workers = [1, 2].map(() => work({ lockMs: 500 }, () => cluster.pass(5_000)));
    await workers[0]!.run.ready();
    await until(async () => (await status()).depth === 0);
    expect(workers.flatMap(({ jobs }) => jobs.map(({ signal }) => signal.aborted))).toEqual([false]);
  }));

test.each(["kill", "stop", "pause"] as const)(
  "a lock survives a %s of the leader, and the ack goes to the new one",
  (fault) =>
    scenario({ brokers: 3 }, async ({ cluster, varve, work, until, status }) => {
      await varve.send("jobs", { value: "a" });
      await using jobs = varve.work("jobs", { group: "g", lockMs: 30_000 });
      const job = (await jobs[Symbol.asyncIterator]().next()).value as Job;
      const other = work();
      const leader = (await varve.admin.describeTopic("jobs")).partitions[0]!.leader!;
      if (fault === "pause") cluster.pause(leader, 100_000);
      else await cluster[fault](leader);
      await cluster.pass(60_000);
      await job.accept();
      expect(job.signal.aborted).toBe(false);
      expect(await status()).toEqual({ depth: 0, locked: 0 });
      await varve.send("jobs", { value: "b" });
      await until(() => other.jobs.length > 0);
      expect(other.jobs.map((next) => next.text())).toEqual(["b"]);
    }),
);

test("without renewals, the signal aborts before the lock can expire and prefetched jobs do not start", () =>
  scenario({}, async ({ cluster, varve, work, until }) => {
    await varve.send("jobs", numbered(50));
    const { jobs } = work({ lockMs: 200 }, async (job) => {
      if (jobs.length !== 11) return;
      cluster.pause(1, 2_000);
      await aborted(job.signal);
    });
    await until(() => jobs.length === 11);
    await cluster.pass(200);
    expect(jobs[10]!.signal.reason).toMatchObject({ message: expect.stringContaining("may have expired") });
    await cluster.pass(1_000);
    expect(jobs).toHaveLength(11);
    await until(() => new Set(jobs.map(({ offset }) => offset)).size === 50);
  }));

test("a stale ack fails alone, and the acks in the same request succeed", () =>
  scenario({}, async ({ cluster, varve, status }) => {
    await varve.send("jobs", numbered(3));
    await using jobs = varve.work("jobs", { group: "g" });
    const iterator = jobs[Symbol.asyncIterator]();
    const take = async () => (await iterator.next()).value as Job;
    const held = [await take(), await take(), await take()];
    await varve.admin.deleteRecords("jobs", [{ partition: 0, before: held[1]!.offset }]);
    await cluster.pass(2_000);
    const outcomes = await Promise.all(
      held.map((job) => job.accept().catch(({ code, outcome }: AckError) => `${code} ${outcome}`)),
    );
    expect(outcomes).toEqual(["INVALID_RECORD_STATE refused", undefined, undefined]);
    expect(await status()).toEqual({ depth: 0, locked: 0 });
  }));

test("a rejected renewal aborts the job, and its automatic ack is reported", () =>
  scenario({}, async ({ varve, work, until }) => {
    await varve.send("jobs", { value: "a" });
    const errors: unknown[] = [];
    const { jobs } = work({ lockMs: 3_000, onError: (error) => errors.push(error) }, (job) => aborted(job.signal));
    await until(() => jobs.length === 1);
    await varve.admin.queues.purge("g");
    await until(() => errors.length === 1);
    expect(jobs[0]!.signal.reason).toMatchObject({ code: "INVALID_RECORD_STATE" });
    expect(errors).toMatchObject([{ name: "AckError", code: "INVALID_RECORD_STATE", outcome: "refused", offset: 0 }]);
  }));

test("an accept whose response is lost succeeds on its retry, and can be repeated", () =>
  scenario({}, async ({ cluster, varve, status }) => {
    await varve.send("jobs", { value: "a" });
    const impatient = await cluster.connect({ requestTimeoutMs: 6_000 });
    await using jobs = impatient.work("jobs", { group: "g" });
    const job = (await jobs[Symbol.asyncIterator]().next()).value as Job;
    cluster.pause(1, 3_000);
    await job.accept();
    await job.accept();
    await expect(job.release()).rejects.toMatchObject({ code: "INVALID_RECORD_STATE", outcome: "refused" });
    expect(await status()).toEqual({ depth: 0, locked: 0 });
  }));

test("a reject whose response is lost has an unknown outcome, though the retry is rejected", () =>
  scenario({}, async ({ cluster, varve }) => {
    await varve.send("jobs", { value: "a" });
    const impatient = await cluster.connect({ requestTimeoutMs: 6_000 });
    await using jobs = impatient.work("jobs", { group: "g" });
    const job = (await jobs[Symbol.asyncIterator]().next()).value as Job;
    cluster.pause(1, 3_000);
    await expect(job.reject()).rejects.toMatchObject({
      name: "AckError",
      code: "REQUEST_TIMED_OUT",
      outcome: "unknown",
    });
  }));

test("a worker closes in bounded time while the cluster is down", () =>
  scenario({}, async ({ cluster, varve, work, until }) => {
    await varve.send("jobs", { value: "a" });
    const errors: unknown[] = [];
    const { run, jobs } = work({ closeTimeoutMs: 1_000, onError: (error) => errors.push(error) }, () =>
      cluster.kill(1),
    );
    await until(() => jobs.length === 1);
    run.close();
    expect(await Promise.race([run.then(() => "closed"), cluster.pass(3_100)])).toBe("closed");
    expect(errors).toMatchObject([{ name: "AckError", outcome: "unknown" }]);
  }));
