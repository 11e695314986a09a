// A pipeline on a standby that was promoted while it was behind either has exact totals, or stops and says why.

import { aggregate } from "@varve/client/state";
import { expect, onTestFinished, test, vi } from "vitest";
import { CopyError } from "../../src/copying/continue-log.ts";
import { PartitionCopy } from "../../src/copying/partition-copy.ts";
import { twoSiteWorld } from "./world.ts";

const config = { "log.cleaner.backoff.ms": 1_000 };
const eager = { "cleanup.policy": "compact", "segment.ms": 1_000, "min.cleanable.dirty.ratio": 0 };
const byKey = (record) => record.keyText();
const pipelineKinds = [
  { kind: "plain", groupBy: undefined },
  { kind: "groupBy", groupBy: byKey },
];
/** A pipeline has trimmed its repartition topic after this long. */
const trimMs = 45_000;
/** Matches a `StateError`. Several checks share each reason, so the message must tell which one stopped the pipeline. */
const stopped = (reason: string, cause: string) => ({ reason, message: expect.stringContaining(cause) });

/** Passes each append of a mirror through `limit`, which returns how far the log may grow. 0 stalls the topic. */
function limitAppends(limit: (topic: string, below: number) => number): void {
  const { append } = PartitionCopy.prototype;
  const spy = vi.spyOn(PartitionCopy.prototype, "append").mockImplementation(function (batches, below, ...rest) {
    return append.call(this, batches, limit(this.partition.topicName, below), ...rest);
  });
  onTestFinished(() => spy.mockRestore());
}

/**
 * The source runs a pipeline that counts the records of each key, and has counted one `a` and one `b`. An expected
 * total is that, plus what the test sends, plus one `a` and one `b` for each `resume` or `failOver`.
 */
async function counting({ groupBy = undefined, compacts = false, nodes = 1, onOutOfRange = undefined }) {
  const sites = twoSiteWorld();
  const { run, world } = sites;
  const [source, target] = [await sites.site("a", { config }), await sites.site("b", { config, nodes })];
  for (const name of ["in", "out"]) await run(source.admin.createTopic({ name, partitions: 1 }));
  if (compacts) await run(source.admin.createTopic({ name: "count.changelog", partitions: 1, config: eager }));
  const start = ({ varve }) =>
    aggregate(
      varve,
      { id: "count", topics: "in", groupBy, onOutOfRange, initial: 0, add: (sum) => sum + 1 },
      (total, tx) => tx.send("out", { key: total.key, value: `${total.value}` }),
    );
  /** Sends a record for each letter, slowly enough that the pipeline commits each by itself. */
  async function send({ varve }, keys: string) {
    for (const key of keys) {
      await run(varve.send("in", { key, value: "v" }));
      await world.runFor(1_500);
    }
  }
  async function failOver() {
    sites.cut(source.hosts, target.hosts);
    await run(target.mirrors.promote("dr", { force: true }));
    return resume();
  }
  /** Starts the pipeline and sends `a` and `b`. @returns the last total of each key, or the error that stopped it. */
  async function resume(site = target) {
    let failure: unknown;
    Promise.resolve(start(site)).catch((error) => (failure = error));
    await send(site, "ab");
    await world.runFor(5_000);
    return failure ?? Object.fromEntries((await site.read("out")).map(({ key, value }) => [key, Number(value)]));
  }
  void start(source);
  await send(source, "ab");
  /** Creates the mirror, or resumes a paused one, and gives it time to copy. */
  const follow = () => run(target.mirrors.create({ name: "dr", from: source.url })).then(() => world.runFor(8_000));
  return { ...sites, source, target, start, send, follow, failOver, resume };
}

test.each(["count.changelog", "count.repartition"])(
  "a groupBy pipeline has exact totals if the source is lost while %s lacks what was trimmed",
  async (stalled) => {
    using m = await counting({ groupBy: byKey });
    await m.follow();
    await m.run(m.target.mirrors.pause("dr"));
    await m.send(m.source, "aab");
    await m.world.runFor(trimMs);
    await m.send(m.source, "a");
    limitAppends((topic, below) => (topic === stalled ? 0 : below));
    await m.follow();
    expect(await m.failOver()).toEqual({ a: 5, b: 3 });
  },
);

