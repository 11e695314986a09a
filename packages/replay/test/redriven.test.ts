// A replay passes on each original record once: itself, or a redriven copy in its place.

import type { ConsumerRecord, Varve } from "@varve/client";
import { originHeaders, redriveHeaders } from "@varve/record";
import { expect, test } from "vitest";
import { planReplay, type ReplaySpec, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders, recordsOf, type Stage } from "./stage.ts";

const totalOf = (record: ConsumerRecord) => (record.json() as { total: number }).total;

/** Writes ten orders, and then the first three again as redriven copies. */
async function createWithRedrives({ varve, create }: Stage, { config = {}, hasOrigins = true } = {}): Promise<void> {
  await create("orders", orders(10), { partitions: 1, config });
  await redrive(varve, (await recordsOf(varve, "orders")).slice(0, 3), hasOrigins);
}

/** Writes copies for the queue "billing", as releases have. The early ones named no origin. */
async function redrive(varve: Varve, records: readonly ConsumerRecord[], hasOrigins: boolean): Promise<void> {
  const { topicId } = await varve.admin.describeTopic("orders");
  const copies = records.map((record) => ({
    key: record.key,
    value: record.value,
    headers: [
      ...(hasOrigins ? originHeaders(record, topicId, record) : []),
      ...redriveHeaders(record, topicId, "billing"),
    ],
  }));
  await varve.send("orders", copies);
}

async function readAsGroup(varve: Varve): Promise<number[]> {
  return (await Array.fromAsync(varve.consume("copy", { group: "repair", from: "earliest", until: "end" }))).map(
    totalOf,
  );
}

test.for([
  { selection: { from: { offset: 5 } }, totals: [5, 6, 7, 8, 9, 0, 1, 2] },
  { selection: { from: { offset: 5 } }, hasOrigins: false, totals: [5, 6, 7, 8, 9, 0, 1, 2] },
  { selection: { from: { offset: 2 } }, totals: [2, 3, 4, 5, 6, 7, 8, 9, 0, 1] },
  { selection: { where: "offset >= 9" }, totals: [9, 0, 1, 2] },
  { selection: { where: '"varve.queue.group" in headers' }, totals: [0, 1, 2] },
  { selection: {}, hasOrigins: false, totals: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9] },
])("a group, a queue and a handler get each selected order once: %j", ({ selection, hasOrigins, totals }) =>
  onStage(async (stage) => {
    const { cluster, varve, ports, replay } = stage;
    await createWithRedrives(stage, { hasOrigins });
    await replay(selection);
    expect(await readAsGroup(varve)).toEqual(totals);
    expect(await verifyReplay(varve, { ...defaultSpec, ...selection }, { ports })).toMatchObject({ equal: true });

    const jobs: number[] = [];
    void varve.work("copy", { group: "workers", from: "earliest" }, (job) => void jobs.push(totalOf(job)));
    await cluster.pass(5_000);
    expect(jobs.sort()).toEqual(totals.toSorted());

    const handled: number[] = [];
    await replay({ ...selection, to: { name: "repair", handler: (record) => handled.push(totalOf(record)) } });
    expect(handled).toEqual(totals);
  }),
);

test.for([true, false])(
  "a copy stands in for an original outside a time range; it names its origin: %s",
  (hasOrigins) =>
    onStage(async (stage) => {
      const { cluster, varve, create, replay } = stage;
      const records = orders(2).map((record, at) => ({ ...record, timestamp: cluster.now() - at * 7_200_000 }));
      await create("orders", records, { partitions: 1 });
      await redrive(varve, (await recordsOf(varve, "orders")).slice(1), hasOrigins);
      await cluster.pass(1_000);
      await replay({ from: "-1h", until: "now" });
      expect(await readAsGroup(varve)).toEqual([0, 1]);
    }),
);

test("a compacted target gets no stand-in, since it could replace a newer value", () =>
  onStage(async (stage) => {
    const { varve, ports, replay } = stage;
    await createWithRedrives(stage, { config: { "cleanup.policy": "compact" } });
    const from = { offset: 5 };
    expect(await replay({ from })).toMatchObject({ written: 5, filtered: 3 });
    expect(await readAsGroup(varve)).toEqual([5, 6, 7, 8, 9]);
    expect(await verifyReplay(varve, { ...defaultSpec, from }, { ports })).toMatchObject({ equal: true });
  }));

test("an export has no redriven copy of a record that it has", () =>
  onStage(async (stage) => {
    await createWithRedrives(stage);
    let text = "";
    await stage.replay({ to: { output: (lines) => (text += new TextDecoder().decode(lines)) } });
    expect(text.trim().split("\n")).toHaveLength(10);
  }));

test("a run that goes on from a finished one sends no copy of that one's records", () =>
  onStage(async (stage) => {
    const { varve, create, replay } = stage;
    await create("orders", orders(3), { partitions: 1 });
    await replay({ from: { offset: 1 } });
    await redrive(varve, await recordsOf(varve, "orders"), true);
    expect(await replay({ from: { offset: 1 } })).toMatchObject({ written: 1, filtered: 2 });
  }));

test("no copy brings back a deleted record, in a run or in its verification", () =>
  onStage(async (stage) => {
    const { varve, ports, replay } = stage;
    await createWithRedrives(stage);
    const spec = { ...defaultSpec, from: { offset: 0 }, skipExpired: true };
    await replay(spec);
    await varve.admin.deleteRecords("orders", [{ partition: 0, before: 3 }]);
    expect(await verifyReplay(varve, spec, { ports })).toMatchObject({ equal: true });
    expect(await replay({ to: { topic: "later" } })).toMatchObject({ written: 7 });
  }));

test("a repair does not end a key on the old value of a redriven copy", () =>
  onStage(async (stage) => {
    const { varve, create } = stage;
    await create(
      "orders",
      [0, 1].map((total) => ({ key: "ada", value: JSON.stringify({ total }) })),
      { partitions: 1 },
    );
    await redrive(varve, (await recordsOf(varve, "orders")).slice(0, 1), true);
    await Array.fromAsync(varve.consume("orders", { group: "billing", from: "earliest", until: "end" }));
    const { repeats } = await planReplay(varve, { ...defaultSpec, to: { group: "billing" } }, { ports: stage.ports });
    expect(repeats).toEqual({ selected: 2, later: 0 });
  }));

test("a URL and a handler get a redriven copy under the idempotency key of its original", () =>
  onStage(async (stage) => {
    await createWithRedrives(stage);
    let keys: string[] = [];
    stage.ports.fetch = async (_url, request) => {
      keys.push(new Headers(request!.headers).get("idempotency-key")!);
      return new Response();
    };
    async function keysOf(spec: Partial<ReplaySpec>): Promise<string[]> {
      keys = [];
      await stage.replay(spec);
      return keys.sort();
    }
    const handler = (record: ConsumerRecord) => keys.push(record.idempotencyKey);
    for (const to of [{ url: "http://127.0.0.1/orders" }, { name: "keys", handler }]) {
      const all = await keysOf({ to });
      expect(all).toHaveLength(10);
      expect(new Set(all).size).toBe(10);
      expect(await keysOf({ to, from: { offset: 10 } })).toEqual(all.slice(0, 3));
    }
  }));
