// De-duplication by job id: across partitions, backlogs, failovers, resets and wrong clocks.

import { expect, test } from "vitest";
import { inJobWorld } from "./job-world.ts";

const window = (ms: number) => ({ "share.deduplication.window.ms": ms });

test("an id runs once in any partition, also in an added one and from a plain header", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    await work();
    const first = await run(varve.send("t", { value: "first", partition: 0 }, { jobId: "a" }));
    await cluster.pass(500);
    await run(varve.admin.createPartitions("t", 4));
    const second = await run(varve.send("t", { value: "second", partition: 3 }, { jobId: "a" }));
    await run(varve.send("t", { value: "third", partition: 1, headers: { "varve.job.id": "a" } }));
    await run(
      varve.send(
        "t",
        [0, 1].map((at) => ({ value: `b${at}`, partition: 2, jobOptions: { jobId: "b" } })),
      ),
    );
    await cluster.pass(5_000);

    expect(ran).toEqual(["first", "b0"]);
    expect(await run(varve.job("g", second).status())).toMatchObject({
      state: "deduplicated",
      duplicateOf: { topic: "t", partition: 0, offset: first.offset },
    });
    const { partitions } = await run(varve.admin.queues.describe("g"));
    expect(partitions.map(({ status }) => status?.deduplicated)).toEqual([0, 1, 1, 1]);
  }));

test("an id is taken while its job is unfinished or within the window, and free afterwards", () =>
  inJobWorld({ queue: window(2_000) }, async ({ cluster, varve, run, work, ran }) => {
    await work();
    const send = (value: string, options = {}) => run(varve.send("t", { value }, { jobId: "a", ...options }));
    await send("delayed", { delayMs: 6_000 });
    await cluster.pass(4_000);
    await send("while unfinished");
    await cluster.pass(3_000);
    await send("after both");
    await cluster.pass(1_000);
    await send("within the window");
    await cluster.pass(1_500);
    await send("after the window");
    await cluster.pass(500);
    expect(ran).toEqual(["delayed", "after both", "after the window"]);
  }));

test("the window lies between the sends, however late the queue reads them", () =>
  inJobWorld({ queue: window(10_000) }, async ({ cluster, varve, run, work, ran }) => {
    const stop = await work();
    const send = (value: string, jobId: string) => run(varve.send("t", { value, partition: 0 }, { jobId }));
    await send("a", "a");
    await send("b", "b");
    await cluster.pass(500);
    await stop();
    // An open transaction keeps the queue from reading what follows.
    const committed = Promise.withResolvers<void>();
    const transaction = varve.transaction(
      (tx) => tx.send("t", { value: "tx", partition: 0 }).then(() => committed.promise),
      {
        timeoutMs: 600_000,
      },
    );
    await cluster.pass(1_000);
    await send("a within the window", "a");
    await cluster.pass(11_000);
    await send("b after the window", "b");
    await cluster.pass(200_000);
    committed.resolve();
    await run(transaction);
    await work();
    await cluster.pass(2_000);
    expect(ran).toEqual(["a", "b", "tx", "b after the window"]);
  }));

test("timestamps from a wrong clock neither let a duplicate through nor keep an id taken", () =>
  inJobWorld({ queue: window(5_000) }, async ({ cluster, varve, run, work, ran }) => {
    await work();
    const start = await run(varve.send("t", { value: "start" }, { jobId: "start" }));
    await cluster.pass(6_000);
    const sendAll = async (round: string) => {
      for (const [jobId, timestamp] of [
        ["past", 1_000],
        ["future", start.timestamp + 3_000_000],
      ] as const)
        await run(varve.send("t", { value: `${jobId} ${round}`, partition: 0, timestamp }, { jobId }));
      await cluster.pass(1_000);
    };
    await sendAll("1");
    await sendAll("2");
    await run(varve.send("t", { value: "true clock" }, { jobId: "future" }));
    await cluster.pass(5_000);
    await sendAll("3");
    expect(ran).toEqual(["start", "past 1", "future 1", "past 3", "future 3"]);
  }));

