// What the features find after a forced promotion: pipelines with state, groups, queues and compacted topics.

import { keyedState, rebuildState } from "@varve/client/state";
import { expect, onTestFinished, test, vi } from "vitest";
import { CopyError } from "../../src/copying/continue-log.ts";
import { PartitionCopy } from "../../src/copying/partition-copy.ts";
import { VarveSource } from "../../src/sources/varve-source.ts";
import { twoSiteWorld, values } from "./world.ts";

const count = (varve) =>
  varve.pipeline({ id: "count", topics: "in", state: keyedState<number>() }, (_, tx) => {
    tx.state.set("all", (tx.state.get("all") ?? 0) + 1);
    return tx.send("out", { value: `${tx.state.get("all")}` });
  });

async function countingSource(sites) {
  const [source, target] = [await sites.site("a"), await sites.site("b")];
  for (const name of ["in", "out"]) await sites.run(source.admin.createTopic({ name, partitions: 1 }));
  await sites.run(target.mirrors.create({ name: "dr", from: source.url }));
  return { source, target, pipeline: count(source.varve) };
}

/** Commits offset 30 for the pipeline, whose own plan would reject that. */
async function rewindCount({ admin: { groups } }): Promise<void> {
  await groups.applySeek({ ...(await groups.planSeek("other", { offset: 30 }, { topics: ["in"] })), groupId: "count" });
}

const lastOutput = async (site) => (await site.read("out")).at(-1)?.value;

test("a pipeline whose state is ahead of its offsets resumes at its state, and a later seek back still stops it", async () => {
  using sites = twoSiteWorld();
  const { run, eventually, world } = sites;
  const { source, target, pipeline } = await countingSource(sites);
  for (let step = 0; step < 40; step += 1) await run(source.varve.send("in", values(1)).then(() => source.sleep(100)));
  pipeline.close();
  await run(Promise.resolve(pipeline));
  await run(rewindCount(source));
  await eventually(async () => expect(await target.offsetsOf("count")).toMatchObject([{ offset: 30 }]));
  await run(target.mirrors.promote("dr", { force: true }));

  const resumed = count(target.varve);
  await eventually(async () => expect(await target.offsetsOf("count")).toMatchObject([{ offset: 40 }]));
  await run(target.varve.send("in", values(2)));
  await world.runFor(2_000);
  expect(await lastOutput(target)).toBe("42");
  resumed.close();
  await run(Promise.resolve(resumed));
  await run(rewindCount(target));
  await expect(run(Promise.resolve(count(target.varve)))).rejects.toMatchObject({ reason: "rewound" });
});

test("a pipeline whose state includes records that the promoted input lacks stops, also once others have their offsets", async () => {
  using sites = twoSiteWorld();
  const { run, eventually } = sites;
  const { source, target, pipeline } = await countingSource(sites);
  await run(source.varve.send("in", values(5)));
  await eventually(async () => expect(await target.offsetsOf("count")).toMatchObject([{ offset: 5 }]));
  // Only a paused topic falls behind the state.
  const { append } = PartitionCopy.prototype;
  onTestFinished(() => void Object.assign(PartitionCopy.prototype, { append }));
  PartitionCopy.prototype.append = function (...call) {
    return this.partition.topicName === "in" ? Promise.reject(new CopyError("planned")) : append.apply(this, call);
  };
  await run(source.varve.send("in", values(5)));
  await eventually(async () => expect(await lastOutput(target)).toBe("10"));
  await eventually(async () =>
    expect(await target.read("count.changelog")).toEqual(await source.read("count.changelog")),
  );
  await sites.world.runFor(3_000);
  pipeline.close();
  await run(target.mirrors.promote("dr", { force: true }));
  await run(target.varve.send("in", values(7)));
  await expect(run(Promise.resolve(count(target.varve)))).rejects.toThrow("in-0 lacks records below offset 10");

  await run(rebuildState(target.varve, "count"));
  void count(target.varve);
  await eventually(async () => expect(await lastOutput(target)).toBe("12"));
});

