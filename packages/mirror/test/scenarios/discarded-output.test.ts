// Groups whose output a returning cluster discards: their offsets no longer count that work as done.

import { aggregate, rebuildState } from "@varve/client/state";
import { ClusterError, queueHeaders } from "@varve/model";
import { afterEach, expect, test, vi } from "vitest";
import { PartitionCopy } from "../../src/copying/partition-copy.ts";
import { twoSiteWorld, values } from "./world.ts";

afterEach(() => void vi.restoreAllMocks());

/** Both clusters have the topics `in` and `out`, and only the old one has `own`. The standby is promoted. */
async function afterFailover({ nodes = 1, config = {}, prepare = async (_site) => {} } = {}) {
  const sites = twoSiteWorld();
  const { run, world } = sites;
  const [old, promoted] = [await sites.site("a", { nodes, config }), await sites.site("b", { config })];
  for (const name of ["in", "out"]) await run(old.admin.createTopic({ name, partitions: 1 }));
  await run(old.varve.send("in", values(3)));
  await prepare(old);
  await run(promoted.mirrors.create({ name: "dr", from: old.url }));
  await run(promoted.mirrors.promote("dr"));
  await run(old.admin.createTopic({ name: "own", partitions: 1 }));
  const discard = () => run(old.mirrors.create({ name: "back", from: promoted.url, discard: true }));
  async function switchBack() {
    await discard();
    await run(old.mirrors.promote("back"));
  }
  async function restart() {
    old.machine(1).kill("power");
    await world.runFor(1_000);
    await old.start(1);
  }
  const valuesOf = async (topic: string) => (await old.read(topic)).map(({ value }) => value);
  return { ...sites, old, promoted, discard, switchBack, restart, valuesOf };
}

/** Runs a pipeline that copies its input to `output`, until the input ends. */
async function copy(site, { output = "out", ...options } = {}) {
  const handler = (record, tx) => tx.send(output, { value: record.text() });
  await site.run(Promise.resolve(site.varve.pipeline({ id: "copy", topics: "in", until: "end", ...options }, handler)));
  await site.run(site.sleep(1_000));
}

/** Makes the mirror's reads of the local topic `out` fail from an offset on, and returns the mock that counts them. */
function failOutputReads(firstOffset = 0) {
  const read = vi.fn().mockRejectedValue(new ClusterError("KAFKA_STORAGE_ERROR", "a planned failure"));
  const { verify } = PartitionCopy.prototype;
  vi.spyOn(PartitionCopy.prototype, "verify").mockImplementation(function (...args) {
    const { log } = this;
    if (this.partition.topicName === "out")
      log.read = (from, bytesMax) =>
        (from < firstOffset ? Object.getPrototypeOf(log).read : read).call(log, from, bytesMax);
    return verify.apply(this, args);
  });
  return read;
}

test.each([1, 3])("a pipeline that ran only on the old cluster of %i writes its output again", async (nodes) => {
  using m = await afterFailover({ nodes });
  await m.run(m.old.admin.groups.seek("copy", { offset: 1 }, { topics: ["in"] }));
  await copy(m.old);
  await m.run(m.old.varve.send("in", values(2, "lost")));
  await copy(m.old);
  await m.run(m.promoted.varve.send("in", values(1, "new")));
  await m.switchBack();
  await copy(m.old);
  expect(await m.valuesOf("out")).toEqual(["v1", "v2", "new0"]);
});

test("a pipeline whose input only the old cluster has goes back to the first record that is left", async () => {
  using m = await afterFailover();
  await m.run(m.old.varve.send("own", values(3)));
  await copy(m.old, { topics: "own" });
  await m.run(m.old.admin.deleteRecords("own", [{ partition: 0, before: 1 }]));
  await m.switchBack();
  expect(await m.old.offsetsOf("copy")).toMatchObject([{ offset: 1 }]);
});

test.each([2, 4])("a pipeline goes back although its lost output is deleted below offset %i", async (before) => {
  using m = await afterFailover();
  await copy(m.old);
  await m.run(m.old.admin.deleteRecords("out", [{ partition: 0, before }]));
  await m.switchBack();
  expect(await m.old.offsetsOf("copy")).toMatchObject([{ offset: 0 }]);
});

