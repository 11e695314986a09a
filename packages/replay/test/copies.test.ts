// A replayed topic reads like its source: redriven copies are left out, and flows stay whole.

import type { ConsumerRecord, ProducerRecord, Varve } from "@varve/client";
import { recordCountOf, redriveHeaders } from "@varve/record";
import { expect, test } from "vitest";
import { diffTopics, planReplay, type ReplayProgress, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders, recordsOf, type Stage } from "./stage.ts";

const compacted = { partitions: 1, config: { "cleanup.policy": "compact" } };
const texts = (records: readonly ConsumerRecord[]) => records.map((record) => `${record.keyText()}=${record.text()}`);

/** Writes two old values, replaces one, deletes the other, and redrives both for the queue "mailer". */
async function createWithRedrives({ varve, create }: Stage): Promise<void> {
  const old = ["a", "b"].map((key) => ({ key: Buffer.from(key), value: Buffer.from("old") }));
  await create("orders", [...old, { key: "a", value: "new" }, { key: "b", value: null }], compacted);
  const { topicId } = await varve.admin.describeTopic("orders");
  await varve.send(
    "orders",
    old.map((record) => ({ ...record, headers: redriveHeaders(record, topicId, "mailer") })),
  );
}

test("a topic gets no redriven copy of a record that it has", () =>
  onStage(async (stage) => {
    const { varve, ports, replay } = stage;
    await createWithRedrives(stage);
    await replay();
    const read = await Array.fromAsync(varve.consume("copy", { group: "new", from: "earliest", until: "end" }));
    expect(texts(read)).toEqual(["a=old", "b=old", "a=new", "b="]);
    expect(await recordsOf(varve, "copy")).toHaveLength(4);
    expect(await verifyReplay(varve, defaultSpec, { ports })).toMatchObject({ equal: true, targetRecords: 4 });
  }));

test("a copy whose redrive marks have lapsed differs from its source", () =>
  onStage(async (stage) => {
    const { varve, create } = stage;
    await createWithRedrives(stage);
    const stored = await recordsOf(varve, "orders");
    await create("copy", stored as unknown as ProducerRecord[], compacted);
    expect(await diffTopics(varve, { topic: "orders" }, { topic: "copy" })).toMatchObject({ equal: false, extra: 2 });
  }));

/** Adds flows of a parent and three children, whose results name their flow. */
async function addFlows(varve: Varve, count: number, childBytes = 0): Promise<void> {
  const padding = "x".repeat(childBytes);
  for (let flow = 0; flow < count; flow += 1) {
    const children = [0, 1, 2].map(() => ({ name: "child", data: { flow, padding } }));
    await varve.queue("orders").addFlow({ name: "parent", data: { flow }, children });
  }
}

/** Runs the queue "copy". @returns for each parent that has run, its flow and those of its children. */
function workOnCopy(varve: Varve): number[][] {
  const parents: number[][] = [];
  const flowOf = (job: { data: unknown }) => (job.data as { flow: number }).flow;
  void varve.queue("copy").work({
    child: flowOf,
    async parent(job) {
      const children = await job.children();
      parents.push([flowOf(job), ...children.map((child) => (child as { result: number }).result)]);
    },
  });
  return parents;
}

test.each([
  { what: "small batches", config: { "max.message.bytes": 8_000 }, childBytes: 900, rate: undefined },
  {
    what: "batches that only fit compressed",
    config: { "max.message.bytes": 2_000 },
    childBytes: 900,
    rate: undefined,
  },
  { what: "a rate", config: {}, childBytes: 0, rate: 20 },
])("flows stay whole with $what, while a worker runs", ({ config, childBytes, rate }) =>
  onStage(async ({ cluster, varve, replay }) => {
    await addFlows(varve, 6, childBytes);
    await varve.admin.createTopic({ name: "copy", partitions: 1, config });
    const parents = workOnCopy(varve);
    expect(await replay({ rate })).toMatchObject({ written: 24, warnings: [] });
    await cluster.pass(5_000);
    expect(parents.sort()).toEqual([0, 1, 2, 3, 4, 5].map((flow) => [flow, flow, flow, flow]));
    for await (const batch of varve.consume("copy", { from: "earliest", until: "end", partitionMaxBytes: 1 }).batches())
      expect(batch.nextOffset % 4).toBe(0);
  }),
);

test("an interrupted replay continues at the start of a flow", () =>
  onStage(async ({ varve, read, replay, interrupt }) => {
    await addFlows(varve, 5);
    await interrupt();
    expect((await recordsOf(varve, "copy")).length % 4).toBe(0);
    await replay();
    expect(await read("copy")).toEqual(await read("orders"));
  }));

