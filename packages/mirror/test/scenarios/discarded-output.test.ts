// Groups whose output a returning cluster discards: their offsets no longer count that work as done.

import { aggregate, rebuildState } from "@varve/client/state";
import { afterEach, expect, test, vi } from "vitest";
import { PartitionCopy } from "../../src/copying/partition-copy.ts";
import { twoSiteWorld, values } from "./world.ts";

afterEach(() => void vi.restoreAllMocks());

/** Both clusters have the topics `in` and `out`, and only the old one has `own`. The standby is promoted. */
async function afterFailover({ nodes = 1, prepare = async (_site) => {} } = {}) {
  const sites = twoSiteWorld();
  const { run, world } = sites;
  const [old, promoted] = [await sites.site("a", { nodes }), await sites.site("b")];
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
