// A seeded property test: live input, a backlog and a rebuild all give the results of a plain model. The input has
// records out of order, fast clocks, two partitioners and added partitions. `VARVE_TEST_STATE_SEEDS` sets the number of seeds.

import { crc32 } from "node:zlib";
import { rebuildState } from "@varve/client/state";
import { expect, test } from "vitest";
import { graceMs, type InputEvent, kinds } from "./models.ts";
import { startStage } from "./stage.ts";

const layouts = {
  "keys in place": {},
  groupBy: { groupBy: (record) => record.keyText() },
  repartition: { repartition: true },
};
const eventCount = 240;
const laterId = 999_999_999;
const stepMs = 125;
const seeds = Array.from({ length: Number(process.env.VARVE_TEST_STATE_SEEDS ?? 1) }, (_, at) => at + 1);
const cases = seeds.flatMap((seed) =>
  kinds.flatMap((kind, at) =>
    Object.keys(layouts).map((layout, offset) => ({
      seed,
      kind,
      layout,
      isTimeInValue: (seed + at + offset) % 2 === 0,
    })),
  ),
);

test.each(cases)("$kind.name with $layout, seed $seed", async ({ seed, kind, layout, isTimeInValue }) => {
  let state = crc32(`${seed} ${kind.name} ${layout}`);
  const below = (limit: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
  const stage = await startStage({ left: 2, right: 2, live: 1, backlog: 1, rebuilt: 1 }, { seed });
  const { cluster, varve } = stage;
  const time = isTimeInValue ? (record) => record.json().timeMs : undefined;
  const start = (id: string, output: string, options = {}) =>
    kind.start(varve, { id, time, ...layouts[layout], ...options }, (tx, value) => tx.send(output, { value }));
  // `groupBy` repartitions a join's stream, but not its table.
  const movable = {
    "keys in place": [],
    groupBy: kind.hasTable ? ["left"] : ["left", "right"],
    repartition: ["left", "right"],
  }[layout];
  const isAllCrc = layout === "keys in place" && below(2) === 0;
  const counts = { left: 2, right: 2 };
  const growsAt = 20 + below(100);
  const live = [start("live", "live"), start("live", "live")];
  await cluster.pass(2_000);

  const events: InputEvent[] = [];
  for (let id = 0; id < eventCount; id += 1) {
    await cluster.pass(stepMs);
    for (const topic of id === growsAt ? movable : []) {
      counts[topic] = 3;
      await cluster.run(varve.admin.createPartitions(topic, 3, { force: true }));
    }
    if (id === 150) await stage.stop(live.shift());
    const topic = kind.hasRight && below(2) === 0 ? "right" : "left";
    const isRow = kind.hasTable && topic === "right";
    const writtenMs = Math.floor(cluster.now());
    // A lookup or a timer needs the exact time of writing, which only a true timestamp tells.
    const mayBeFast = id > 30 && id < eventCount / 2 && !isRow && (isTimeInValue || !kind.needsWriteTime);
    const delayMs = isRow || kind.needsOrder ? 0 : below(graceMs / 2);
    const timeMs = writtenMs + (mayBeFast && below(6) === 0 ? [40_000, 600_000][below(2)] : -delayMs);
    const event = { id, topic, key: `key-${below(24)}`, timeMs, writtenMs, isDeletion: isRow && below(5) === 0 };
    const isCrc = isAllCrc || (movable.includes(topic) && below(2) === 0);
    events.push(event);
    await stage.send(topic, {
      key: event.key,
      value: event.isDeletion ? null : JSON.stringify({ id, timeMs }),
      timestamp: isTimeInValue ? writtenMs : timeMs,
      partition: isCrc ? crc32(event.key) % counts[topic] : undefined,
    });
  }

  const resultsOf = async (pipeline, id: string, output: string) => {
    await stage.settle(id);
    await cluster.pass(output === "live" ? 660_000 : 15_000);
    await stage.stop(pipeline);
    const results = (await stage.read(output)).map((record) => record.text());
    return results.filter((result) => !result.includes(`${laterId}`) && !result.includes("later")).sort();
  };
  const expected = kind.model(events).sort();
  expect(expected.length).toBeGreaterThan(10);
  expect(await resultsOf(live[0], "live", "live"), "live").toEqual(expected);
  // The input is old by now, so only later records close its last windows.
  const value = JSON.stringify({ id: laterId, timeMs: Math.floor(cluster.now()) });
  for (const topic of kind.hasRight ? ["left", "right"] : ["left"]) {
    const keys = Array.from({ length: 24 }, (_, at) => `later-${at}`);
    await stage.send(
      topic,
      ...keys.map((key) => ({ key, value, partition: isAllCrc ? crc32(key) % counts[topic] : undefined })),
    );
  }
  const small = { commitRecordsMax: 20 + below(50), partitionMaxBytes: 2_000 };
  expect(await resultsOf(start("backlog", "backlog", small), "backlog", "backlog"), "backlog").toEqual(expected);
  await cluster.run(rebuildState(varve, "live"));
  expect(await resultsOf(start("live", "rebuilt"), "live", "rebuilt"), "rebuilt").toEqual(expected);
  expect(stage.events.filter(({ event }) => event === "records.late")).toEqual([]);
});
