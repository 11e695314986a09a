// A live merge by time, when one partition's fetch response is slower than another's.

import { connect } from "@varve/client";
import { aggregate, orderedPipeline } from "@varve/client/state";
import { expect, test } from "vitest";
import { twoSiteWorld } from "../../../packages/mirror/test/scenarios/world.ts";

const starts = {
  orderedPipeline: (varve, seen) =>
    orderedPipeline(varve, { id: "p", topics: "events" }, (record) => seen.push(record.text())),
  aggregate: (varve, seen) => {
    const options = { id: "p", topics: "events", repartition: true, window: { sizeMs: 1_000 }, graceMs: 0 };
    return aggregate(varve, { ...options, initial: "", add: (_, record) => record.text() }, ({ value }) =>
      seen.push(value),
    );
  },
};

test.each(Object.keys(starts))("%s takes an acked record before a later one that jumps ahead in time", async (kind) => {
  using sites = twoSiteWorld();
  const { run, world } = sites;
  const site = await sites.site("a", { nodes: 3 });
  const { admin, varve } = site;
  await run(admin.createTopic({ name: "events", partitions: 3 }));
  const seen: string[] = [];
  const { ports } = world.node("reader");
  const reader = await run(connect(`${site.hosts[0]}:7070`, { ports, onWarning() {} }));
  const pipeline = starts[kind](reader, seen);
  await run(pipeline.ready());
  const startMs = ports.clock.wallMs() - 3_600_000;
  const send = (partition: number, value: string, afterMs: number) =>
    run(varve.send("events", { partition, key: "ada", value, timestamp: Math.floor(startMs) + afterMs }));
  const { partitions } = await run(admin.describeTopic("events"));
  const expected: string[] = [];
  for (const { partition, leader } of partitions) {
    const at = 100_000 * partition;
    await send(partition, `first ${partition}`, at);
    await world.runFor(2_000);
    world.network.cut("reader", site.hosts[leader - 1]);
    await send(partition, `delayed ${partition}`, at + 10_000);
    await send((partition + 1) % 3, `ahead ${partition}`, at + 50_000);
    await world.runFor(300);
    world.network.healAll();
    await world.runFor(3_000);
    expected.push(`first ${partition}`, `delayed ${partition}`, `ahead ${partition}`);
  }
  await world.runFor(20_000);
  // The last window of old data stays open.
  expect(seen).toEqual(kind === "aggregate" ? expected.slice(0, -1) : expected);
});
