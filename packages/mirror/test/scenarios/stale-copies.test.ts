// When the copy of a compacted topic is marked as stale, and how it is replaced.

import { expect, test } from "vitest";
import { twoSiteWorld } from "./world.ts";

const rows = {
  name: "rows",
  partitions: 1,
  replicationFactor: 1,
  config: {
    "cleanup.policy": "compact",
    "segment.ms": 1_000,
    "min.cleanable.dirty.ratio": 0,
    "delete.retention.ms": 4_000,
  },
};
/** Long enough for the source to compact a tombstone, and then to remove it. */
const outageMs = 15_000;

/** A mirror that has copied the keys `first` and `second` of the topic `rows`. */
async function mirroredRows({ from = "url", topics = "rows", nodes = 1 } = {}) {
  const sites = twoSiteWorld();
  const { run, eventually, world } = sites;
  const source = await sites.site("a", {
    config: { "log.cleaner.backoff.ms": 1_000 },
    kafka: true,
  });
  const target = await sites.site("b", { nodes });
  const send = (key: string, value: string | null) => run(source.varve.send("rows", { key, value }));
  const create = (more = {}) => run(target.mirrors.create({ name: "dr", from: source[from], topics, ...more }));
  const keys = async () => (await target.read("rows")).map(({ key }) => key);

  /** Runs `meanwhile` while a single node is down, or a larger cluster's mirror is paused. Then sends the key `later`. */
  async function outage(meanwhile: () => Promise<unknown>) {
    if (nodes === 1) target.machine(1).kill("process");
    else await run(target.mirrors.pause("dr"));
    await world.runFor(1_000);
    await meanwhile();
    await send("later", "v");
    await (nodes === 1 ? target.start(1) : run(target.mirrors.resume("dr")));
    await world.runFor(8_000);
  }

  await run(source.admin.createTopic(rows));
  await send("first", "v");
  await send("second", "v");
  await create();
  await eventually(async () => expect(await keys()).toEqual(["first", "second"]));
  return {
    ...sites,
    source,
    target,
    send,
    create,
    keys,
    outage,
    deleteCopy: () => run(target.admin.deleteTopic("rows")),
    missTombstone: () => outage(() => send("first", null).then(() => world.runFor(outageMs))),
    staleFindings: async () =>
      (await run(target.admin.describeHealth())).findings.filter(({ kind }) => kind === "mirror-stale"),
    leaderIn: async ({ admin }) => (await run(admin.describeTopic("rows"))).partitions[0].leader,
  };
}

test.each([
  { from: "url", topics: "*", nodes: 1 },
  { from: "kafkaUrl", nodes: 3 },
])("from $from: a missed tombstone holds back the promotion until the topic is copied again", async (options) => {
  using m = await mirroredRows(options);
  await m.missTombstone();
  const causes = [];
  const promoted = m.target.mirrors.promote("dr", { onWait: (cause) => causes.push(cause) });
  await m.world.runFor(8_000);
  expect(causes.at(-1)).toContain("rows may hold keys that the source has deleted");
  expect((await m.target.status()).warnings).toEqual([causes.at(-1)]);
  expect(await m.keys()).toEqual(["first", "second", "later"]);
  await m.deleteCopy();
  await m.run(promoted);
  // The followers must have dropped the key too.
  if (options.nodes > 1) m.target.machine(await m.leaderIn(m.target)).kill("process");
  expect(await m.keys()).toEqual(["second", "later"]);
});

test("health reports a stale copy until it has been copied again", async () => {
  using m = await mirroredRows();
  await m.missTombstone();
  expect(await m.staleFindings()).toMatchObject([
    { severity: "problem", what: expect.stringContaining("keys of rows") },
  ]);
  await m.deleteCopy();
  await m.eventually(async () => expect(await m.keys()).toEqual(["second", "later"]));
  expect(await m.staleFindings()).toEqual([]);
});

test.each([
  { from: "url", nodes: 1, level: 7 },
  { from: "url", nodes: 1, level: 6 },
  { from: "kafkaUrl", nodes: 3, level: 7 },
])("from $from at level $level: a long outage in which no copied key was deleted is harmless", async (options) => {
  using m = await mirroredRows(options);
  await m.outage(async () => {
    await m.send("first", "replaced");
    await m.run(m.source.varve.transaction((tx) => tx.send("rows", { key: "first", value: "latest" })));
    await m.send("brief", "v");
    await m.send("brief", null);
    await m.world.runFor(outageMs);
  });
  expect(await m.target.status()).toMatchObject({ warnings: [], lag: 0, topics: [{ state: "copying" }] });
  expect(await m.target.read("rows")).toEqual(expect.arrayContaining(await m.source.read("rows")));
});

test("an idle topic's copy is not stale after a long outage if the source still has the tombstone", async () => {
  using m = await mirroredRows({ nodes: 3 });
  await m.outage(async () => {
    await m.world.runFor(outageMs);
    await m.send("first", "replaced");
    await m.send("first", null);
    await m.eventually(async () => expect(await m.source.read("rows")).toHaveLength(2));
  });
  expect(await m.target.status()).toMatchObject({ warnings: [], lag: 0 });
});

test("a key that the copy has deleted, or has only in an aborted transaction, need not be in the source", async () => {
  using m = await mirroredRows();
  await m.send("second", null);
  const abort = (tx) =>
    tx
      .send("rows", { key: "aborted", value: "v" })
      .then(() => m.source.sleep(500))
      .then(() => Promise.reject(new Error("planned")));
  await expect(m.run(m.source.varve.transaction(abort))).rejects.toThrow("planned");
  await m.world.runFor(2_000);
  await m.outage(async () => {
    for (const value of ["replaced", "latest"]) await m.send("first", value);
    await m.world.runFor(outageMs);
  });
  expect(await m.target.status()).toMatchObject({ warnings: [], lag: 0 });
});

test("an uncommitted record of a deleted key does not hide the missed tombstone", async () => {
  using m = await mirroredRows();
  await m.outage(async () => {
    await m.send("first", null);
    await m.world.runFor(outageMs);
    const neverCommit = (tx) => tx.send("rows", { key: "first", value: "open" }).then(() => new Promise(() => {}));
    m.source.varve.transaction(neverCommit).catch(() => {});
    await m.world.runFor(2_000);
  });
  expect(await m.staleFindings()).toHaveLength(1);
});

test("discard keeps a stale copy, so a source that dies right afterwards costs no record", async () => {
  using m = await mirroredRows();
  await m.missTombstone();
  const { warnings } = await m.create({ discard: true });
  m.source.machine(1).kill("power");
  await m.run(m.target.mirrors.promote("dr", { force: true }));
  expect(await m.keys()).toEqual(["first", "second", "later"]);
  expect(warnings).toEqual([expect.stringContaining("rows may hold keys")]);
});