test.each([
  { where: "offset < 2 || offset > 5", ran: [[2, 2, 2, 2]] },
  { until: { offset: 6 }, ran: [[0, 0, 0, 0]] },
])("a parent without all its children is dead-lettered, with a warning: $where", ({ ran, ...selection }) =>
  onStage(async ({ cluster, varve, ports, replay }) => {
    await addFlows(varve, 3);
    const { warnings } = await replay(selection);
    expect(warnings).toEqual([expect.stringContaining("left out children")]);
    const parents = workOnCopy(varve);
    await cluster.pass(5_000);
    expect(parents).toEqual(ran);
    expect((await varve.queue("copy").deadLetters()).jobs).toMatchObject([{ name: "parent" }]);
    const [letter] = await recordsOf(varve, "dlq.copy");
    expect(letter.headers.map(({ value }) => Buffer.from(value).toString())).toContainEqual(
      expect.stringContaining("a replay left out children"),
    );
    const report = await verifyReplay(varve, { ...defaultSpec, ...selection }, { ports });
    expect(report).toMatchObject({ equal: true, notes: warnings });
  }),
);

test("a flow that cannot fit one batch is still copied, with a warning", () =>
  onStage(async ({ varve, read, replay }) => {
    const noise = () => Buffer.from(crypto.getRandomValues(new Uint8Array(600))).toString("hex");
    const children = [0, 1, 2].map(() => ({ name: "child", data: noise() }));
    await varve.queue("orders").addFlow({ name: "parent", children });
    await varve.admin.createTopic({ name: "copy", partitions: 1, config: { "max.message.bytes": 1_600 } });
    expect((await replay()).warnings).toEqual([expect.stringContaining("did not fit one batch")]);
    expect(await read("copy")).toEqual(await read("orders"));
  }));

test.each([
  { what: "one batch", config: {}, padding: 0 },
  { what: "several batches", config: { "max.message.bytes": 1_600 }, padding: 600 },
])("with another partition count, a flow of several keys stays in $what of one partition", ({ config, padding }) =>
  onStage(async ({ varve, replay }) => {
    const noise = () => Buffer.from(crypto.getRandomValues(new Uint8Array(padding))).toString("hex");
    for (let flow = 0; flow < 8; flow += 1) {
      const children = [0, 1, 2].map((at) => ({ name: "child", key: `${flow} ${at}`, data: noise() }));
      await varve.queue("orders").addFlow({ name: "parent", key: `${flow}`, children });
    }
    await varve.admin.createTopic({ name: "copy", partitions: 2, config });
    expect((await replay()).warnings).toContainEqual(expect.stringContaining("not in the partitions of their keys"));
    const flows = Map.groupBy(await recordsOf(varve, "copy"), (record) => record.keyText()[0]);
    expect(flows.size).toBe(8);
    for (const jobs of flows.values()) {
      const { partition, offset } = jobs[0];
      expect(jobs).toMatchObject([0, 1, 2, 3].map((at) => ({ partition, offset: offset + at })));
    }
  }),
);

test.each([
  { what: "a whole copy", warnings: [] },
  { what: "a filter", where: "offset == 0", warnings: ["left out records that cancel jobs"] },
  { what: "more partitions", partitions: 3, warnings: ["in other partitions than their jobs"] },
  { what: "a target in use", own: [{ value: "own" }], warnings: ["the target's own unfinished job"] },
  { what: "a live worker", hasWorker: true, warnings: ["queue readers has workers on copy"] },
])("a replay warns if a cancel may miss its job or end another: $what", (row) =>
  onStage(async ({ varve, replay }) => {
    const { where, partitions = 1, own, hasWorker, warnings } = row;
    const queue = varve.queue("orders");
    await queue.add("job", 1, { id: "x", key: "k" });
    await varve.transaction((tx) => queue.job("x").cancel({ tx }));
    await queue.job("x").status();
    await varve.admin.createTopic({ name: "copy", partitions });
    if (own !== undefined) await varve.send("copy", own);
    if (hasWorker) {
      void varve.work("copy", { group: "readers" }, () => {});
      while (!(await varve.admin.queues.list()).some(({ memberCount }) => memberCount > 0));
    }
    expect((await replay({ where })).warnings).toEqual(warnings.map((text) => expect.stringContaining(text)));
  }),
);