test("a job that never ran frees its id: cancelled, purged, expired or deleted", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    const send = (jobId: string, partition: number, options = {}) =>
      run(varve.send("t", { value: "old", partition }, { jobId, delayMs: 3_600_000, ...options }));
    const ids = ["cancelled", "expired", "purged", "deleted"];
    const stateOf = async (jobId: string) => (await run(varve.job("g", jobId).status())).state;
    await send("cancelled", 0);
    await send("expired", 0, { delayMs: undefined, expiresInMs: 1_000 });
    await send("purged", 1);
    await send("deleted", 2);
    expect(await run(varve.job("g", "cancelled").cancel())).toEqual({ changed: true, outcome: "cancelled" });
    await run(varve.admin.queues.purge("g", { partitions: [1] }));
    await run(varve.admin.deleteRecords("t", [{ partition: 2 }]));
    await cluster.pass(1_000);
    const states = [];
    for (const jobId of ids) states.push(await stateOf(jobId));
    expect(states).toEqual(["cancelled", "expired", "removed", "removed"]);

    await work();
    await run(
      varve.send(
        "t",
        ids.map((jobId) => ({ value: jobId, partition: 0, jobOptions: { jobId } })),
      ),
    );
    await cluster.pass(1_000);
    expect(ran).toEqual(ids);
  }));

test("a deleted queue forgets its ids, so its successor runs each job once", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    const stop = await work();
    await run(
      varve.send(
        "t",
        ["a", "b", "a"].map((jobId) => ({ value: jobId, partition: 0, jobOptions: { jobId } })),
      ),
    );
    await cluster.pass(500);
    await stop();
    await run(varve.admin.queues.delete("g"));
    await work();
    await cluster.pass(500);
    expect(ran).toEqual(["a", "b", "a", "b"]);
  }));

test("a redriven dead letter runs again, and takes over its id and its receipt", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    await work((job) => (ran.length === 1 ? job.reject("no such customer") : "fixed"));
    const receipt = await run(varve.send("t", { value: "x" }, { jobId: "a", keepResult: true }));
    const job = varve.job("g", receipt);
    await expect(run(job.result())).rejects.toThrow(
      '(id "a") of queue g was dead-lettered after 1 delivery: no such customer',
    );
    await run(varve.send("t", { value: "duplicate" }, { jobId: "a" }));
    await cluster.pass(200);
    expect(await run(job.retry())).toEqual({ changed: true, outcome: "redriven" });
    expect(await run(job.result())).toBe("fixed");
    expect(await run(varve.job("g", "a").status())).toMatchObject({ state: "accepted", result: "fixed" });
    expect(ran).toEqual(["x", "x"]);
  }));

test("a malformed id dead-letters its job", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, ran }) => {
    await work();
    await run(varve.send("t", { value: "x", headers: { "varve.job.id": "a".repeat(256) } }));
    await cluster.pass(1_000);
    const letters = await run(varve.admin.queues.peek("g", { deadLetters: true }));
    expect([ran, letters.map(({ error }) => error)]).toEqual([[], ["varve.job.id has 256 bytes, not 1 to 255"]]);
  }));

test("ids and results outlast the coordinator, and then a power failure of all brokers", () =>
  inJobWorld({ brokers: 3 }, async ({ cluster, varve, run, work, ran, coordinator }) => {
    await work((job) => job.text().toUpperCase());
    const send = (value: string, partition: number, options = {}) =>
      run(varve.send("t", { value, partition }, { jobId: value, keepResult: true, ...options }));
    await run(varve.job("g", await send("done", 0)).result());
    const waiting = varve.job("g", await send("later", 1, { delayMs: 3_000 })).result();
    await cluster.pass(500);
    const first = await coordinator();
    cluster.kill(first, "power");
    expect(await run(varve.job("g", await send("done", 1)).result())).toBe("DONE");
    expect(await run(waiting)).toBe("LATER");

    for (const node of [1, 2, 3]) if (node !== first) cluster.kill(node, "power");
    await Promise.all([1, 2, 3].map((node) => cluster.restart(node)));
    expect(await run(varve.job("g", await send("later", 2)).result())).toBe("LATER");
    expect(ran).toEqual(["done", "later"]);
  }));
