// Retention and deleteRecords free the active segment too, and the emptied log keeps its offsets.

import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import type { PartitionLog } from "../src/log.ts";
import { appendDurably, batch, contents, machine, open, partition, topicConfig } from "./harness.ts";
import { batchAt } from "./segments/harness.ts";

test.each<[string, (log: PartitionLog) => Promise<void>]>([
  ["retention.ms", (log) => log.configure({ ...topicConfig, "retention.ms": 1000 })],
  ["retention.bytes", (log) => log.configure({ ...topicConfig, "retention.bytes": 1 })],
  ["deleteRecords", (log) => log.raiseLogStart(log.logEnd)],
])("%s frees a disk that one active segment has filled", async (_, free) => {
  const world = machine(1, { capacityBytes: 700_000 });
  let end = 0;
  await world.run(async (ports) => {
    const store = await open(ports, { retentionCheckMs: 1000 });
    const log = await store.create(partition(0), "t", topicConfig);
    await sleep(ports.clock, 2000);
    while (store.writeRejection === undefined) await appendDurably(ports, log, batch(1, 8000));
    end = log.logEnd;
    log.noteHighWatermark(log.logEnd);
    await free(log);
    await sleep(ports.clock, 4000);
    expect([log.byteLength, store.writeRejection]).toEqual([0, undefined]);
    await store.close();
  });
  await world.run(async (ports) => {
    const log = (await open(ports)).get(partition(0))!;
    await appendDurably(ports, log);
    expect([log.logStart, log.logEnd]).toEqual([end, end + 1]);
  });
});

test("a log that loses power at any step of being emptied keeps its next offset and its producers", async () => {
  const produced = () => batchAt(0, { records: 3, producer: { id: 1, epoch: 0, baseSequence: 0 } });
  for (let operation = 1, isFinished = false; !isFinished; operation++) {
    const world = machine(operation);
    await world.run(async (ports) => {
      const log = await (await open(ports)).create(partition(0), "t", topicConfig);
      await appendDurably(ports, log, produced());
      world.disk.dieAt(world.disk.effects + operation, "after", "power");
      await log.raiseLogStart(log.logEnd);
      isFinished = true;
      await ports.disk.syncDirectory("");
    });
    // The last round ends before its crash, which must not hit the recovery.
    world.disk.dieAt(Number.POSITIVE_INFINITY, "after", "power");
    const recovery = await world.run(async (ports) => {
      const store = await open(ports);
      const log = store.get(partition(0))!;
      expect([log.logEnd, store.isCorrupt(log.id)]).toEqual([3, false]);
      expect(await contents(log)).toHaveLength(log.logStart === 0 ? 1 : 0);
      expect(log.appendAsLeader(produced(), 1, 0).kind).toBe("duplicate");
      await log.raiseLogStart(log.logEnd);
      expect(log.byteLength).toBe(0);
    });
    expect(recovery.kind).toBe("finished");
  }
});
