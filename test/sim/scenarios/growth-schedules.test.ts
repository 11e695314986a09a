// Schedules keep each key's order while their topic gains partitions.

import { partitionOfKey } from "@varve/client";
import { scheduleHeaders } from "@varve/model";
import { growthsPassed } from "@varve/record";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers } from "../server-plans.ts";
import { inPlannedCluster, settings } from "./small-world.ts";

test("no tick lands past a growth point in its key's former partition, and none is lost or repeated", () => {
  const own = { ...settings, "catalog.topic.num.partitions": 1 };
  const plans = planServers([bothRoles, bothRoles, bothRoles], "dmFydmUtc21hbGwtd29ybA", () => own);
  return inPlannedCluster(1, plans, noFaults, async ({ world, servers, varve, serverErrors }) => {
    const { admin } = varve;
    const [topic, everyMs, limit] = ["reports", 100, 12];
    const nowMs = () => servers[0].ports.clock.wallMs();
    await world.run(admin.createTopic({ name: topic, partitions: 1 }));
    const names = Array.from({ length: 25 }, (_, number) => `report-${number}`);
    const startMs = Math.ceil(nowMs()) + 5_000;
    for (const [at, name] of names.entries()) {
      const record = { key: at % 5 === 0 ? undefined : `key-${at}`, value: name };
      const timing = { everyMs, limit, startAt: startMs + 4 * at, missed: "all" } as const;
      await world.run(admin.schedules.upsert(name, { topic, record, ...timing }), 60_000);
    }
    await world.runFor(startMs - nowMs());
    for (const count of [3, 4, 12]) {
      await world.runFor(150);
      await world.run(admin.createPartitions(topic, count, { warn: false }));
    }
    await world.runFor(5_000);

    const records = await world.run(Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" })), 60_000);
    const { growths } = await world.run(admin.describeTopic(topic));
    const passedBy = ({ partition, offset }) => growthsPassed(growths, partition, offset);
    const misplaced = records.filter(
      (one) => partitionOfKey(one.key ?? one.value, growths[passedBy(one)]?.points.length ?? 12) !== one.partition,
    );
    expect(misplaced.map((record) => record.text())).toEqual([]);
    const inLog = records.toSorted((a, b) => passedBy(a) - passedBy(b) || a.offset - b.offset);
    for (const [at, name] of names.entries()) {
      const ticksMs = inLog.filter((one) => one.text() === name).map((one) => Number(one.header(scheduleHeaders.tick)));
      expect(ticksMs).toEqual(Array.from({ length: limit }, (_, tick) => startMs + 4 * at + tick * everyMs));
    }
    const { schedules } = await world.run(admin.schedules.list());
    for (const schedule of schedules) expect(schedule).toMatchObject({ runs: limit, missedTicks: 0 });
    expect(serverErrors).toEqual([]);
  });
});
