// Replays of one key, with and without a key index.

import type { ConsumerRecord } from "@varve/client";
import { expect, test } from "vitest";
import { planReplay, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders, recordsOf, type Stage } from "./stage.ts";

const totalsOf = (records: readonly ConsumerRecord[]) => records.map((record) => record.json().total);

async function replayKey({ replay }: Stage, key: string, spec = {}) {
  const records: ConsumerRecord[] = [];
  const to = { name: "collect", handler: (record: ConsumerRecord) => void records.push(record) };
  const { plan, filtered } = await replay({ key, to, ...spec });
  return { totals: totalsOf(records), partitions: plan.partitions.length, filtered };
}

test.each([true, false])("a copy has only the key's records, and verifies, with key.index=%s", (isIndexed) =>
  onStage(async (stage) => {
    const { varve, ports } = stage;
    await stage.create("orders", orders(30), { config: { "key.index": isIndexed } });
    const spec = { ...defaultSpec, key: "c2", where: "value.total > 2" };
    const { plan, filtered } = await stage.replay(spec);
    expect(plan.partitions).toHaveLength(isIndexed ? 1 : 3);
    // With the index, no record of another key is read.
    expect(filtered === 1).toBe(isIndexed);
    expect(totalsOf(await recordsOf(varve, "copy"))).toEqual([9, 16, 23]);
    expect((await verifyReplay(varve, spec, { ports })).equal).toBe(true);
    expect((await planReplay(varve, { ...spec, key: "c3" }, { ports })).status).toBe("new");
  }),
);

test.each([undefined, 1_000])("a key is followed through a growth and a later run, at rate %s", (rate) =>
  onStage(async (stage) => {
    const { varve, cluster } = stage;
    await stage.create("orders", orders(14), { partitions: 2 });
    await varve.admin.createPartitions("orders", 5);
    await (await cluster.connect()).send("orders", orders(28).slice(14));
    expect(await replayKey(stage, "c2", { rate })).toMatchObject({ totals: [2, 9, 16, 23], partitions: 5 });
    await varve.admin.createPartitions("orders", 11);
    await (await cluster.connect()).send("orders", orders(35).slice(28));
    expect((await replayKey(stage, "c2", { rate })).totals).toEqual([30]);
  }),
);

test("a key is found in the partitions that its producer has chosen", () =>
  onStage(async (stage) => {
    await stage.create(
      "orders",
      orders(21).map((record, at) => ({ ...record, partition: at % 3 })),
    );
    const { totals, partitions } = await replayKey(stage, "c0");
    expect({ totals: totals.sort((one, other) => one - other), partitions }).toEqual({
      totals: [0, 7, 14],
      partitions: 3,
    });
  }));

test("a copy into a topic with a key index moves each key to its own partition", () =>
  onStage(async (stage) => {
    const { varve, ports } = stage;
    await stage.create(
      "orders",
      orders(21).map((record, at) => ({ ...record, partition: (at % 7) % 3 })),
    );
    await varve.admin.createTopic({ name: "copy", partitions: 3, config: { "key.index": true } });
    await stage.replay();
    expect(totalsOf((await varve.key("copy", "c1").read()).records)).toEqual([1, 8, 15]);
    expect((await verifyReplay(varve, defaultSpec, { ports })).equal).toBe(true);
  }));
