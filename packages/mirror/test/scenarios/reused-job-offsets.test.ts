// Clients that outlive the loss of a topic's tail: the job "bob" gets the offset of the discarded job "alice".

import type { AddedJob } from "@varve/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { twoSiteWorld } from "./world.ts";

/** The standby has been promoted, so what `queue` gets from now on is lost at `switchBack`. */
async function diverged(prepare = async (_queue, _site) => {}) {
  const sites = twoSiteWorld();
  const { run, world } = sites;
  const [old, promoted] = [await sites.site("a", { nodes: 3 }), await sites.site("b")];
  const queue = old.varve.queue("q");
  const kept = await run(queue.add("x", "kept", { delayMs: 3_600_000 }));
  await run(prepare(queue, old));
  await run(promoted.mirrors.create({ name: "dr", from: old.url }));
  await world.runFor(8_000);
  await run(promoted.mirrors.promote("dr", { force: true }));
  async function switchBack(add = (other) => other.add("x", "bob")) {
    await world.runFor(1_000);
    const { position } = await run(add(promoted.varve.queue("q")));
    await run(old.mirrors.create({ name: "back", from: promoted.url, discard: true }));
    await world.runFor(8_000);
    await run(old.mirrors.promote("back"));
    await world.runFor(5_000);
    return queue.job(position);
  }
  return { ...sites, promoted, varve: old.varve, queue, kept, switchBack };
}

test.each(["returns", "throws"])("a lost job's handler that %s leaves the job at its offset alone", async (ending) => {
  using sites = await diverged();
  const { run, world, queue } = sites;
  const gates = { alice: Promise.withResolvers<void>(), bob: Promise.withResolvers<void>() };
  const started = [];
  const x = async (job) => {
    started.push(job.data);
    await gates[job.data].promise;
    job.progress(job.data);
    job.log(job.data);
    if (job.data === "alice" && ending === "throws") throw new Error("aborted");
    return job.data;
  };
  queue.work({ x }, { concurrency: 2 });
  await run(queue.add("x", "alice"));
  const bob = await sites.switchBack();
  await sites.eventually(() => expect(started).toEqual(["alice", "bob"]));
  gates.alice.resolve();
  await world.runFor(10_000);
  expect(started).toEqual(["alice", "bob"]);
  expect(await run(bob.status())).toMatchObject({ state: "locked", deliveryCount: 1, progress: undefined });
  gates.bob.resolve();
  await world.runFor(1_000);
  expect(await run(bob.status())).toMatchObject({ state: "accepted", log: [expect.stringContaining("bob")] });
});

test("a raw accept of a lost job does not pass for a late accept of the job at its offset", async () => {
  using sites = await diverged();
  const { run, world, queue, varve } = sites;
  const take = () => run(varve.raw.jobs.take("q", "q", { limit: 1, waitMs: 5_000, from: "earliest", lockMs: 1_000 }));
  await run(queue.add("x", "alice"));
  const [alice] = await take();
  await sites.switchBack();
  const [bob] = await take();
  await world.runFor(5_000);
  const accept = ({ location }) => run(varve.raw.jobs.acknowledge("q", [location], { kind: "accept" }));
  expect(await accept(alice)).toMatchObject([{ code: "INVALID_RECORD_STATE" }]);
  expect(await accept(bob)).toEqual([undefined]);
});

test.each(["handle", "receipt", "saved ref"])("a lost job's %s does not reach the job at its offset", async (form) => {
  using sites = await diverged();
  const { run, world, queue, varve, kept } = sites;
  const sent = await run(form === "receipt" ? varve.send("q", { value: "alice" }) : queue.add("x", "alice"));
  const alice = form === "handle" ? sent : varve.job("q", JSON.parse(JSON.stringify(sent.ref ?? sent)));
  const bob = await sites.switchBack();
  expect(await run(alice.cancel())).toEqual({ changed: false, outcome: "unknown" });
  expect(await run(bob.status())).toMatchObject({ state: "ready" });
  queue.work({ x: (job) => job.reject("bad") });
  await world.runFor(5_000);
  expect(await run(alice.status())).toMatchObject({ state: "unknown" });
  expect(await run(alice.retry())).toEqual({ changed: false, outcome: "unknown" });
  expect(await run(alice.discard())).toEqual({ changed: false, outcome: "unknown" });
  expect(await run(bob.status())).toMatchObject({ state: "deadLettered" });
  expect(await run(kept.cancel())).toEqual({ changed: true, outcome: "cancelled" });
});

test.each(["ends", "waits"])("a waiting result() of a lost job fails if the job at its offset %s", async (other) => {
  using sites = await diverged();
  const { run, queue, kept } = sites;
  const alice = await run(queue.add("x", "alice"));
  const [lostResult, keptResult] = [alice, kept].map((job) => job.result().catch((error) => error));
  await sites.switchBack();
  if (other === "ends") queue.work({ x: (job) => job.data });
  expect(await run(lostResult)).toMatchObject({ name: "JobError", state: "unknown" });
  queue.work({ x: (job) => job.data });
  await run(kept.retry());
  expect(await run(keptResult)).toBe("kept");
});

const flowOf = (data: string) => ({ name: "parent", data, children: [{ name: "x", data }] });

