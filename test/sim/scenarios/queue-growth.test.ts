// An ordered queue keeps each key's order when its topic gains partitions.

import { queueLimits } from "@varve/coordinators";
import { murmur2 } from "@varve/record";
import { startCluster } from "@varve/testing";
import { expect, onTestFinished, test } from "vitest";

const placeOf = (key: string, count: number) => (murmur2(new TextEncoder().encode(key)) & 0x7fff_ffff) % count;
const keysOf = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);
/** Keys that are in the partition `places[count]` while the topic has `count` partitions. */
const keysIn = (places: Record<number, number>) =>
  keysOf(2_000).filter((key) => Object.entries(places).every(([count, place]) => placeOf(key, +count) === place));

async function startWorld({
  brokers = 1,
  partitions = 1,
  replicationFactor = brokers,
  orderBy = "key",
  seed = 1,
} = {}) {
  const config = { "share.coordinator.state.topic.num.partitions": 1 };
  const cluster = await startCluster({ brokers, clock: "virtual", seed, config });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const run = <T>(promise: Promise<T>) => cluster.run(promise);
  const varve = await cluster.connect({ onWarning() {} });
  const ran: string[] = [];
  const gates = new Map<string, PromiseWithResolvers<void>>();
  const work = async (handler = (_job) => {}, options = {}) => {
    const worker = varve.work("t", { group: "g", orderBy, concurrency: 8, onError() {}, ...options }, async (job) => {
      ran.push(job.text());
      await gates.get(job.text())?.promise;
      return handler(job);
    });
    await run(worker.ready());
    return () => {
      worker.close();
      return run(worker);
    };
  };
  await run(varve.admin.createTopic({ name: "t", partitions, replicationFactor }));
  await (await work())();
  return {
    cluster,
    varve,
    run,
    ran,
    work,
    /** Sends a job with the value "KEY/STEP" for each key. */
    send: (keys: string[], step: number, { delayMs, priority, ...fields } = {}) =>
      run(
        Promise.all(
          keys.map((key) => varve.send("t", { key, value: `${key}/${step}`, ...fields }, { delayMs, priority })),
        ),
      ),
    grow: (count: number) => run(varve.admin.createPartitions("t", count)),
    /** Keeps the handler of a job running until the result is called. */
    hold(value: string) {
      gates.set(value, Promise.withResolvers());
      return gates.get(value).resolve;
    },
    stepsOf: (key: string) => ran.filter((value) => value.startsWith(`${key}/`)).map((value) => +value.split("/")[1]),
    problems: async () =>
      (await run(varve.admin.queues.describe("g"))).partitions.flatMap(({ status }) => status?.problems ?? []),
  };
}

function limit(limits: Partial<typeof queueLimits>) {
  const before = { ...queueLimits };
  Object.assign(queueLimits, limits);
  onTestFinished(() => void Object.assign(queueLimits, before));
}

test("a moved key waits for its own running job only, and the wait is named", async () => {
  const { cluster, varve, run, ran, work, send, grow, hold, stepsOf, problems } = await startWorld();
  const [slow, other, fresh] = keysIn({ 2: 1 });
  const [staying] = keysIn({ 2: 0 });
  const finish = hold(`${slow}/0`);
  await work();
  await send([slow, other, staying], 0);
  await grow(2);
  const [receipt] = await send([slow, other, fresh, staying], 1);
  await send([slow], 2);
  await cluster.pass(5_000);
  expect(ran.slice(3).sort()).toEqual([`${other}/1`, `${fresh}/1`, `${staying}/1`].sort());
  expect(await run(varve.job("g", receipt).status())).toMatchObject({ state: "blocked", awaitedPartition: 0 });
  expect(await problems()).toMatchObject([{ kind: "moved-keys", what: expect.stringMatching(/in t-1 wait.* in t-0/) }]);
  const findings = async () => (await run(varve.admin.describeHealth())).findings.map(({ kind }) => kind);
  expect(await findings()).toEqual([]);
  await cluster.pass(310_000);
  expect(await findings()).toContain("queue-moved-keys-overdue");
  finish();
  await cluster.pass(2_000);
  expect(stepsOf(slow)).toEqual([0, 1, 2]);
  expect(await problems()).toEqual([]);
});

