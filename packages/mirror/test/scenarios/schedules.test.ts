// Schedules on a promoted standby whose topics hold ticks that its catalog does not know.

import { ClusterError, catalogTopicName } from "@varve/model";
import { expect, onTestFinished, test, vi } from "vitest";
import { PartitionCopy } from "../../src/copying/partition-copy.ts";
import { twoSiteWorld } from "./world.ts";

/** A schedule of 20 ticks. The standby's catalog stalls after the first few. */
async function withStalledCatalog(options = {}, nodes = 1) {
  const sites = twoSiteWorld();
  const { run, world } = sites;
  const [source, target] = [await sites.site("a"), await sites.site("b", { nodes })];
  const stalled = new Set<string>();
  const { append } = PartitionCopy.prototype;
  const spy = vi.spyOn(PartitionCopy.prototype, "append").mockImplementation(function (batches, below, ...rest) {
    const { topicName, id } = this.partition;
    const isStalled = stalled.has(topicName) || stalled.has(`${topicName}-${id.partition}`);
    return append.call(this, batches, isStalled ? 0 : below, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
  await run(source.admin.createTopic({ name: "ticks", partitions: 1 }));
  const schedule = {
    everyMs: 3_000,
    topic: "ticks",
    record: { key: "a", value: "" },
    missed: "all",
    limit: 20,
    ...options,
  };
  await run(source.admin.schedules.upsert("beat", schedule));
  await run(target.mirrors.create({ name: "dr", from: source.url }));
  await world.runFor(8_000);
  stalled.add(catalogTopicName);
  await world.runFor(9_000);
  async function failOver() {
    source.machine(1).kill("power");
    await run(target.mirrors.promote("dr", { force: true }));
  }
  /** The numbers of the ticks in the promoted topic, once the schedule has finished. */
  async function finalTicks(): Promise<number[]> {
    await world.runFor(70_000);
    expect(await run(target.admin.schedules.describe("beat"))).toMatchObject({ state: "finished", runs: 20 });
    const records = await run(Array.fromAsync(target.varve.consume("ticks", { from: "earliest", until: "end" })));
    const times = records
      .filter((record) => record.header("varve.schedule.manual") === undefined)
      .map((record) => Number(record.header("varve.schedule.tick")))
      .sort((one, other) => one - other);
    return times.map((tickMs) => (tickMs - times[0]) / 3_000);
  }
  return { ...sites, source, target, stalled, failOver, finalTicks };
}

const everyTick = Array.from({ length: 20 }, (_, at) => at);

test.each([1, 3])("a promoted cluster of %i writes each tick once, also after a restart", async (nodes) => {
  using m = await withStalledCatalog({}, nodes);
  await m.run(m.source.admin.schedules.run("beat"));
  await m.world.runFor(1_000);
  await m.failOver();
  await m.world.runFor(5_000);
  m.target.machine(1).kill("process");
  await m.target.start(1);
  expect(await m.finalTicks()).toEqual(everyTick);
});

test("copied ticks count towards the limit, although they are too late to be written", async () => {
  using m = await withStalledCatalog({ missed: "skip", graceMs: 5_000 });
  await m.failOver();
  expect(await m.finalTicks()).toEqual(everyTick);
});

test("ticks that one partition has lost are written, although an added partition holds later ones", async () => {
  using m = await withStalledCatalog();
  m.stalled.add("ticks-0");
  await m.world.runFor(6_000);
  await m.run(m.source.admin.createPartitions("ticks", 3));
  await m.eventually(async () => expect((await m.target.read("ticks")).at(-1).partition).toBeGreaterThan(0));
  await m.failOver();
  expect(await m.finalTicks()).toEqual(everyTick);
});

/** Makes each search of the standby's ticks end as `outcome` does. */
function failSearches({ target }, outcome: (log) => unknown) {
  const copies = target.views().flatMap(({ partitions }) => [...partitions()]);
  return copies
    .filter(({ topicName }) => topicName === "ticks")
    .map(({ history, log }) => vi.spyOn(history, "findByTime").mockImplementation(async () => outcome(log)));
}

test.each(["repaired", "resumed"])("corrupt ticks block their schedule until %s, and none repeats", async (remedy) => {
  using m = await withStalledCatalog();
  const { schedules } = m.target.admin;
  const error = new ClusterError("CORRUPT_MESSAGE", "bad checksum");
  const [corruption] = failSearches(m, ({ logEnd }) => ({ kind: "damaged", error, resumeAt: logEnd }));
  await m.failOver();
  await m.world.runFor(20_000);
  const problem = expect.stringContaining("pause and resume");
  expect(await m.run(schedules.describe("beat"))).toMatchObject({ state: "blocked", problem });
  if (remedy === "repaired") corruption.mockRestore();
  else await m.run(schedules.pause("beat").then(() => schedules.resume("beat")));
  const ticks = await m.finalTicks();
  expect(ticks).toEqual(remedy === "repaired" ? everyTick : [...new Set(ticks)]);
});