test.each([
  { lacked: 4, nodes: 3 },
  { lacked: 0, nodes: 1 },
])("a compacted changelog whose copy lacks $lacked offsets gives exact totals", async ({ lacked, nodes }) => {
  using m = await counting({ compacts: true, nodes });
  await m.follow();
  await m.run(m.target.mirrors.pause("dr"));
  await m.send(m.source, "abbb");
  await m.world.runFor(5_000);
  limitAppends((topic, below) => (topic === "count.changelog" ? below - lacked : below));
  await m.follow();
  const { warnings } = await m.target.status();
  expect(warnings.some((line) => line.includes("count.changelog-0"))).toBe(lacked > 0);
  expect(await m.failOver()).toEqual({ a: 3, b: 5 });
});

test("a pipeline whose state never arrived, and whose input has expired, stops", async () => {
  using m = await counting({});
  await m.run(m.source.admin.deleteRecords("in", [{ partition: 0, before: 1 }]));
  limitAppends((topic, below) => (topic === "count.changelog" ? 0 : below));
  await m.follow();
  expect(await m.failOver()).toMatchObject(stopped("changelog", "count.changelog was deleted or emptied"));
});

test("a groupBy pipeline whose paused changelog lacks what was trimmed stops", async () => {
  using m = await counting({ groupBy: byKey });
  await m.follow();
  await m.run(m.target.mirrors.pause("dr"));
  await m.send(m.source, "ab");
  await m.world.runFor(trimMs);
  await m.send(m.source, "a");
  limitAppends((topic, below) => {
    if (topic === "count.changelog") throw new CopyError("planned");
    return below;
  });
  await m.follow();
  expect(await m.failOver()).toMatchObject(stopped("rewound", "count.repartition-0 lacks its records from offset 4"));
});

test("a groupBy pipeline whose state includes records that its paused input lacks stops", async () => {
  using m = await counting({ groupBy: byKey });
  await m.follow();
  limitAppends((topic, below) => {
    if (topic === "in") throw new CopyError("planned");
    return below;
  });
  await m.send(m.source, "abab");
  expect(await m.failOver()).toMatchObject(stopped("rewound", "in-0 lacks records below offset 6"));
});

test.each(pipelineKinds)(
  "a $kind pipeline whose input has expired beyond its state stops until a seek, also if it may skip input",
  async ({ groupBy }) => {
    using m = await counting({ groupBy, onOutOfRange: "earliest" });
    await m.follow();
    limitAppends((topic, below) => (topic === "count.changelog" ? 0 : below));
    await m.run(m.target.mirrors.pause("dr"));
    await m.send(m.source, "aa");
    await m.follow();
    await m.run(m.source.admin.deleteRecords("in", [{ partition: 0, before: 3 }]));
    await m.send(m.source, "b");
    expect(await m.failOver()).toMatchObject(stopped("rewound", "seek the group to 3"));
    await m.run(m.target.admin.groups.seek("count", { offset: 3 }, { topics: ["in"] }));
    expect(await m.resume()).toEqual({ a: 4, b: 4 });
  },
);

test("a groupBy state that is still ahead of its offsets at a second promotion has exact totals", async () => {
  using m = await counting({ groupBy: byKey });
  await m.follow();
  let stalled = "count.repartition";
  limitAppends((topic, below) => (topic === stalled ? 0 : below));
  await m.run(m.target.mirrors.pause("dr"));
  await m.send(m.source, "aa");
  await m.follow();
  await m.run(m.target.mirrors.promote("dr", { force: true }));
  stalled = "";
  const third = await m.site("c");
  await m.run(third.mirrors.create({ name: "dr", from: m.target.url }));
  await m.run(third.mirrors.promote("dr"));
  expect(await m.resume(third)).toEqual({ a: 4, b: 2 });
});

