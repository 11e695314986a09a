// What 10,000 schedules cost the broker that fires them.

import { setTimeout as delay } from "node:timers/promises";
import { connect } from "@varve/client";
import { spawnBroker } from "../broker-process.ts";
import { cpuSeconds, residentBytes } from "../load/proc.ts";
import { type Row, rowOfPairs, shown } from "../row.ts";

const zones = ["UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata"];
const parallelUpserts = 50;

function scheduleRow(name: string, about: string, cronOf: (at: number) => string): Row {
  const measures = {
    "broker CPU": { unit: "% of a core", goal: { kind: "at most", value: 2 } },
    ticks: { unit: "per second", goal: shown },
    "broker memory": { unit: "MB", goal: shown },
  } as const;
  return rowOfPairs({ name, about, pairs: 1, measures }, async ({ directory, isQuick, seconds: given }) => {
    await using stack = new AsyncDisposableStack();
    const { address, pid } = stack.adopt(await spawnBroker({ directory }), (broker) => broker.remove());
    const { admin } = stack.use(await connect(address));
    await admin.createTopic({ name: "bench", partitions: 3 });
    const record = { value: "x".repeat(100) };
    for (let first = 0; first < (isQuick ? 100 : 10_000); first += parallelUpserts) {
      const upsert = (at: number) =>
        admin.schedules.upsert(`s${at}`, { topic: "bench", record, cron: cronOf(at), timeZone: zones[at % 4] });
      await Promise.all(Array.from({ length: parallelUpserts }, (_, at) => upsert(first + at)));
    }
    const written = async () =>
      (await admin.listOffsets("bench", "latest")).reduce((sum, { offset }) => sum + offset!, 0);
    // Whole minutes, so that each tick counts once.
    const seconds = isQuick ? 1 : 60 * Math.ceil(given / 60);
    // Lets the garbage of the upserts be collected, and every schedule tick once.
    await delay(isQuick ? 0 : 60_000);
    const [ticksBefore, cpuBefore] = [await written(), cpuSeconds(pid)];
    await delay(seconds * 1_000);
    return {
      "broker CPU": { value: (100 * (cpuSeconds(pid) - cpuBefore)) / seconds },
      ticks: { value: ((await written()) - ticksBefore) / seconds },
      "broker memory": { value: residentBytes(pid) / 1e6 },
    };
  });
}

export const schedules: Row = scheduleRow(
  "schedules",
  "one broker, 10,000 cron schedules in four zones that all tick each minute; 100-byte records, three partitions",
  () => "* * * * *",
);

export const schedulesSpread: Row = scheduleRow(
  "schedules-spread",
  "as schedules, but a sixtieth of them ticks in each second of the minute",
  (at) => `${at % 60} * * * * *`,
);
