// A schedule that writes a record at a fixed interval.

import { problem } from "../ledger.ts";
import type { Workload } from "../workload.ts";
import { createTopics, read, removeAll } from "./resources.ts";

/** Long enough for a clean promotion, which needs a source that is quiet for a moment. */
const everyMs = 5_000;
/** After a pause, a schedule writes the latest 100 ticks that it has missed. These cover at least its end. */
const caughtUpMs = 60 * everyMs;

export const schedules: Workload = {
  name: "schedules",
  guarantee: "each tick is written exactly once",
  start({ name, tag, nowMs, costs }) {
    let [fromMs, untilMs] = [0, 0];
    const isGivenUp = (tick: number) =>
      costs.pauses.some((pause) => tick > pause.fromMs - everyMs && tick < pause.untilMs - caughtUpMs);
    return {
      async setUp(client) {
        await createTopics(client, [name]);
        const schedule = { everyMs, topic: name, record: { value: tag }, missed: "all" } as const;
        await client.varve.admin.schedules.upsert(name, schedule);
        fromMs = nowMs();
      },
      write: ({ varve }) => varve.admin.schedules.describe(name),
      async finish() {
        untilMs = nowMs();
      },
      async check(client) {
        const records = await read(client, name);
        const tickOf = (record: (typeof records)[number]) => Number(record.header("varve.schedule.tick"));
        const written = new Set(records.map(tickOf));
        const missing: number[] = [];
        for (let tick = Math.ceil(fromMs / everyMs) * everyMs; tick < untilMs; tick += everyMs)
          if (!written.has(tick) && !isGivenUp(tick)) missing.push(tick);
        const ticks = records.map(tickOf);
        const problems = [
          ...problem("ticks are missing", missing),
          ...problem(
            "ticks are written twice",
            ticks.filter((tick, at) => ticks.indexOf(tick) < at),
          ),
          ...problem("ticks are those of a deleted schedule", records.filter((one) => one.text() !== tag).map(tickOf)),
        ];
        // The replicas are compared next, so the schedule must stop appending.
        if (problems.length === 0) await client.varve.admin.schedules.pause(name);
        return problems;
      },
      async remove(client) {
        const { schedules: all } = await client.varve.admin.schedules.list();
        if (all.some((schedule) => schedule.name === name)) await client.varve.admin.schedules.delete(name);
        await removeAll(client, name);
      },
    };
  },
};
