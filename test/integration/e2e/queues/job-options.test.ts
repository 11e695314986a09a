// Sending jobs with ids, priorities, expiry and long delays, and what a worker makes of them.

import type { Job, JobOptions } from "@varve/client";
import { expect, test } from "vitest";
import { numbered, scenario } from "./fixture.ts";

const dayMs = 86_400_000;
const texts = (jobs: readonly Job[]) => jobs.map((job) => job.text());

test("options apply to a whole list, a record's jobOptions override them, and handlers see them", () =>
  scenario({}, async ({ cluster, varve, work, until, warnings }) => {
    const expiresAt = cluster.now() + dayMs;
    const receipts = await varve.send(
      "jobs",
      [
        { value: "low", jobOptions: { priority: -1 } },
        { value: "shared" },
        { value: "high", jobOptions: { priority: 9, jobId: "h", expiresAt } },
      ],
      { priority: 1 },
    );
    const kept = await varve.transaction((tx) => tx.send("jobs", { value: "kept" }, { keepResult: true }));
    expect(receipts).toMatchObject([{ offset: 0 }, { offset: 1 }, { offset: 2, jobId: "h" }]);
    const { jobs } = work();
    await until(() => jobs.length === 4);
    expect(jobs.map((job) => [job.text(), job.id, job.priority, job.expiresAt])).toEqual([
      ["high", "h", 9, expiresAt],
      ["shared", undefined, 1, undefined],
      ["kept", kept.jobId, 0, undefined],
      ["low", undefined, -1, undefined],
    ]);
    expect([kept.jobId, warnings]).toEqual([expect.stringMatching(/^.{22}$/), []]);
  }));

test("a bad option names its cause, and no record of the list is sent", () =>
  scenario({}, async ({ varve, read }) => {
    const cases: [JobOptions, string][] = [
      [{ priority: 256 }, "priority is 256"],
      [{ priority: 1.5 }, "whole number"],
      [{ jobId: "" }, "jobId is empty"],
      [{ jobId: "é".repeat(128) }, "jobId is too long"],
      [{ jobId: 7 as never }, "must be a string"],
      [{ keepResult: "yes" as never }, "true or false"],
      [{ expiresInMs: 0 }, "could never run"],
      [{ expiresAt: 1_800_000_000 }, "not seconds"],
      [{ expiresAt: new Date(Number.NaN) }, "expiresAt is NaN"],
      [{ expiresAt: 1, expiresInMs: 1 }, "either expiresInMs or expiresAt"],
      [{ delayMs: 2_000, expiresInMs: 1_000 }, "due in 2000 ms but expires in 1000 ms"],
    ];
    for (const [options, cause] of cases) {
      await expect(varve.send("jobs", { value: "a" }, options)).rejects.toThrow(cause);
      const list = [{ value: "good" }, { value: "bad", jobOptions: options }];
      await expect(varve.send("jobs", list)).rejects.toThrow(new RegExp(`^record 1 of the list: .*${cause}`));
    }
    await expect(varve.send("jobs", numbered(2), { jobId: "a" })).rejects.toThrow("one jobId for a list");
    await expect(varve.transaction((tx) => tx.send("jobs", numbered(2), { jobId: "a" }))).rejects.toThrow("one jobId");
    await expect(varve.send("jobs", { value: "a", jobOptions: 5 as never })).rejects.toThrow("jobOptions is 5");
    const rows = numbered(2).map((record) => ({ ...record, jobOptions: { jobId: null as never } }));
    await expect(varve.send("jobs", rows, { jobId: "a" })).rejects.toThrow("one jobId for a list");
    expect(await read("jobs")).toEqual([]);
  }));

test("null job options count as absent, and a misspelt one or a post causes a warning", () =>
  scenario({}, async ({ varve, read, warnings }) => {
    const nulls = { jobId: null, expiresAt: null, delayMs: null } as never as JobOptions;
    await varve.send("jobs", { value: "plain", jobOptions: null as never });
    await varve.send("jobs", { value: "urgent", jobOptions: { ...nulls, priority: 1 } });
    await varve.send("jobs", { value: "misspelt", jobOptions: { ttl: 5 } as never });
    const producer = varve.producer();
    producer.post("jobs", { value: "posted", jobOptions: { priority: 1 } });
    await producer.close();
    const names = (await read("jobs")).map(({ headers }) => headers.map(({ key }) => key));
    expect(names).toEqual([[], ["varve.priority"], [], []]);
    expect(warnings).toEqual([
      'jobOptions: unknown option "ttl" is ignored; use expiresInMs',
      expect.stringContaining("are ignored; use send"),
    ]);
  }));