test("a pipeline keeps its offsets if the source has the output that is deleted here", async () => {
  using m = await afterFailover({ prepare: copy });
  await m.run(m.old.admin.deleteRecords("out", [{ partition: 0, before: 4 }]));
  vi.spyOn(PartitionCopy.prototype, "needsFetch").mockReturnValue(false);
  await m.discard();
  await m.world.runFor(10_000);
  expect(await m.old.offsetsOf("copy")).toMatchObject([{ offset: 3 }]);
});

test("an unreadable tail is discarded in few reads, and its writers go back", async () => {
  using m = await afterFailover();
  await copy(m.old);
  await m.run(m.old.varve.send("out", values(1_000)));
  const read = failOutputReads();
  await m.switchBack();
  expect(read.mock.calls.length).toBeLessThan(100);
  expect(await m.old.offsetsOf("copy")).toMatchObject([{ offset: 0 }]);
});

test("a return that waits for an offline input names it and its group", async () => {
  using m = await afterFailover({ nodes: 3 });
  await m.run(m.old.admin.createTopic({ name: "single", partitions: 1, replicationFactor: 1 }));
  await m.run(m.old.varve.send("single", values(1)));
  await copy(m.old, { topics: "single" });
  const topic = [...m.old.views()[0].metadata.image.topics.values()].find(({ name }) => name === "single");
  m.old.machine(topic.partitions.get(0).leader).kill("power");
  await m.world.runFor(10_000);
  await m.discard();
  await m.world.runFor(15_000);
  expect(JSON.stringify(await m.old.status())).toMatch(
    /group copy must go back, but its input single-0.*start a broker/,
  );
});

test.each(["a forced promotion", "the source"])(
  "output that %s aborts after its commit is written again",
  async (cause) => {
    using m = twoSiteWorld();
    const [old, promoted] = [await m.site("a"), await m.site("b")];
    for (const name of ["in", "out"]) await m.run(old.admin.createTopic({ name, partitions: 1 }));
    await m.run(old.varve.send("in", values(1)));
    await m.run(promoted.mirrors.create({ name: "dr", from: old.url, topics: "out" }));
    const commit = Promise.withResolvers();
    const pipeline = old.varve.pipeline(
      { id: "copy", topics: "in", until: "end", timeoutMs: 120_000 },
      async (record, tx) => {
        await tx.send("out", { value: record.text() });
        await commit.promise;
      },
    );
    await m.world.runFor(10_000);
    await m.run(promoted.mirrors.promote("dr", { force: true }));
    const isReady = vi.spyOn(PartitionCopy.prototype, "isReady", "get").mockReturnValue(false);
    await m.run(old.mirrors.create({ name: "back", from: promoted.url, topics: "out" }));
    commit.resolve();
    await m.run(Promise.resolve(pipeline));
    expect(await old.offsetsOf("copy")).toMatchObject([{ offset: 1 }]);
    if (cause === "the source") isReady.mockRestore();
    await m.run(old.mirrors.promote("back", { force: cause !== "the source" }));
    await copy(old);
    expect(await old.read("out")).toMatchObject([{ value: "v0" }]);
  },
);

test("a pipeline whose output is kept repeats nothing", async () => {
  using m = await afterFailover();
  await copy(m.old, { id: "kept", output: "own" });
  await copy(m.old);
  await m.switchBack();
  await copy(m.old, { id: "kept", output: "own" });
  expect(await m.valuesOf("own")).toEqual(["v0", "v1", "v2"]);
});

test("a pipeline with more output topics than its offset lists goes back too", async () => {
  using m = await afterFailover();
  const names = Array.from({ length: 33 }, (_, at) => `own${at}`);
  await m.run(Promise.all(names.map((name) => m.old.admin.createTopic({ name, partitions: 1 }))));
  const fanOut = async (_, tx) => {
    for (const name of [...names, "out"]) await tx.send(name, { value: "v" });
  };
  await m.run(Promise.resolve(m.old.varve.pipeline({ id: "copy", topics: "in", until: "end" }, fanOut)));
  await m.world.runFor(1_000);
  await m.restart();
  await m.switchBack();
  expect(await m.old.offsetsOf("copy")).toMatchObject([{ offset: 0 }]);
});