test("an unordered queue does not wait", async () => {
  const { cluster, work, send, grow, hold, stepsOf } = await startWorld({ orderBy: "none" });
  const [key] = keysIn({ 2: 1 });
  hold(`${key}/0`);
  await work();
  await send([key], 0);
  await grow(2);
  await send([key], 1);
  await cluster.pass(5_000);
  expect(stepsOf(key)).toEqual([0, 1]);
});

test("a delayed job holds its moved key only once it is due", async () => {
  const { cluster, work, send, grow, hold, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  const finish = hold(`${key}/0`);
  await work();
  await send([key], 0, { delayMs: 60_000 });
  await grow(2);
  await send([key], 1);
  await cluster.pass(61_000);
  await send([key], 2);
  await cluster.pass(5_000);
  expect(stepsOf(key)).toEqual([1, 0]);
  finish();
  await cluster.pass(2_000);
  expect(stepsOf(key)).toEqual([1, 0, 2]);
});

test("a delayed job waits for the job that runs in its key's new partition, each time", async () => {
  const { cluster, work, send, grow, hold, stepsOf, problems } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  await work();
  await send([key], 0, { delayMs: 60_000 });
  await send([key], 1, { delayMs: 120_000 });
  await grow(2);
  for (const [step, before, after] of [
    [2, [2], [2, 0]],
    [3, [2, 0, 3], [2, 0, 3, 1]],
  ]) {
    const finish = hold(`${key}/${step}`);
    await send([key], step);
    await cluster.pass(62_000);
    expect(stepsOf(key)).toEqual(before);
    expect(await problems()).toMatchObject([{ what: expect.stringMatching(/in t-0 wait for started jobs in t-1/) }]);
    finish();
    await cluster.pass(2_000);
    expect(stepsOf(key)).toEqual(after);
  }
});

test("a delayed job waits for the retries of a job in its key's new partition", async () => {
  const { cluster, work, send, grow, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  const failTwice = () => (stepsOf(key).length < 3 ? Promise.reject(new Error("no")) : undefined);
  await work(failTwice, { retry: { backoffMs: 20_000 } });
  await send([key], 0, { delayMs: 5_000 });
  await grow(2);
  await send([key], 1);
  await send([key], 2);
  await cluster.pass(120_000);
  expect(stepsOf(key)).toEqual([1, 1, 1, 0, 2]);
});

test("a delayed job and a postponed job of its key do not wait for each other", async () => {
  const { cluster, work, send, grow, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  await work((job) => (stepsOf(key).length === 1 ? job.postpone({ delayMs: 20_000 }) : undefined));
  await send([key], 0, { delayMs: 5_000 });
  await grow(2);
  await send([key], 1);
  await cluster.pass(15_000);
  expect(stepsOf(key)).toEqual([1]);
  await cluster.pass(15_000);
  expect(stepsOf(key).sort()).toEqual([0, 1, 1]);
});

test("a job that is made due early holds its moved key at once", async () => {
  const { cluster, varve, run, work, send, grow, hold, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  const finish = hold(`${key}/0`);
  await work();
  const [receipt] = await send([key], 0, { delayMs: 3_600_000 });
  await grow(2);
  await send([key], 1);
  await cluster.pass(5_000);
  await run(varve.job("g", receipt).retry());
  await cluster.pass(2_000);
  await send([key], 2);
  await cluster.pass(5_000);
  expect(stepsOf(key)).toEqual([1, 0]);
  finish();
  await cluster.pass(2_000);
  expect(stepsOf(key)).toEqual([1, 0, 2]);
});

test("a parent waits for the job that runs in its key's new partition", async () => {
  const { cluster, varve, run, ran, work, send, grow, hold } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  const [finishChild, finish] = [hold('"child"'), hold(`${key}/1`)];
  await work(undefined, { group: "t" });
  await run(varve.queue("t").addFlow({ name: "a", key, data: "parent", children: [{ name: "a", data: "child" }] }));
  await grow(2);
  await send([key], 1);
  await cluster.pass(2_000);
  finishChild();
  await cluster.pass(10_000);
  expect(ran).toEqual(['"child"', `${key}/1`]);
  finish();
  await cluster.pass(2_000);
  expect(ran.at(-1)).toBe('"parent"');
});

test("a backlog from before a growth does not wait for a new partition that is down", async () => {
  const { cluster, varve, run, work, send, grow, hold, stepsOf } = await startWorld({
    brokers: 3,
    replicationFactor: 1,
  });
  const keys = keysOf(20);
  const finish = hold("k0/0");
  await work(undefined, { concurrency: 1, prefetch: 0 });
  await send(keys, 0);
  await grow(3);
  const leaders = (await run(varve.admin.describeTopic("t"))).partitions.map(({ leader }) => leader);
  cluster.kill(leaders.find((leader) => leader !== leaders[0]));
  await cluster.pass(20_000);
  finish();
  await cluster.pass(20_000);
  for (const key of keys) expect(stepsOf(key)).toEqual([0]);
});

test("a job that waits for its retry holds its moved key", async () => {
  const { cluster, work, send, grow, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  await work((job) => (stepsOf(key).length === 1 ? job.postpone({ delayMs: 3_600_000 }) : undefined));
  await send([key], 0);
  await grow(2);
  await send([key], 1);
  await cluster.pass(3_605_000);
  expect(stepsOf(key)).toEqual([0, 0, 1]);
});

test("a paused key stays paused after it has moved, and holds up no other", async () => {
  const { cluster, varve, run, ran, work, send, grow, stepsOf } = await startWorld();
  const [paused, other] = keysIn({ 2: 1 });
  await run(varve.admin.queues.pauseKey("g", paused));
  await send([paused, other], 0);
  await send([paused], 1);
  await grow(2);
  await send([paused, other], 2);
  await work();
  await cluster.pass(5_000);
  expect(ran).toEqual([`${other}/0`, `${other}/2`]);
  await run(varve.admin.queues.resumeKey("g", paused));
  await cluster.pass(2_000);
  expect(stepsOf(paused)).toEqual([0, 1, 2]);
});

test("deleted records count as finished", async () => {
  const { cluster, varve, run, work, send, grow, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  await work((job) => (job.partition === 0 ? job.postpone({ delayMs: 3_600_000 }) : undefined));
  await send([key], 0);
  await grow(2);
  await send([key], 1);
  await cluster.pass(5_000);
  expect(stepsOf(key)).toEqual([0]);
  await run(varve.admin.deleteRecords("t", [{ partition: 0, before: 1 }]));
  await cluster.pass(2_000);
  expect(stepsOf(key)).toEqual([0, 1]);
});

test("a key that returns to its partition keeps its order, also behind an urgent job", async () => {
  const { cluster, work, send, grow, stepsOf } = await startWorld({ partitions: 2 });
  const [key] = keysIn({ 2: 0, 3: 1, 4: 0 });
  for (const step of [0, 1, 2]) await send([key], step);
  await grow(3);
  await send([key], 3);
  await grow(4);
  await send([key], 4, { priority: 5 });
  await send([key], 5);
  await work();
  await cluster.pass(10_000);
  expect(stepsOf(key)).toEqual([0, 1, 2, 3, 4, 5]);
});

test("a job with an explicit partition does not overtake a waiting job of its key there", async () => {
  const { cluster, work, send, grow, hold, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1, 3: 2 });
  const finish = hold(`${key}/0`);
  await send([key], 0);
  await grow(2);
  await send([key], 1);
  await grow(3);
  await send([key], 2, { partition: 1 });
  await work();
  await cluster.pass(5_000);
  expect(stepsOf(key)).toEqual([0]);
  finish();
  await cluster.pass(2_000);
  expect(stepsOf(key)).toEqual([0, 1, 2]);
});

test("a backlog beyond the limits stays in the log, and then runs in order", async () => {
  limit({ awaitedKeysMax: 20, formerReadyJobsMax: 20 });
  const { cluster, varve, run, ran, work, send, grow, hold, stepsOf } = await startWorld();
  const keys = keysIn({ 2: 1 }).slice(0, 200);
  const large = { headers: { padding: "x".repeat(20_000) } };
  await send(keys, 0, large);
  await grow(2);
  await send(keys, 1, large);
  const finishes = keys.map((key) => hold(`${key}/0`));
  await work();
  await cluster.pass(5_000);
  const { blocked } = (await run(varve.admin.queues.describe("g"))).partitions[1].status;
  expect(blocked).toBeGreaterThan(0);
  expect(blocked).toBeLessThan(100);
  for (const finish of finishes) finish();
  await cluster.pass(20_000);
  expect(ran.length).toBe(400);
  for (const key of keys) expect(stepsOf(key)).toEqual([0, 1]);
});

test("a redriven job follows its key", async () => {
  const { cluster, varve, run, work, send, grow, hold, stepsOf } = await startWorld();
  const [key] = keysIn({ 2: 1 });
  const finish = hold(`${key}/1`);
  await work((job) => (stepsOf(key).length === 1 ? job.reject("no") : undefined));
  await send([key], 0);
  await cluster.pass(2_000);
  await grow(2);
  await send([key], 1);
  await cluster.pass(5_000);
  await run(varve.admin.queues.redrive("g"));
  await cluster.pass(5_000);
  expect(stepsOf(key)).toEqual([0, 1]);
  finish();
  await cluster.pass(2_000);
  expect(stepsOf(key)).toEqual([0, 1, 0]);
});

test.each([
  ["holds up the keys that came from it", false],
  ["holds up no key once it is finished", true],
])("a partition that is down %s", async (_, isFinished) => {
  const world = await startWorld({ brokers: 3, partitions: 3, replicationFactor: 1 });
  const { cluster, varve, run, work, send, grow, stepsOf, problems } = world;
  await work((job) => (isFinished || !job.text().endsWith("/0") ? undefined : job.postpone({ delayMs: 3_600_000 })));
  await send(keysOf(20), 0);
  await grow(7);
  await cluster.pass(5_000);
  const leaders = (await run(varve.admin.describeTopic("t"))).partitions.map(({ leader }) => leader);
  const place = leaders.findLastIndex((leader) => leader !== leaders[0]);
  const [, moved] = keysIn({ 3: 0, 7: place }).reverse();
  const [, unaffected] = keysIn({ 3: 1, 7: place }).reverse();
  cluster.kill(leaders[0]);
  await cluster.pass(20_000);
  await send([moved, unaffected], 1);
  await cluster.pass(20_000);
  expect(stepsOf(unaffected)).toEqual([1]);
  expect(stepsOf(moved)).toEqual(isFinished ? [1] : []);
  if (isFinished) return;
  expect(await problems()).toMatchObject([{ kind: "moved-keys", next: expect.stringContaining("cannot tell") }]);
  await cluster.restart(leaders[0]);
  await cluster.pass(20_000);
  expect(stepsOf(moved)).toEqual([1]);
});

test("a growth repeats no running job", async () => {
  const { cluster, ran, work, send, grow, hold } = await startWorld({ brokers: 3 });
  await work();
  await work();
  const keys = keysOf(6);
  const finishes = keys.map((key) => hold(`${key}/0`));
  for (const key of keys) await send([key], 0);
  await grow(3);
  await send(keysOf(12).slice(6), 0);
  await cluster.pass(4_000);
  expect(ran.length).toBe(12);
  await cluster.pass(120_000);
  for (const finish of finishes) finish();
  await cluster.pass(120_000);
  expect(ran.length).toBe(12);
});

test.each([1, 2, 3])("keys stay in order through growths and failovers under load (seed %i)", async (seed) => {
  const { cluster, varve, run, work, send, grow, stepsOf } = await startWorld({ brokers: 3, partitions: 2, seed });
  const keys = keysOf(30);
  const handler = () => new Promise((resolve) => varve.raw.ports.clock.setTimer(400, resolve));
  await work(handler, { concurrency: 3 });
  await work(handler, { concurrency: 3 });
  const counts = { 4: 3, 8: 4, 12: 9 };
  for (let step = 0; step < 20; step += 1) {
    if (step in counts) await grow(counts[step]);
    await send(keys, step);
    await cluster.pass(300);
    if (step !== 9 && step !== 14) continue;
    const { partitions } = await run(varve.admin.describeTopic(step === 9 ? "t" : "__share_group_state"));
    const { leader } = partitions[seed % partitions.length];
    cluster.kill(leader);
    await cluster.pass(12_000);
    await cluster.restart(leader);
  }
  await cluster.pass(180_000);
  const steps = Array.from({ length: 20 }, (_, step) => step);
  for (const key of keys) expect(stepsOf(key).filter((step, at, all) => step !== all[at - 1])).toEqual(steps);
});