test("a row's fields that are named like job options are ignored, with a warning", () =>
  scenario({}, async ({ varve, read, warnings }) => {
    const row = { priority: "high", jobId: 7, expiresAt: "never", delayMs: -1 };
    await varve.send("jobs", { ...row, value: "plain" });
    await varve.transaction((tx) => tx.send("jobs", [{ ...row, value: "in a transaction" }]));
    await varve.send("jobs", { ...row, value: "delayed" }, { delayMs: 5 });
    const names = (await read("jobs")).map(({ headers }) => headers.map(({ key }) => key));
    expect(names).toEqual([[], [], ["varve.deliver.at"]]);
    expect(warnings).toEqual(
      Object.keys(row).map(
        (name) => `record: unknown option "${name}" is ignored; for a queue, use jobOptions: { ${name} }`,
      ),
    );
  }));

test("an aborted send lets no later job overtake an earlier one", () =>
  scenario({}, async ({ varve, read }) => {
    await varve.send("jobs", { value: "0" }, { priority: 1 });
    const first = varve.send("jobs", { value: "1" }, { delayMs: 30 * dayMs });
    const signal = AbortSignal.abort(new Error("stop"));
    await expect(varve.send("jobs", { value: "never" }, { priority: 1, signal })).rejects.toThrow("stop");
    await Promise.all([first, varve.send("jobs", { value: "2" }, { priority: 1 })]);
    expect((await read("jobs")).map((record) => record.text())).toEqual(["0", "1", "2"]);
  }));

test("jobs are stored in call order, whatever their checks need", () =>
  scenario({}, async ({ varve, read }) => {
    const options: JobOptions[] = [{ delayMs: 30 * dayMs }, { priority: 1 }, { delayMs: 1 }, { jobId: "a" }];
    await Promise.all(options.map((each, at) => varve.send("jobs", { value: `${at}` }, each)));
    expect((await read("jobs")).map((record) => record.text())).toEqual(["0", "1", "2", "3"]);
  }));

test("a delay outlasts the retention, before and after its queue exists", () =>
  scenario({ config: { "log.retention.check.interval.ms": 1_000 } }, async (fixture) => {
    const { cluster, varve, work, until, read, findings } = fixture;
    const config = { "retention.ms": 5_000, "segment.ms": 1_000 };
    await varve.admin.alterConfigs("jobs", { set: config });
    await varve.admin.createTopic({ name: "plain", config });
    await varve.send("plain", { value: "old" });
    await varve.send("jobs", { value: "late" }, { delayMs: 40_000 });
    await cluster.pass(15_000);
    expect([await read("plain"), await findings()]).toEqual([[], ["queue-missing"]]);
    await varve.admin.queues.create("g", { topics: "jobs" });
    await cluster.pass(15_000);
    expect(await findings()).not.toContain("queue-missing");
    await varve.send("jobs", { value: "next year" }, { delayMs: 365 * dayMs });
    await expect(varve.send("jobs", { value: "never" }, { delayMs: 367 * dayMs })).rejects.toThrow("366 days");
    const { jobs } = work();
    expect(await until(() => jobs.length > 0)).toBeGreaterThan(5_000);
    expect(texts(jobs)).toEqual(["late"]);
  }));

test("without a queue, retention resumes some time after the last job was due", () =>
  scenario({ config: { "log.retention.check.interval.ms": 5_000 } }, async ({ cluster, varve, read, findings }) => {
    await varve.admin.alterConfigs("jobs", { set: { "retention.ms": 1_000, "segment.ms": 1_000 } });
    await varve.send("jobs", { value: "a" }, { delayMs: 30_000 });
    await (await cluster.connect()).send("jobs", { value: "b" }, { delayMs: 2_000 });
    await cluster.pass(85_000);
    expect(await read("jobs")).toHaveLength(2);
    await cluster.pass(20_000);
    expect([await read("jobs"), await findings()]).toEqual([[], []]);
  }));

test.each([0, 3_600_000, -3_600_000])("a worker whose clock is off by %i ms starts no expired job", (skewMs) =>
  scenario({}, async ({ cluster, varve, work, until, details }) => {
    const ports = varve.raw.ports;
    const clock = Object.create(ports.clock, { wallMs: { value: () => ports.clock.wallMs() + skewMs } });
    for (const name of ["monotonicMs", "setTimer", "defer"] as const) clock[name] = ports.clock[name].bind(ports.clock);
    const client = await cluster.connect({ ports: { ...ports, clock } });
    const { jobs } = work({}, (job) => job.text() === "slow" && cluster.pass(150), client);
    await varve.send("jobs", numbered(20));
    await until(() => jobs.length === 20);
    const last = { value: "in time", jobOptions: { expiresInMs: 5_000 } };
    await varve.send("jobs", [
      { value: "slow" },
      { value: "expires while prefetched", jobOptions: { expiresInMs: 100 } },
      last,
    ]);
    await cluster.pass(60);
    expect((await details()).locked).toBe(3);
    await until(async () => (await details()).depth === 0);
    expect([texts(jobs.slice(20)), (await details()).expired]).toEqual([["slow", "in time"], 1]);
  }),
);