test("a pipeline that both clusters have continues at the source's offset", async () => {
  using m = await afterFailover({ prepare: copy });
  await m.run(m.old.varve.send("in", values(2, "lost")));
  await copy(m.old);
  await m.run(m.promoted.varve.send("in", values(1, "new")));
  await m.switchBack();
  await copy(m.old);
  expect(await m.valuesOf("out")).toEqual(["v0", "v1", "v2", "new0"]);
});

test("a pipeline skips nothing if a return is promoted before the source's offsets arrive", async () => {
  const prepare = (site) => site.run(site.admin.groups.seek("copy", "earliest", { topics: ["in"] }));
  using m = await afterFailover({ prepare });
  await copy(m.old);
  await m.run(m.promoted.varve.send("in", values(1, "new")));
  vi.spyOn(PartitionCopy.prototype, "needsFetch").mockReturnValue(false);
  await m.discard();
  await m.eventually(async () => expect(await m.valuesOf("out")).toEqual([]));
  await m.run(m.old.mirrors.promote("back", { force: true }));
  await copy(m.old);
  expect(await m.valuesOf("out")).toEqual(["v0", "v1", "v2"]);
});

test.each([0, 20, 270, 600, 1_500])("a crash %i ms into the discard loses no output", async (delayMs) => {
  using m = await afterFailover();
  await copy(m.old);
  await m.discard();
  await m.world.runFor(delayMs);
  await m.restart();
  await m.run(m.old.mirrors.promote("back"));
  await copy(m.old);
  expect(await m.valuesOf("out")).toEqual(["v0", "v1", "v2"]);
});

test("a transaction that is open during the return commits no offsets", async () => {
  using m = await afterFailover();
  await m.run(m.old.admin.groups.seek("copy", { offset: 2 }, { topics: ["in"] }));
  const pipeline = m.old.varve.pipeline({ id: "copy", topics: "in", timeoutMs: 60_000 }, async (record, tx) => {
    await tx.send("out", { value: record.text() });
    await m.old.sleep(10_000);
  });
  const ended = Promise.allSettled([pipeline]);
  await m.eventually(async () => expect(await m.old.read("out", "read-uncommitted")).toHaveLength(1));
  await m.discard();
  await m.world.runFor(15_000);
  pipeline.close();
  await m.run(ended);
  await m.run(m.old.mirrors.promote("back"));
  await copy(m.old);
  expect(await m.valuesOf("out")).toEqual(["v2"]);
});

test.each([
  ["output", "out", 0],
  ["input", "own", 1],
])("a pipeline whose state outlives its discarded %s stops until it is rebuilt", async (_, output, lostCount) => {
  using m = await afterFailover();
  const options = {
    id: "count",
    topics: "in",
    until: "end",
    repartition: true,
    groupBy: () => "all",
    initial: 0,
    add: (sum) => sum + 1,
  };
  const send = (total, tx) => tx.send(output, { value: `${total.value}` });
  const count = () => m.run(Promise.resolve(aggregate(m.old.varve, options, send)));
  await m.run(m.old.varve.send("in", values(lostCount, "lost")));
  await count();
  await m.switchBack();
  await expect(count()).rejects.toThrow(/a mirror has discarded.*rebuildState/);
  await m.run(rebuildState(m.old.varve, "count"));
  await count();
  await m.world.runFor(1_000);
  expect((await m.valuesOf(output)).at(-1)).toBe("3");
});