test.each(["ref", "receipt", "saved receipt"])(
  "a lost job's %s does not reach a job with the same timestamp",
  async (form) => {
    using sites = await diverged();
    const { run, queue, promoted, varve } = sites;
    const sent =
      form === "ref" ? (await run(queue.add("x", "alice"))).ref : await run(varve.send("q", { value: "alice" }));
    const ref = form === "receipt" ? sent : JSON.parse(JSON.stringify(sent));
    await sites.switchBack(async () => ({
      position: await promoted.varve.send("q", { value: "bob", timestamp: ref.timestamp }),
    }));
    expect(await run(queue.job(ref).cancel())).toEqual({ changed: false, outcome: "unknown" });
  },
);

test("a lost job does not get the result of a job whose record is deleted", async () => {
  using sites = await diverged();
  const { run, queue, varve } = sites;
  const alice = await run(queue.add("x", "alice"));
  const bob = await sites.switchBack();
  queue.work({ x: (job) => job.data });
  expect(await run(bob.result())).toBe("bob");
  await run(varve.admin.deleteRecords("q", [{ partition: 0, before: 2 }]));
  await expect(run(alice.result())).rejects.toMatchObject({ state: "unknown" });
});

test("with LogAppendTime, a lost job does not reach a flow at its offset", async () => {
  using sites = await diverged((_, { admin }) =>
    admin.alterConfigs("q", { set: { "message.timestamp.type": "LogAppendTime" } }),
  );
  const { run, queue, varve } = sites;
  const lost = [await run(queue.add("x", "alice")), varve.job("q", await run(varve.send("q", { value: "amy" })))];
  await sites.switchBack((other) => other.addFlow(flowOf("bob")));
  for (const job of lost) expect(await run(job.status())).toMatchObject({ state: "unknown" });
  // A client's jobs, flows and records share one sequence, so its next write reports the lost ones.
  await expect(run(queue.addFlow(flowOf("carol")))).rejects.toMatchObject({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" });
  const { children } = await run(queue.addFlow(flowOf("carol")));
  expect(await run(children[0].status())).toMatchObject({ state: "ready" });
});

test("a lost parent does not get the results of another flow's children", async () => {
  using sites = await diverged();
  const { run, queue } = sites;
  const parents = [];
  queue.work({ x: (job) => job.data, parent: (job) => new Promise(() => parents.push(job)) }, { concurrency: 3 });
  await run(queue.addFlow(flowOf("alice")));
  await sites.switchBack((other) => other.addFlow(flowOf("bob")));
  await sites.eventually(() => expect(parents).toHaveLength(2));
  // The worker may not have noticed the loss of its lock yet.
  vi.spyOn(parents[0].raw, "signal", "get").mockReturnValue(new AbortController().signal);
  await expect(run(parents[0].children())).rejects.toMatchObject({ state: "unknown" });
  expect(await run(parents[1].children())).toMatchObject([{ result: "bob" }]);
});

test.each(["ends", "waits"])(
  "a result() that follows a lost redrive gets the dead letter if the other job %s",
  async (other) => {
    let alice: AddedJob;
    using sites = await diverged(async (queue) => {
      const stop = new AbortController();
      const working = queue.work({ x: (job) => job.reject("bad") }, { signal: stop.signal });
      alice = await queue.add("x", "alice");
      await alice.result().catch(() => {});
      stop.abort();
      await working.catch(() => {});
    });
    const { run, queue } = sites;
    await run(alice.retry());
    const result = alice.result().catch((error) => error);
    await sites.switchBack();
    if (other === "ends") queue.work({ x: (job) => job.data });
    expect(await run(result)).toMatchObject({ name: "JobError", state: "deadLettered" });
  },
);

test("a cancel that is under way while its job is lost leaves the job at its offset alone", async () => {
  using sites = await diverged();
  const { run, queue } = sites;
  const alice = await run(queue.add("x", "alice"));
  const switched = Promise.withResolvers<void>();
  const JobHandle = sites.varve.job("q", "any").constructor;
  const { locate } = JobHandle;
  const stalled = vi
    .spyOn(JobHandle, "locate")
    .mockImplementation((...call) => locate(...call).finally(() => switched.promise));
  onTestFinished(() => stalled.mockRestore());
  const cancelled = alice.cancel().catch((error) => error);
  const bob = await sites.switchBack();
  switched.resolve();
  expect(await run(cancelled)).toMatchObject({ code: "INVALID_RECORD_STATE" });
  expect(await run(bob.status())).toMatchObject({ state: "ready" });
});

test("a receipt finds its dead letter after a promotion, once the topic has deleted all earlier records", async () => {
  const receipts = [];
  using sites = await diverged(async (_, { varve }) => {
    await varve.admin.createTopic({ name: "mail", partitions: 1 });
    receipts.push(await varve.send("mail", { value: "alice" }));
    for await (const job of varve.work("mail", { group: "mailer" })) return await job.reject("bad");
  });
  const { run, promoted } = sites;
  await run(promoted.varve.send("mail", [{ value: "bob" }, { value: "carol" }]));
  await run(promoted.admin.deleteRecords("mail", [{ partition: 0, before: 2 }]));
  expect(await run(promoted.varve.job("mailer", receipts[0]).retry())).toEqual({ changed: true, outcome: "redriven" });
});
