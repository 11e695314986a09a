// Replays of a topic that has grown, and so holds a key's records in several partitions.

import type { ConsumerRecord } from "@varve/client";
import { expect, test } from "vitest";
import { planReplay, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, recordsOf, type Stage } from "./stage.ts";

const keys = Array.from({ length: 60 }, (_, at) => `k${at}`);

/** Writes each key once under 2, 3 and 7 partitions. The timestamps run backwards, so they cannot give the order. */
async function grow({ varve, cluster, create }: Stage): Promise<void> {
  const nowMs = Math.floor(varve.raw.ports.clock.wallMs());
  const round = (count: number) => keys.map((key) => ({ key, value: `${count}`, timestamp: nowMs - count }));
  await create("orders", round(2), { partitions: 2 });
  for (const count of [3, 7]) {
    await varve.admin.createPartitions("orders", count);
    await (await cluster.connect()).send("orders", round(count));
  }
}

function historiesOf(records: readonly ConsumerRecord[]): Set<string> {
  const byKey = Map.groupBy(records, (record) => record.keyText());
  return new Set(Array.from(byKey.values(), (all) => [...new Set(all.map((record) => record.text()))].join()));
}

function collector() {
  const records: ConsumerRecord[] = [];
  return { records, to: { name: "collect", handler: (record: ConsumerRecord) => void records.push(record) } };
}

test.each([undefined, 1_000])("a handler gets each key's records in order, also after a resume, at rate %s", (rate) =>
  onStage(async (stage) => {
    await grow(stage);
    const { records, to } = collector();
    await stage.interrupt({ to });
    await stage.replay({ to, rate });
    expect(historiesOf(records)).toEqual(new Set(["2,3,7"]));
  }),
);

test.each([
  [{ partitions: [1, 2, 5] }, undefined],
  [{ until: { offset: 5 } }, undefined],
  [{ until: { offset: 5 } }, 1_000],
])("a replay of %o at rate %s waits for nothing outside its range", (range, rate) =>
  onStage(async (stage) => {
    await grow(stage);
    const { records, to } = collector();
    const { plan, written } = await stage.replay({ ...range, to, rate });
    expect(plan.status).toBe("new");
    expect(written).toBeGreaterThan(20);
    for (const history of historiesOf(records)) expect(history).toMatch(/^(2,?)?(3,?)?7?$/);
  }),
);

test("a copy has each key in one partition and in order, and verifies", () =>
  onStage(async (stage) => {
    const { varve, ports } = stage;
    await grow(stage);
    expect((await planReplay(varve, defaultSpec, { ports })).notes).toContainEqual(
      expect.stringContaining("orders has grown, so records are partitioned by key"),
    );
    await stage.interrupt();
    await stage.replay();
    const copies = await recordsOf(varve, "copy");
    expect(new Set(copies.map((record) => `${record.keyText()} ${record.partition}`)).size).toBe(keys.length);
    expect(historiesOf(copies)).toEqual(new Set(["2,3,7"]));
    expect(await verifyReplay(varve, defaultSpec, { ports })).toMatchObject({ equal: true, sourceRecords: 180 });
  }));

test("a range after the last growth keeps its partitions", () =>
  onStage(async ({ varve, create, replay, read }) => {
    await create("orders", [], { partitions: 2 });
    await varve.admin.createPartitions("orders", 3);
    await varve.send(
      "orders",
      keys.map((key) => ({ key, value: "new", partition: 1 })),
    );
    await replay();
    expect(await read("copy")).toEqual(await read("orders"));
  }));