test.each(["queue", "pipeline"])(
  "a %s's dead letters that only the old cluster has are outstanding again after a discarded redrive",
  async (kind) => {
    using m = await afterFailover({ prepare: (site) => site.run(site.varve.queue("other").add("job", 1)) });
    const { varve, admin } = m.old;
    const fail = () => Promise.reject(new Error("a planned failure"));
    for (const id of ["redriven", "dropped"]) {
      const options = { from: "earliest", deadLetter: "own" };
      const worker =
        kind === "queue"
          ? varve.work("in", { group: id, ...options }, (job) => job.reject("a planned failure"))
          : varve.pipeline({ id, topics: "in", onError() {}, ...options }, fail);
      await m.world.runFor(5_000);
      worker.close();
      await m.run(Promise.resolve(worker));
    }
    expect(await m.run(admin.queues.redrive("redriven", { deadLetterTopic: "own" }))).toMatchObject({ redriven: 3 });
    await m.run(admin.queues.discard("dropped", "all", { deadLetterTopic: "own" }));
    const dropped = await m.old.offsetsOf("dropped.redrive");
    await m.switchBack();
    expect(await m.valuesOf("in")).toHaveLength(3);
    expect(await m.old.offsetsOf("redriven.redrive")).toMatchObject([{ offset: 0 }]);
    expect(await m.old.offsetsOf("dropped.redrive")).toEqual(dropped);
  },
);

/** Only `out` fails over. The old cluster's queue `q` has put its three jobs into the dead-letter topic `own`. */
async function withDeadLetters() {
  const sites = twoSiteWorld();
  const { run, world } = sites;
  const [old, promoted] = [await sites.site("a"), await sites.site("b")];
  for (const name of ["out", "own"]) await run(old.admin.createTopic({ name, partitions: 1 }));
  await run(old.varve.send("out", values(3)));
  const options = { group: "q", from: "earliest", deadLetter: "own" };
  const worker = old.varve.work("out", options, (job) => job.reject("a planned failure"));
  await world.runFor(3_000);
  worker.close();
  await run(Promise.resolve(worker));
  async function move(from, to) {
    await run(to.mirrors.create({ name: "dr", from: from.url, topics: "out", discard: to === old }));
    await run(to.mirrors.promote("dr"));
  }
  const redrive = async (more = {}) => (await run(old.admin.queues.redrive("q", more))).redriven;
  return {
    ...sites,
    old,
    promoted,
    redrive,
    failOver: () => move(old, promoted),
    switchBack: () => move(promoted, old),
  };
}

test("a discarded record with a redrive's headers takes back no redrive", async () => {
  using m = await withDeadLetters();
  expect(await m.redrive()).toBe(3);
  await m.failOver();
  await m.run(m.old.varve.send("out", { value: "forged", headers: { [queueHeaders.onlyGroup]: "q" } }));
  await m.switchBack();
  expect(await m.redrive()).toBe(0);
});

test.each(["deleted", "deleted in both clusters", "unreadable"])(
  "a redrive to offsets that are %s is taken back",
  async (state) => {
    using m = await withDeadLetters();
    await m.failOver();
    expect(await m.redrive({ letters: [{ partition: 0, offset: 1 }] })).toBe(1);
    await m.run(m.old.admin.queues.discard("q", [{ partition: 0, offset: 2 }]));
    await m.run(m.promoted.varve.send("out", values(2, "new")));
    const trim = (site) => m.run(site.admin.deleteRecords("out", [{ partition: 0, before: 4 }]));
    if (state === "unreadable") failOutputReads(3);
    else await trim(m.old);
    if (state === "deleted in both clusters") await trim(m.promoted);
    await m.world.runFor(2_000);
    m.old.machine(1).kill("power");
    await m.world.runFor(1_000);
    await m.old.start(1);
    await m.switchBack();
    expect(await m.redrive()).toBe(3);
  },
);

test("a redrive cannot commit its progress after its copies are discarded", async () => {
  using m = await withDeadLetters();
  await m.failOver();
  const gate = Promise.withResolvers();
  // A redrive uses the base class of the public producer.
  const producers = Object.getPrototypeOf(m.old.varve.producer().constructor).prototype;
  const { flush } = producers;
  vi.spyOn(producers, "flush").mockImplementationOnce(function (options) {
    return flush.call(this, options).then(() => gate.promise);
  });
  const ended = Promise.allSettled([m.old.admin.queues.redrive("q")]);
  await m.eventually(async () => expect(await m.old.read("out")).toHaveLength(6));
  await m.switchBack();
  gate.resolve();
  expect(await m.run(ended)).toMatchObject([{ reason: { code: "POLICY_VIOLATION" } }]);
  expect(await m.redrive()).toBe(3);
});

