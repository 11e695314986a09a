// A redrive touches one queue, and its progress lasts.

import type { Job } from "@varve/client";
import { expect, test } from "vitest";
import { scenario } from "./fixture.ts";

const texts = (jobs: readonly Job[]) => jobs.map((job) => job.text());
const headersOf = (job: Job) => job.headers.map(({ key, value }) => [key, value] as const);

test("a redriven job's headers do not hide what its handler sends on, to another topic or its own", () =>
  scenario({}, async ({ cluster, varve, work, until, details }) => {
    await varve.admin.createTopic({ name: "ship" });
    await varve.send("jobs", { value: "o1" });
    let isBroken = true;
    work({}, async (job) => {
      if (isBroken) return job.reject();
      if (job.text() !== "o1") return;
      await varve.send("ship", { value: job.value, headers: headersOf(job) });
      await varve.send("jobs", { value: "follow-up", headers: headersOf(job) });
    });
    const audit = work({ group: "audit" });
    const shipped: Job[] = [];
    void varve.work("ship", { group: "shipper" }, (job) => shipped.push(job));
    await cluster.pass(1_000);
    await until(async () => (await details()).deadLettered === 1);
    isBroken = false;
    await varve.admin.queues.redrive("g");
    await cluster.pass(2_000);
    expect([texts(shipped), texts(audit.jobs)]).toEqual([["o1"], ["o1", "follow-up"]]);
  }));

test("a mark of release 0.2 applies only in a topic that its group reads", () =>
  scenario({}, async ({ cluster, varve, work, prepare }) => {
    await prepare();
    await varve.send(
      "jobs",
      ["g", "elsewhere"].map((group) => ({ value: group, headers: { "varve.queue.group": group } })),
    );
    const [own, other] = [work(), work({ group: "other" })];
    await cluster.pass(2_000);
    expect([texts(own.jobs), texts(other.jobs)]).toEqual([["g", "elsewhere"], ["elsewhere"]]);
  }));

test("a redrive's progress outlasts offsets.retention.minutes, and its plan can name the groups beside the queue", () =>
  scenario(
    { config: { "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 2_000 } },
    async (fixture) => {
      const { cluster, varve, work, until } = fixture;
      const { queues, groups } = varve.admin;
      await varve.send("jobs", { value: "a" });
      const { run, jobs } = work({}, (job) => job.offset === 0 && job.reject());
      await cluster.pass(1_000);
      await groups.seek("billing", "earliest", { topics: ["jobs"] });
      expect(await queues.redrive("g")).toMatchObject({ redriven: 1 });
      expect(await queues.groupsBeside("g")).toEqual(["billing"]);
      await until(() => jobs.length === 2);
      run.close();
      await cluster.pass(72_000);
      expect((await groups.list()).map(({ groupId }) => groupId)).toEqual(["g.redrive"]);
      expect(await queues.redrive("g")).toMatchObject({ redriven: 0 });
    },
  ));

/** The most that the SDK sends in one batch. With a redrive's headers, the largest job exceeds it. */
const batchBytesMax = 12_581_888;

test.each([2_000_000, batchBytesMax - 100])(
  "a job of %i bytes that fits only compressed is dead-lettered and redriven",
  (bytes) =>
    scenario({}, async ({ varve, work, until, details }) => {
      await varve.admin.createTopic({ name: "small" });
      await varve.producer({ compression: "zstd", batchBytesMax }).send("jobs", { value: new Uint8Array(bytes) });
      const { jobs } = work({ deadLetter: "small" }, (job) => job.offset === 0 && job.reject());
      await until(async () => jobs.length === 1 && (await details()).deadLettered === 1);
      expect(await varve.admin.queues.redrive("g")).toMatchObject({ redriven: 1 });
      await until(() => jobs.length === 2);
      expect(jobs.map(({ value }) => value?.length)).toEqual([bytes, bytes]);
    }),
);
