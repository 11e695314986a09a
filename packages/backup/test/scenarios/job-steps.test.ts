// Restores the topic of a queue with steps under a new topic id.

import { expect, test } from "vitest";
import { MemoryStore, site } from "./world.ts";

const minute = 60_000;

test("sleeping jobs of a restored topic keep their steps, their events and the end of their sleep", async () => {
  await using source = await site(new MemoryStore());
  const { varve, run, sleep } = source;
  const nowMs = () => varve.raw.ports.clock.wallMs();
  let charges = 0;
  const order = async (job) => {
    const charge = await job.step("charge", () => ++charges);
    await job.sleep("cool-off", 10 * minute);
    return { charge, note: await job.waitFor("noted"), endMs: nowMs() };
  };
  const shop = varve.queue("shop", { steps: true });
  const first = shop.work({ order }, { concurrency: 1 });
  const startMs = nowMs();
  const jobs = [await run(shop.add("order", null, { id: "a" })), await run(shop.add("order", null))];
  for (const job of jobs) await run(job.notify("noted", "fragile"));
  await run(sleep(5 * minute));
  first.close();
  await run(first);

  await source.backUp();
  await source.restore({ topic: "shop", name: "copy" });
  const copy = varve.queue("copy", { steps: true });
  const second = copy.work({ order });
  for (const [at, { position }] of jobs.entries()) {
    const result = await run(copy.job({ ...position, topic: "copy" }).result());
    expect(result).toMatchObject({ charge: at + 1, note: "fragile" });
    expect(Math.floor((result.endMs - startMs) / minute)).toBe(10);
  }
  expect(charges).toBe(2);
  second.close();
  await run(second);
});