test.each([
  { what: "names a copied job", cancelled: "j0", warnings: ["cancel jobs within it"] },
  { what: "names a filtered job", cancelled: "j0", where: "offset > 0", warnings: [] },
  { what: "names a later job", cancelled: "j9", warnings: [] },
  { what: "is aborted", cancelled: "j0", aborts: true, warnings: [] },
  { what: "names a job of an earlier run", cancelled: "j0", resumes: true, warnings: ["orders-0 from offset 8"] },
])("a replay warns of a cancel after its range only if it counts: it $what", (row) =>
  onStage(async ({ varve, replay, interrupt }) => {
    const queue = varve.queue("orders");
    for (let at = 0; at < 10; at += 1) await queue.add("job", at, { id: `j${at}` });
    const cancel = varve.transaction(async (tx) => {
      await queue.job(row.cancelled).cancel({ tx });
      if (row.aborts) throw new Error("aborted");
    });
    await (row.aborts ? expect(cancel).rejects.toThrow("aborted") : cancel);
    await queue.job("j0").status();
    const spec = { until: { offset: 8 }, where: row.where };
    if (row.resumes) await interrupt(spec);
    const expected = row.warnings.map((text) => expect.stringContaining(text));
    expect((await replay(spec)).warnings).toEqual(expected);
    // A finished replay repeats its warnings.
    expect((await replay(spec)).warnings).toEqual(expected);
  }),
);

test("a replay at a rate merges the partitions by time", () =>
  onStage(async ({ cluster, create, replay }) => {
    const records = orders(60).map((record, at) => ({ ...record, timestamp: cluster.now() + at }));
    await create("orders", records);
    const timestamps: number[] = [];
    await replay({ rate: 500, to: { name: "times", handler: ({ timestamp }) => timestamps.push(timestamp) } });
    expect(timestamps).toEqual(records.map(({ timestamp }) => timestamp));
  }));

test("the plan warns that old values replace newer ones in a compacted target", () =>
  onStage(async ({ cluster, varve, ports, create }) => {
    await create("copy", orders(1), compacted);
    await cluster.pass(10);
    await create("orders", orders(5), compacted);
    expect((await planReplay(varve, defaultSpec, { ports })).warnings).toEqual([]);
    await cluster.pass(10);
    await varve.send("copy", orders(1));
    expect((await planReplay(varve, defaultSpec, { ports })).warnings).toHaveLength(1);
    const { warnings, notes } = await planReplay(varve, { ...defaultSpec, to: { topic: "orders" } }, { ports });
    expect(warnings).toEqual([expect.stringContaining("brings a deleted key back")]);
    expect(notes).toContainEqual(expect.stringContaining("skips the copy of a job with an id"));
  }));

test("the plan and the progress show how long the original timing takes", () =>
  onStage(async ({ cluster, varve, ports, create, replay }) => {
    const timestampOf = (at: number) => (at === 0 ? Math.floor(cluster.now() / 1_000) : cluster.now() + at * 10_000);
    const records = orders(21).map((record, at) => ({ ...record, timestamp: timestampOf(at) }));
    await create("orders", records, { partitions: 1, config: { "retention.ms": -1 } });
    const spec = { ...defaultSpec, speed: 10 };
    const plan = await planReplay(varve, { ...spec, from: { offset: 1 } }, { ports });
    expect(plan).toMatchObject({
      warnings: [],
      notes: expect.arrayContaining([expect.stringMatching(/about 19 s\.$/)]),
    });
    expect((await planReplay(varve, spec, { ports })).warnings).toEqual([expect.stringMatching(/about \d{4} days\./)]);
    const stop = new AbortController();
    const onProgress = ({ written, timeLeftMs }: ReplayProgress) => written === 1 && stop.abort(timeLeftMs);
    expect(await replay(spec, { signal: stop.signal, onProgress }).catch((reason) => reason)).toBeGreaterThan(1e11);
  }));

test("a resume that splits its batches for a lowered limit keeps each flow in one", () =>
  onStage(async ({ varve, replay }) => {
    await addFlows(varve, 5, 100);
    const append = varve.raw.append.bind(varve.raw);
    varve.raw.append = () => Promise.reject(new Error("killed"));
    await expect(replay()).rejects.toThrow("killed");
    await varve.admin.alterConfigs("copy", { set: { "max.message.bytes": 1_500 } });
    const counts = [];
    varve.raw.append = (batches) => {
      counts.push(...batches.map(({ batch }) => recordCountOf(batch, 0)));
      return append(batches);
    };
    await replay();
    expect(counts).toEqual([4, 4, 4, 4, 4]);
  }));
