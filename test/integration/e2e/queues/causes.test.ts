// A queue that waits or fails names the cause: to its workers, in its description and in health.

import { JobQueue } from "@varve/coordinators";
import { expect, test, vi } from "vitest";
import { numbered, scenario } from "./fixture.ts";

test("without onError, the first failure is one warning, and the dead letter keeps name, stack and cause", () =>
  scenario({}, async ({ cluster, varve, work, until, read, details, findings, warnings }) => {
    await varve.send("jobs", numbered(6));
    work({ retry: { attempts: 1 } }, function charge() {
      throw new TypeError("no card", { cause: new RangeError("the vault is closed") });
    });
    await cluster.pass(6_000);
    await until(async () => (await read("dlq.g")).length === 6);
    expect(warnings).toEqual([
      expect.stringMatching(/^queue g: the handler failed on jobs-0 offset 0\..*onError.*\nTypeError: no card/s),
    ]);
    const [letter] = await read("dlq.g");
    expect(letter!.header("varve.dlq.error")).toBe("no card");
    expect(letter!.header("varve.dlq.stack")).toMatch(
      /^TypeError: no card\n {4}at charge .*\nCaused by: RangeError: the vault is closed\n/s,
    );
    expect(await details()).toMatchObject({
      deadLettered: 6,
      lastError: "no card",
      problems: [{ kind: "failing-jobs" }],
    });
    expect(await findings()).toEqual(["queue-failing-jobs"]);
  }));

test("a deleted dead-letter topic is named, and a worker creates it again", () =>
  scenario({}, async ({ cluster, varve, work, prepare, until, read, details, findings }) => {
    await prepare({ orderBy: "key" });
    await varve.admin.deleteTopic("dlq.g");
    await varve.send(
      "jobs",
      ["first", "second"].map((value) => ({ key: "k", value })),
    );
    await cluster.pass(6_000);
    expect((await details()).problems).toMatchObject([
      { what: expect.stringContaining("dlq.g of queue g does not exist") },
    ]);
    expect(await findings()).toEqual(["queue-dead-letters"]);
    const { jobs } = work({}, (job) => job.offset === 0 && job.reject());
    await until(() => jobs.length === 2);
    expect((await read("dlq.g")).map((letter) => letter.text())).toEqual(["first"]);
    expect((await details()).problems).toEqual([]);
  }));

test("jobs behind an open transaction count as depth, and their worker says what it waits for", () =>
  scenario({}, async ({ cluster, varve, work, until, details, warnings }) => {
    const { run, jobs } = work();
    await run.ready();
    const open = varve.transaction(async (tx) => {
      await tx.send("jobs", { value: "slow" });
      await varve.send("jobs", numbered(3));
      await cluster.pass(25_000);
    });
    await cluster.pass(22_000);
    const status = await details();
    expect(status).toMatchObject({ depth: 4, heldBack: 4, problems: [{ kind: "open-transaction" }] });
    expect(status.oldestAgeMs).toBeGreaterThan(15_000);
    expect(warnings).toEqual([expect.stringMatching(/open transaction .* queue g in jobs-0 .*varve txn abort/)]);
    await open;
    await until(() => jobs.length === 4);
  }));

test("a worker says that it waits for the queue's state to have enough replicas", () =>
  scenario({ brokers: 3, config: { "share.coordinator.state.topic.replication.factor": 2 } }, async (fixture) => {
    const { cluster, varve, work, warnings } = fixture;
    await work().run.ready();
    await cluster.stop((await varve.admin.describeTopic("__share_group_state")).partitions[0]!.replicas[1]!);
    await varve.send("jobs", { value: "a" });
    await cluster.pass(30_000);
    expect(warnings).toEqual([
      expect.stringMatching(/^a worker of queue g is waiting for jobs of jobs .*min\.insync\.replicas/),
    ]);
  }));

test("a worker is told that another holds all locks and finishes nothing", () =>
  scenario({}, async ({ cluster, varve, work, until, findings, warnings }) => {
    await varve.admin.queues.configure("g", { set: { "share.partition.max.record.locks": 3 } });
    await varve.send("jobs", numbered(5));
    const { jobs } = work({ concurrency: 3 }, () => cluster.pass(30_000));
    await until(() => jobs.length === 3);
    await cluster.pass(20_000);
    expect([await findings(), warnings]).toEqual([
      ["queue-lock-limit"],
      [expect.stringContaining("share.partition.max.record.locks")],
    ]);
  }));

test("health and workers report a full window of the rate limit per key", () =>
  scenario({}, async ({ cluster, varve, work, findings, warnings }) => {
    // Filling the window takes a million deliveries.
    using _full = vi.spyOn(JobQueue.prototype, "isKeyWindowFull", "get").mockReturnValue(true);
    await work().run.ready();
    await varve.send("jobs", { value: "a" });
    await cluster.pass(20_000);
    expect(await findings()).toEqual(["queue-key-window"]);
    expect(warnings).toEqual([expect.stringContaining("share.key.rate.limit.interval.ms")]);
  }));

test("a failure that ready() reports is no unhandled rejection", () =>
  scenario({}, async ({ cluster, varve }) => {
    const unhandled: unknown[] = [];
    const note = (error: unknown) => unhandled.push(error);
    process.on("unhandledRejection", note);
    await expect(varve.work("jobs", { group: "mail:send" }, () => {}).ready()).rejects.toMatchObject({
      code: "INVALID_CONFIG",
    });
    await cluster.pass(100);
    await new Promise((resolve) => setImmediate(resolve));
    process.off("unhandledRejection", note);
    expect(unhandled).toEqual([]);
  }));

test("a handler that throws gets one warning if its queue has neither a backoff nor a delivery limit", () =>
  scenario({}, async ({ varve, work, until, warnings }) => {
    const set = { "share.retry.backoff.ms": "0", "share.delivery.count.limit": "-1" };
    await varve.admin.queues.configure("g", { set });
    await varve.send("jobs", { value: "a" });
    let runs = 0;
    work({ onError() {} }, () => {
      if (++runs < 3) throw new Error("failed");
    });
    await until(() => runs === 3);
    expect(warnings).toEqual([expect.stringContaining("no backoff and no delivery limit")]);
  }));
