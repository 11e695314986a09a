// Deleting old segments does not block appends, however slow the disk is.

import { healthyDisk } from "@varve/sim";
import { expect, test } from "vitest";
import type { JournaledLog } from "../src/partition-log/journaled-log.ts";
import {
  append,
  appendDurably,
  at,
  batch,
  contents,
  durable,
  machine,
  open,
  partition,
  topicConfig,
} from "./harness.ts";

const config = { ...topicConfig, "segment.bytes": 4_096, "retention.bytes": 4_096 };
const batchesBefore = 30;
const valueBytes = 500;

/** The checks shared by retention and deleteRecords. */
async function goesBesideAppends(remove: (log: JournaledLog) => Promise<unknown>): Promise<void> {
  const under = machine(1, { faults: { ...healthyDisk, syncMs: 5, nameMs: 5 } });
  let stored = 0;
  await under.run(async (ports) => {
    const log = (await (await open(ports)).create(partition(0), "orders", config)) as JournaledLog;
    for (let number = 0; number < batchesBefore; number++) await appendDurably(ports, log, batch(1, valueBytes));
    log.noteHighWatermark(log.durableEnd);
    const segmentBase = log.segments.activeBase;
    let isOver = false;
    const removed = remove(log).finally(() => {
      isOver = true;
    });
    let appended = 0;
    let hasRolled = false;
    while (!isOver) {
      await append(log, batch(1, valueBytes));
      if (isOver) break;
      appended += 1;
      hasRolled ||= log.segments.activeBase > segmentBase;
    }
    await removed;
    expect(hasRolled).toBe(true);
    expect(appended).toBeGreaterThan(3);
    expect(log.logStart).toBeGreaterThan(0);
    await durable(ports, log);
    stored = log.logEnd - log.logStart;
  });
  under.machine.kill("power");
  await under.run(async (ports) => {
    const log = (await open(ports, { configOf: () => config })).get(partition(0))!;
    expect(await contents(log)).toHaveLength(stored);
  });
}

test("appends and rolls continue during retention, and survive power loss", () =>
  goesBesideAppends(async (log) => expect(await log.retain(0)).toBeGreaterThan(1)));

test("appends and rolls continue during deleteRecords, and survive power loss", () =>
  goesBesideAppends((log) => log.raiseLogStart(at(batchesBefore - 2))));

test("a truncation waits for a running deletion, and appends wait for both", async () => {
  const under = machine(1, { faults: { ...healthyDisk, syncMs: 5, nameMs: 20 } });
  await under.run(async (ports) => {
    const log = (await (await open(ports)).create(partition(0), "orders", config)) as JournaledLog;
    for (let number = 0; number < batchesBefore; number++) await appendDurably(ports, log, batch(1, valueBytes));
    const ended: string[] = [];
    const raised = log.raiseLogStart(at(10)).then(() => ended.push("raised"));
    const truncated = log.truncateTo(at(20), 0).then(() => ended.push("truncated"));
    expect(log.checkCapacity(100)).not.toBe(true);
    const appended = append(log, batch(1, 10)).then(() => ended.push("appended"));
    await Promise.all([raised, truncated, appended]);
    expect(ended).toEqual(["raised", "truncated", "appended"]);
    expect([log.logStart, log.logEnd]).toEqual([10, 21]);
  });
});

test("a failed deletion does not block appends, and the next retention check retries it", async () => {
  for (const [kind, rejection] of [
    ["disk.unlink", "no-space"],
    ["disk.sync-folder", "too-many-files"],
  ] as const) {
    const under = machine();
    await under.run(async (ports) => {
      const store = await open(ports);
      const log = (await store.create(partition(0), "orders", config)) as JournaledLog;
      for (let number = 0; number < batchesBefore; number++) await appendDurably(ports, log, batch(1, valueBytes));
      log.noteHighWatermark(log.durableEnd);
      under.disk.failNext(
        kind,
        kind === "disk.unlink" ? `${log.segments.directory}/00000000000000000000.log` : log.segments.directory,
        rejection,
      );
      const bytes = log.byteLength;
      await expect(log.retain(0)).rejects.toThrowError("refuse");
      expect(store.writeRejection).toBeUndefined();
      await appendDurably(ports, log, batch(1, 10));
      expect(log.byteLength).toBeGreaterThan(bytes);
      expect(await log.retain(0)).toBeGreaterThan(1);
      expect(log.byteLength).toBeLessThan(bytes);
    });
  }
});