test.each([
  ["url", 400, []],
  ["kafkaUrl", 0, [expect.stringContaining("the offsets of group billing wait")]],
])("from %s: with a transaction open elsewhere, a group gets offset %i", async (protocol, offset, warnings) => {
  using sites = twoSiteWorld();
  const { run, world } = sites;
  const [source, target] = [await sites.site("a", { kafka: true }), await sites.site("b")];
  for (const name of ["orders", "other"]) await run(source.admin.createTopic({ name, partitions: 1 }));
  await run(source.varve.send("orders", values(1_000)));
  await run(source.admin.groups.seek("billing", { offset: 400 }, { topics: ["orders"] }));
  const staysOpen = (tx) => tx.send("other", { value: "open" }).then(() => new Promise(() => {}));
  source.varve.transaction(staysOpen).catch(() => {});
  await world.runFor(1_000);
  await run(target.mirrors.create({ name: "m", from: source[protocol], topics: "o*" }));
  await world.runFor(10_000);
  sites.cut(source.hosts, target.hosts);
  expect((await target.status()).warnings).toEqual(warnings);
  await run(target.mirrors.promote("m", { force: true }));
  expect(await target.offsetsOf("billing")).toEqual([{ topic: "orders", partition: 0, offset }]);
});

test.each(["empty", "delete"])("a standby that has missed a queue's %s() runs only the later jobs", async (call) => {
  using sites = twoSiteWorld();
  const { run, eventually, world } = sites;
  const [source, target] = [await sites.site("a"), await sites.site("b")];
  const mail = source.varve.queue("mail");
  await run(mail.add("send", "copied"));
  await run(target.mirrors.create({ name: "dr", from: source.url }));
  await eventually(async () => expect(await target.read("mail")).toHaveLength(1));
  target.machine(1).kill("process");
  await run(mail.add("send", "missed"));
  await run(mail[call]());
  await run(mail.add("send", "later"));
  await target.start(1);
  await world.runFor(10_000);
  source.machine(1).kill("power");
  await run(target.mirrors.promote("dr", { force: true }));
  const done = [];
  target.varve.queue("mail").work({ send: (job) => void done.push(job.data) });
  await world.runFor(10_000);
  expect(done).toEqual(["later"]);
});

test("a standby keeps a topic that its source lacks without a record of its deletion", async () => {
  using sites = twoSiteWorld();
  const { run, eventually } = sites;
  const [source, target] = [await sites.site("a"), await sites.site("b")];
  const { describe } = VarveSource.prototype;
  using _forgetful = vi.spyOn(VarveSource.prototype, "describe").mockImplementation(async function (signal) {
    return { ...(await describe.call(this, signal)), deletedTopicIds: [] };
  });
  await run(source.admin.createTopic({ name: "orders", partitions: 1 }));
  await run(source.varve.send("orders", values(3)));
  await run(target.mirrors.create({ name: "dr", from: source.url }));
  await eventually(async () => expect(await target.read("orders")).toHaveLength(3));
  await run(source.admin.deleteTopic("orders"));
  await eventually(async () => expect((await target.status()).topics).toMatchObject([{ state: "ended" }]));
  expect(await target.read("orders")).toHaveLength(3);
});

test("a copy keeps the defaults that its source inherits", async () => {
  using sites = twoSiteWorld();
  const config = { "log.cleaner.min.compaction.lag.ms": 86_400_000, "log.message.timestamp.type": "LogAppendTime" };
  const [source, target] = [await sites.site("a", { config }), await sites.site("b")];
  await sites.run(source.admin.createTopic({ name: "rows", config: { "cleanup.policy": "compact" } }));
  await sites.run(target.mirrors.create({ name: "dr", from: source.url }));
  await sites.run(target.mirrors.promote("dr"));
  const settingsOf = async ({ admin }) =>
    (await sites.run(admin.describeConfigs("rows"))).flatMap(({ key, value }) =>
      key.startsWith("mirror.") ? [] : `${key}=${value}`,
    );
  expect(await settingsOf(target)).toEqual(await settingsOf(source));
});

test("a promotion that a schedule of the source holds back names it", async () => {
  using sites = twoSiteWorld();
  const { run, world } = sites;
  const [source, target] = [await sites.site("a"), await sites.site("b")];
  await run(source.varve.queue("mail").schedule("poll", { everyMs: 1_000, job: "send" }));
  await run(target.mirrors.create({ name: "dr", from: source.url }));
  const causes = [];
  const promoted = target.mirrors.promote("dr", { onWait: (cause) => causes.push(cause) });
  await world.runFor(8_000);
  expect(causes.at(-1)).toContain("`varve schedule pause` there for: mail:poll");
  await run(source.admin.schedules.pause("mail:poll"));
  await run(promoted);
});
