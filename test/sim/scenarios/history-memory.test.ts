// The offset histories of 5,000 groups share a tenth of a small node's memory budget.

import { expect, test } from "vitest";
import { Stage } from "../../support/protocols/stage.ts";

const budgetBytes = 32 * 2 ** 20;

test("5,000 groups with full histories take a tenth of the budget, and leave space for new groups", async () => {
  const stage = await Stage.start(1, { "offsets.topic.num.partitions": 3 }, []);
  // A node sizes the histories by its memory at the start.
  stage.budgetBytes = budgetBytes;
  await stage.stop(1);
  await stage.run(stage.boot(1));
  const { groups } = stage.varve.admin;
  await stage.run(stage.varve.admin.createTopic({ name: "orders", partitions: 1 }));
  const plan = await stage.run(groups.planSeek("g0", "earliest", { topics: ["orders"] }));
  const ids = Array.from({ length: 5_000 }, (_, at) => `g${at}`);
  const { metrics } = stage.world.node("n1").ports;
  async function seekAll(times: number): Promise<number> {
    for (let at = 0; at < times * ids.length; at += 500) {
      const wave = ids.slice(at % ids.length, (at % ids.length) + 500);
      await stage.run(Promise.all(wave.map((groupId) => groups.applySeek({ ...plan, groupId }))));
    }
    await stage.world.runFor(3_000);
    return metrics.value("varve_memory_state_bytes", { owner: "groups" });
  }
  const emptyBytes = await seekAll(1);
  const fullBytes = await seekAll(2);
  expect(fullBytes).toBeGreaterThan(emptyBytes);
  expect(await seekAll(1)).toBe(fullBytes);
  expect(fullBytes - emptyBytes).toBeLessThan(budgetBytes / 10);
  expect(metrics.value("varve_memory_fill_ratio")).toBeLessThan(0.8);
  await stage.run(groups.applySeek({ ...plan, groupId: "new" }));
}, 120_000);