test.each([
  ["a forced promotion", "an input"],
  ["a forced promotion", "a coordinator"],
  ["forcing a return that waits", "an input"],
])("%s aborts a transaction although %s is offline", async (step, lost) => {
  using m = twoSiteWorld();
  const config = lost === "a coordinator" ? { "offsets.topic.replication.factor": 1 } : {};
  const [old, promoted] = [await m.site("a", { nodes: 3, config }), await m.site("b")];
  for (const name of ["in", "out"]) await m.run(old.admin.createTopic({ name, partitions: 1 }));
  await m.run(old.admin.createTopic({ name: "single", partitions: 1, replicationFactor: 1 }));
  for (const name of ["in", "single"]) await m.run(old.varve.send(name, values(1)));
  await copy(old, { topics: "single" });
  await m.run(promoted.mirrors.create({ name: "dr", from: old.url, topics: "out" }));
  const commit = Promise.withResolvers();
  const pipeline = old.varve.pipeline({ id: "copy", topics: "in", until: "end", timeoutMs: 120_000 }, async (_, tx) => {
    await tx.send("out", { value: "open" });
    await commit.promise;
  });
  await m.eventually(async () => expect(await promoted.read("out", "read-uncommitted")).toHaveLength(2));
  await m.run(promoted.mirrors.promote("dr", { force: true }));
  const isReady = vi.spyOn(PartitionCopy.prototype, "isReady", "get").mockReturnValue(false);
  await m.run(old.mirrors.create({ name: "back", from: promoted.url, topics: "out" }));
  await m.world.runFor(2_000);
  commit.resolve();
  await m.run(Promise.resolve(pipeline));
  const { topics, topicIds } = old.views()[0].metadata.image;
  const { partitions } = topics.get(topicIds.get(lost === "an input" ? "single" : "__consumer_offsets"));
  old.machine(partitions.get(0).leader).kill("power");
  await m.world.runFor(6_000);
  if (step === "forcing a return that waits") {
    isReady.mockRestore();
    await m.world.runFor(25_000);
    expect(JSON.stringify(await old.status())).toMatch(/group copy must go back, but its input single-0/);
  }
  await m.world.run(old.mirrors.promote("back", { force: true }), 60_000);
  expect(await old.read("out")).toMatchObject([{ value: "v0" }]);
});

test("a return that aborts an undecided transaction moves no group back", async () => {
  using m = twoSiteWorld();
  const [old, promoted] = [await m.site("a"), await m.site("b")];
  for (const name of ["in", "out"]) await m.run(old.admin.createTopic({ name, partitions: 1 }));
  await m.run(old.varve.send("in", values(1)));
  await copy(old, { id: "other" });
  const gate = Promise.withResolvers();
  const pipeline = old.varve.pipeline({ id: "copy", topics: "in", timeoutMs: 120_000 }, async (record, tx) => {
    await tx.send("out", { value: record.text() });
    if (record.offset === 1) await gate.promise;
  });
  const ended = Promise.allSettled([pipeline]);
  await m.eventually(async () => expect(await old.read("out")).toHaveLength(2));
  await m.run(old.varve.send("in", values(1, "open")));
  await m.run(promoted.mirrors.create({ name: "dr", from: old.url, topics: "out" }));
  await m.eventually(async () => expect(await promoted.read("out", "read-uncommitted")).toHaveLength(3));
  await m.run(promoted.mirrors.promote("dr", { force: true }));
  await m.run(old.mirrors.create({ name: "back", from: promoted.url, topics: "out" }));
  await m.run(old.mirrors.promote("back"));
  expect(await old.offsetsOf("other")).toMatchObject([{ offset: 1 }]);
  expect(await old.offsetsOf("copy")).toMatchObject([{ offset: 1 }]);
  pipeline.close();
  gate.resolve();
  await m.run(ended);
});