test.each(pipelineKinds)(
  "a $kind state stops if the first of two promotions has lost its input",
  async ({ groupBy }) => {
    using m = await counting({ groupBy });
    await m.follow();
    let isLost = true;
    limitAppends((topic, below) => {
      if (isLost && topic === "in") throw new CopyError("a planned failure");
      return isLost && topic === "__consumer_offsets" ? 0 : below;
    });
    await m.send(m.source, "aa");
    await m.world.runFor(8_000);
    await m.run(m.target.mirrors.promote("dr", { force: true }));
    isLost = false;
    await m.send(m.target, "bbb");
    const third = await m.site("c");
    await m.run(third.mirrors.create({ name: "dr", from: m.target.url }));
    await m.run(third.mirrors.promote("dr"));
    expect(await m.resume(third)).toMatchObject(stopped("rewound", "in-0 lacks records below offset 4"));
  },
);

test("a groupBy pipeline stops if its copy has the second owner's commit marker, and lacks the first's", async () => {
  using m = await counting({ groupBy: byKey });
  const { varve } = m.source;
  const [first] = await m.run(Array.fromAsync(varve.consume("count.repartition", { from: "earliest", until: "end" })));
  const origin = new TextDecoder().decode(first.headers.find(({ key }) => key === "varve-origin").value);
  const write = (tx, offset: number) => {
    const headers = { "varve-origin": origin.replace("in 0 0", `in 0 ${offset}`), "varve-origin-key": "a" };
    return tx.send("count.repartition", { key: "a", value: "v", headers });
  };
  varve.transaction((tx) => write(tx, 2).then(() => new Promise(() => {}))).catch(() => {});
  await m.world.runFor(1_000);
  await m.run((await m.source.connectAs()).transaction((tx) => write(tx, 3)));
  await m.follow();
  expect(await m.failOver()).toMatchObject(stopped("rewound", "the commit for offset 2 of in-0"));
});

test.each(pipelineKinds)(
  "a $kind pipeline without offsets, whose input has expired beyond its state, stops at each start until a seek",
  async ({ groupBy }) => {
    using m = await counting({ groupBy });
    await m.follow();
    await m.run(m.target.mirrors.promote("dr", { force: true }));
    await m.run(m.target.admin.groups.delete("count"));
    await m.send(m.target, "aa");
    await m.run(m.target.admin.deleteRecords("in", [{ partition: 0, before: 3 }]));
    const stop = stopped("rewound", "seek the group to 3");
    expect(await m.resume()).toMatchObject(stop);
    expect(await m.resume()).toMatchObject(stop);
    await m.run(m.target.admin.groups.seek("count", { offset: 3 }, { topics: ["in"] }));
    expect(await m.resume()).toEqual({ a: 5, b: 4 });
  },
);

test("a pipeline without offsets has exact totals if its state includes the expired input", async () => {
  using m = await counting({});
  await m.follow();
  await m.run(m.target.mirrors.promote("dr", { force: true }));
  await m.run(m.target.admin.groups.delete("count"));
  await m.send(m.target, "aa");
  await m.run(m.target.admin.deleteRecords("in", [{ partition: 0, before: 1 }]));
  expect(await m.resume()).toEqual({ a: 4, b: 2 });
});

test("a groupBy pipeline restarts after an instance that began before the promotion has committed", async () => {
  using m = await counting({ groupBy: byKey });
  await m.follow();
  const early = m.start(m.target);
  await m.world.runFor(3_000);
  await m.run(m.target.mirrors.promote("dr"));
  await m.send(m.target, "ab");
  early.close();
  await m.run(Promise.resolve(early));
  expect(await m.resume()).toEqual({ a: 3, b: 3 });
});

test("a broker that has missed the promotion does not describe the changelog as a copy", async () => {
  using m = await counting({ nodes: 3 });
  await m.follow();
  m.cut(["b3.test"], ["b1.test", "b2.test", "b-client"]);
  await m.run(m.target.mirrors.promote("dr", { force: true }));
  m.world.network.heal("b3.test", "b-client");
  m.cut(["b-client"], ["b1.test", "b2.test"]);
  const { admin } = await m.target.connectAs(undefined);
  await expect(m.run(admin.describeConfigs("count.changelog"))).rejects.toThrow();
  expect(await m.run(admin.describeConfigs("in"))).toContainEqual(expect.objectContaining({ key: "mirror.name" }));
});
