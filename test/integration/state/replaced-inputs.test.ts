// A pipeline with state whose input was deleted, and then restored, replayed into, or filled with new records.

import { aggregate, joinStreams, keyedState, rebuildState } from "@varve/client/state";
import { runReplay } from "@varve/replay";
import { expect, onTestFinished, test } from "vitest";
import { MemoryStore, site } from "../../../packages/backup/test/scenarios/world.ts";
import { MemoryFiles } from "../../../packages/replay/test/memory-files.ts";

const kinds = {
  keyed: (varve, report) =>
    varve.pipeline({ id: "count", topics: "clicks", from: "earliest", until: "end", state: keyedState() }, (_, tx) => {
      tx.state.set("ada", (tx.state.get("ada") ?? 0) + 1);
      report(tx.state.get("ada"));
    }),
  windowed: (varve, report) => counting(varve, report, { window: { sizeMs: 1e11 }, graceMs: 1e11, emit: "update" }),
  grouped: (varve, report) => counting(varve, report, { groupBy: () => "all", repartition: true }),
  repartitioned: (varve, report) => counting(varve, report, { repartition: true }),
};

function counting(varve, report, more) {
  const options = { id: "count", topics: "clicks", from: "earliest", until: "end", initial: 0 };
  return aggregate(varve, { ...options, ...more, add: (count) => count + 1 }, ({ value }) => report(value));
}

/** The pipeline has counted 100 clicks, of which the backup and the topic "archive" hold `saved`. */
async function counted(kind: keyof typeof kinds, { saved = 100, expired = 0, config = {} } = {}) {
  const at = await site(new MemoryStore(), { config });
  onTestFinished(() => at[Symbol.asyncDispose]());
  const { admin, run } = at;
  const warnings: string[] = [];
  const varve = await at.connect({ onWarning: (warning) => warnings.push(warning) });
  let [sent, total] = [0, 0];
  const click = async (count: number, more = {}) => {
    await at.cluster.pass(10);
    const records = Array.from({ length: count }, () => ({ key: "ada", value: `${sent++}`, ...more }));
    await run(varve.send("clicks", records));
  };
  const count = async () => {
    await run(kinds[kind](varve, (value) => (total = value)));
    return total;
  };
  const create = () => run(admin.createTopic({ name: "clicks", partitions: 1 }));
  const replay = (topic: string, to: string) =>
    run(runReplay(varve, { topic, to: { topic: to }, stateDirectory: "state" }, { ports: new MemoryFiles() }));
  await create();
  await click(saved);
  await count();
  await run(admin.deleteRecords("clicks", [{ partition: 0, before: expired }]));
  await at.backUp();
  await replay("clicks", "archive");
  await click(100 - saved);
  expect(await count()).toBe(100);
  await run(admin.deleteTopic("clicks"));
  const seek = (offset: number) => run(admin.groups.seek("count", { offset }, { topics: ["clicks"] }));
  return { ...at, warnings, click, count, create, replay, seek, rebuild: () => run(rebuildState(varve, "count")) };
}

const stopped = (advice: string) => ({
  name: "StateError",
  reason: "rewound",
  message: expect.stringContaining(advice),
});

test.each(["keyed", "windowed"] as const)("a %s pipeline stops at a restored input until it is moved", async (kind) => {
  const stage = await counted(kind, { saved: 60, expired: 10 });
  await stage.restore({ topic: "clicks" });
  await stage.click(50);
  await expect(stage.count()).rejects.toMatchObject(stopped("seek it to 60"));
  await stage.seek(59);
  await expect(stage.count()).rejects.toMatchObject(stopped("seek it to 60"));
  await stage.seek(60);
  expect(await stage.count()).toBe(150);
});

test("after a restore, a rebuild counts each record once", async () => {
  const stage = await counted("keyed");
  await stage.restore({ topic: "clicks" });
  await expect(stage.count()).rejects.toMatchObject(stopped("rebuildState"));
  await stage.rebuild();
  await stage.click(1);
  expect(await stage.count()).toBe(101);
});

test("after a second restore of one backup, the error names the end of what the state includes", async () => {
  const stage = await counted("keyed");
  const restore = async () => {
    await stage.run(stage.admin.deleteTopic("clicks"));
    await stage.restore({ topic: "clicks" });
  };
  await stage.create();
  await stage.click(6);
  await stage.count();
  await stage.click(4);
  await stage.backUp();
  await restore();
  await expect(stage.count()).rejects.toMatchObject(stopped("seek it to 6,"));
  await stage.seek(6);
  await stage.click(1);
  expect(await stage.count()).toBe(111);
  await restore();
  await expect(stage.count()).rejects.toMatchObject(stopped("seek it to 10,"));
  await stage.seek(10);
  await stage.click(2);
  expect(await stage.count()).toBe(113);
});

test("a pipeline also stops at a restored copy of a restored input", async () => {
  const stage = await counted("keyed", { expired: 10 });
  await stage.restore({ topic: "clicks" });
  await stage.click(5);
  await stage.backUp();
  await stage.run(stage.admin.deleteTopic("clicks"));
  await stage.restore({ topic: "clicks" });
  await expect(stage.count()).rejects.toMatchObject(stopped("seek it to 100"));
  await stage.seek(100);
  expect(await stage.count()).toBe(105);
});

test.each(["grouped", "repartitioned"] as const)(
  "a %s pipeline skips what it has counted of a restored input",
  async (kind) => {
    const stage = await counted(kind, { saved: 60, expired: 10 });
    await stage.restore({ topic: "clicks" });
    await stage.click(50);
    expect(await stage.count()).toBe(150);
    expect(stage.warnings).toContainEqual(expect.stringContaining("records that the state includes are skipped"));
  },
);

test("a join of streams stops at a restored side", async () => {
  const stage = await counted("keyed");
  await stage.restore({ topic: "clicks" });
  const options = {
    id: "join",
    left: "clicks",
    right: "archive",
    withinMs: 0,
    from: "earliest",
    until: "end",
  } as const;
  const join = () => stage.run(joinStreams(stage.varve, options, () => {}));
  await join();
  await stage.backUp();
  await stage.run(stage.admin.deleteTopic("archive"));
  await stage.restore({ topic: "archive" });
  await expect(join()).rejects.toMatchObject(stopped("archive-0"));
});

test.each(["keyed", "grouped"] as const)("a %s pipeline stops at a replay into its recreated input", async (kind) => {
  const stage = await counted(kind);
  await stage.create();
  await stage.replay("archive", "clicks");
  await expect(stage.count()).rejects.toMatchObject(stopped("is a copy of a record"));
  await stage.rebuild();
  await stage.click(1);
  expect(await stage.count()).toBe(101);
});

test.each(["keyed", "grouped"] as const)("a %s pipeline counts the new records of a recreated input", async (kind) => {
  const stage = await counted(kind);
  await stage.create();
  await stage.click(5);
  expect(await stage.count()).toBe(105);
  expect(stage.warnings.filter((warning) => warning.includes("pipeline count"))).toEqual([]);
});

test("new records with old timestamps count, with a warning", async () => {
  const stage = await counted("keyed");
  await stage.create();
  await stage.click(5, { timestamp: stage.cluster.now() - 3_600_000 });
  expect(await stage.count()).toBe(105);
  expect(stage.warnings).toContainEqual(expect.stringContaining("may be copies"));
});
