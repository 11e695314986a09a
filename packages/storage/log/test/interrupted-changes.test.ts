// Transient disk errors after a change's frame is durable, but before its files are updated.

import { sleep } from "@varve/runtime";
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

const logDirectory = "AAAAAAAAAAAAAAAAAAAAAA-0";
const config = { ...topicConfig, "segment.bytes": 2_000 };

/** Each disk operation of a two-segment truncation or a reset that can fail transiently. */
const rejections = [
  ["reset", "disk.create", "00000000000000000040.log"],
  ["reset", "disk.unlink", "00000000000000000000.log"],
  ["reset", "disk.unlink", "00000000000000000008.index"],
  ["reset", "disk.truncate", "00000000000000000040.log"],
  ["truncation", "disk.unlink", "00000000000000000008.log"],
  ["truncation", "disk.unlink", "00000000000000000012.log"],
  ["truncation", "disk.truncate", "00000000000000000000.log"],
] as const;

test.each(rejections)(
  "a %s whose %s of %s fails is retried, and blocks appends until then",
  async (kind, effect, file) => {
    const under = machine();
    await under.run(async (ports) => {
      const store = await open(ports);
      const log = (await store.create(partition(0), "orders", config)) as JournaledLog;
      const other = await store.create(partition(1), "orders", topicConfig);
      for (let number = 0; number < 8; number++) await append(log, batch(2, 300));
      await durable(ports, log);
      under.disk.failNext(effect, `${logDirectory}/${file}`, "no-space");
      const change = kind === "reset" ? log.resetTo(at(40)) : log.truncateTo(at(2), 0);
      await expect(change).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
      expect(log.appendAsLeader(batch(), 0, 0)).toMatchObject({ kind: "refused" });
      // Other logs and syncs are unaffected.
      await log.partition.segments.sync();
      await sleep(ports.clock, 3_000);
      await appendDurably(ports, other);
      await appendDurably(ports, log);
      expect([log.logStart, log.logEnd]).toEqual(kind === "reset" ? [40, 41] : [0, 3]);
      await store.close();
    });
    await under.run(async (ports) => {
      const log = (await open(ports)).get(partition(0))!;
      expect((await contents(log)).map(({ base }) => base)).toEqual(kind === "reset" ? [40] : [0, 2]);
    });
    expect(under.trace.counts.get("disk.fault.refused")).toBe(1);
  },
);

test("recovery completes a reset that failed before a crash", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const log = await (await open(ports)).create(partition(0), "orders", config);
    for (let number = 0; number < 8; number++) await append(log, batch(2, 300));
    await durable(ports, log);
    under.disk.failNext("disk.unlink", `${logDirectory}/00000000000000000008.log`, "no-space");
    await expect(log.resetTo(at(40))).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  });
  under.machine.kill("power", "drop");
  await under.run(async (ports) => {
    const log = (await open(ports)).get(partition(0))!;
    expect([log.logStart, log.logEnd]).toEqual([40, 40]);
  });
});

/** Each disk operation of a drop that can fail transiently. */
const removals = [
  ["disk.unlink", `${logDirectory}/partition.metadata`],
  ["disk.unlink", `${logDirectory}/00000000000000000000.log`],
  ["disk.unlink", `${logDirectory}/00000000000000000008.index`],
  ["disk.remove-folder", logDirectory],
  ["disk.sync-folder", ""],
] as const;

test.each(removals)("a drop whose %s of %s fails is retried and leaves no files", async (effect, path) => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    const log = await store.create(partition(0), "orders", config);
    for (let number = 0; number < 8; number++) await append(log, batch(2, 300));
    under.disk.failNext(effect, path, "too-many-files");
    await store.drop(partition(0));
    expect(await ports.disk.list("")).not.toContain(logDirectory);
    await sleep(ports.clock, 3_000);
    await appendDurably(ports, await store.create(partition(0), "orders", config));
    await store.close();
  });
  expect(under.trace.counts.get("disk.fault.refused")).toBe(1);
});

test("shutdown does not wait for a drop that keeps failing", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    await append(await store.create(partition(0), "orders", config));
    let isClosed = false;
    const reject = async () => {
      for (; !isClosed; await sleep(ports.clock, 200))
        under.disk.failNext("disk.unlink", `${logDirectory}/partition.metadata`, "too-many-files");
    };
    const rejecting = reject();
    const dropping = store.drop(partition(0)).catch((error: unknown) => error);
    await sleep(ports.clock, 3_000);
    await store.close();
    isClosed = true;
    await rejecting;
    expect(await dropping).toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
  });
});

test("a failed directory sync after a roll is retried before the new segment counts as durable", async () => {
  const under = machine();
  const options = { configOf: () => config, tuning: { directBytesPerPartitionMin: 500 } };
  await under.run(async (ports) => {
    const log = await (await open(ports, options)).create(partition(0), "orders", config);
    await appendDurably(ports, log, batch(1, 1_000));
    await sleep(ports.clock, 7_000);
    under.disk.failNext("disk.sync-folder", logDirectory, "too-many-files");
    // This rolls, and commits directly.
    await appendDurably(ports, log, batch(1, 1_800));
    expect(under.trace.counts.get("disk.fault.refused")).toBe(1);
  });
  under.machine.kill("power", "drop");
  await under.run(async (ports) => {
    const log = (await open(ports, options)).get(partition(0))!;
    expect((await contents(log)).map(({ base }) => base)).toEqual([0, 1]);
  });
});
