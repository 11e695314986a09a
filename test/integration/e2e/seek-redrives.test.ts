// A seek warns of the redriven records that it repeats, or that a copy of a group does not get.

import { expect, test } from "vitest";
import { startStage } from "../state/stage.ts";

/** Pipeline "billing" has dead-lettered one of five orders, and that one has been redriven. */
async function redriven() {
  const stage = await startStage({ orders: 1 });
  const { cluster, varve } = stage;
  const options = { id: "billing", topics: "orders", from: "earliest", until: "end" } as const;
  const run = (failing?: string) =>
    cluster.run(
      varve.pipeline({ ...options, deadLetter: "failed", retry: { attempts: 1 }, onError() {} }, (order) => {
        if (order.text() === failing) throw new Error("a bug");
      }),
    );
  await stage.send("orders", ...["a", "b", "c", "d", "e"].map((value) => ({ value })));
  await run("c");
  await cluster.run(varve.admin.queues.redrive("billing", { deadLetterTopic: "failed" }));
  const seek = (group: string, to) => cluster.run(varve.admin.groups.seek(group, to));
  return { ...stage, run, seek };
}

test("a seek back warns that a record and its redriven copy are both handled again", async () => {
  const stage = await redriven();
  await stage.run();
  const plan = await stage.seek("billing", "earliest");
  expect(plan.warnings).toEqual([expect.stringMatching(/1 redriven record .*offset 5 of orders-0.*twice/)]);
  expect(stage.warnings).toEqual(plan.warnings);
});

test("a copy of a group warns of the redriven records that only that group gets", async () => {
  const stage = await redriven();
  const plan = await stage.seek("renamed", { group: "billing" });
  expect(plan.warnings).toEqual([expect.stringMatching(/renamed will skip 1 redriven record .*run billing/)]);
  await stage.run();
  expect(await stage.seek("renamed", { group: "billing" })).not.toHaveProperty("warnings");
});

test("a seek that repeats no redriven record does not warn", async () => {
  const stage = await redriven();
  await stage.run();
  await stage.send("orders", { value: "f" });
  await stage.run();
  await stage.seek("billing", { shift: -1 });
  await stage.seek("billing", "latest");
  expect(stage.warnings).toEqual([]);
});
