// Bulk appends are synced in their segments, and small ones share the journal.

import { sleep } from "@varve/runtime";
import { type DiskOnly, healthyDisk, type MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import { readRecoveryPoints } from "../src/directory/checkpoint.ts";
import { scanJournal } from "../src/journal/scan.ts";
import { commitMsMax } from "../src/journal/stall-detector.ts";
import type { LogStoreOptions } from "../src/log-store.ts";
import type { JournaledLog } from "../src/partition-log/journaled-log.ts";
import {
  append,
  appendDurably,
  batch,
  contents,
  durable,
  logPorts,
  machine,
  open,
  partition,
  topicConfig,
} from "./harness.ts";
import { scriptCompression } from "./history/batches.ts";

const options = { journalWaitingBytesMax: 65_536, tuning: { directBytesPerPartitionMin: 2_000 } };
const bulk = () => batch(1, 10_000);
const directCommits = (ports: MachinePorts) => ports.metrics.value("varve_journal_direct_rounds_total") ?? 0;

/** Creates logs and waits for their first sync. */
async function createLogs(ports: MachinePorts, count: number, storeOptions: Partial<LogStoreOptions> = options) {
  const store = await open(ports, storeOptions);
  const creations = Array.from({ length: count }, (_, at) => store.create(partition(at), "orders", topicConfig));
  const logs = (await Promise.all(creations)) as JournaledLog[];
  for (const log of logs) await appendDurably(ports, log);
  await sleep(ports.clock, 6_000);
  return { store, logs };
}

async function batchesAfterPowerLoss(under: DiskOnly): Promise<number> {
  under.machine.kill("power", "drop");
  let count = 0;
  await under.run(async (ports) => {
    count = (await contents((await open(ports, options)).get(partition(0))!)).length;
  });
  return count;
}

test("bulk appends of one turn share one segment sync, and only their recovery point is journaled", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const [log] = (await createLogs(ports, 1)).logs as [JournaledLog];
    let journalWrites = 0;
    under.disk.onEffect = (_, kind, path) => {
      if (kind === "disk.write-sync" && path.startsWith("journal/")) journalWrites++;
    };
    for (let count = 0; count < 3; count++) await append(log, bulk());
    await durable(ports, log);
    expect({ journalWrites, direct: directCommits(ports) }).toEqual({ journalWrites: 0, direct: 1 });
    await sleep(ports.clock, 200);
    expect({ journalWrites, saved: log.partition.saved.position.offset }).toEqual({ journalWrites: 1, saved: 4 });
  });
});

test("a bulk append after a journaled one survives power loss right after its ack", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const [log] = (await createLogs(ports, 1)).logs as [JournaledLog];
    await appendDurably(ports, log);
    await appendDurably(ports, log, bulk());
    expect(directCommits(ports)).toBe(1);
  });
  expect(await batchesAfterPowerLoss(under)).toBe(3);
});

test("a steady stream of small appends returns to the journal, and survives power loss", async () => {
  const under = machine(1, { faults: { ...healthyDisk, syncMs: 2 } });
  let acked = 0;
  await under.run(async (ports) => {
    const [log] = (await createLogs(ports, 1)).logs as [JournaledLog];
    await append(log, bulk());
    expect(log.partition.isDirect).toBe(true);
    // The appends overlap the syncs, so the log is never durable to its end by chance.
    for (let count = 0; count < 40 && log.partition.isDirect; count++) {
      await sleep(ports.clock, 0.7);
      await append(log);
    }
    expect(log.partition.isDirect).toBe(false);
    await durable(ports, log);
    acked = log.durableEnd;
  });
  expect(await batchesAfterPowerLoss(under)).toBe(acked);
});

test("after direct commits, the recovery point precedes the next frame", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const [log] = (await createLogs(ports, 1)).logs as [JournaledLog];
    await appendDurably(ports, log, bulk());
    while (log.partition.isDirect) await appendDurably(ports, log);
    const { generation, floorLsn } = (await readRecoveryPoints(ports.disk, scriptCompression))!;
    const kinds: string[] = [];
    await scanJournal(logPorts(ports), generation, floorLsn, ({ kind }) => void kinds.push(kind));
    expect(kinds.slice(-2)).toEqual(["mark", "append"]);
    expect(log.partition.saved.position.offset).toBe(log.logEnd - 1);
  });
});

test("slow direct commits overlap, are bounded, count as a stall, and do not delay a small append", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const tuning = { ...options.tuning, directSyncsAtOnceMax: 2 };
    const { store, logs } = await createLogs(ports, 4, { journalWaitingBytesMax: 15_000, tuning });
    const [small, ...large] = logs as [JournaledLog, JournaledLog, JournaledLog, JournaledLog];
    under.disk.faults = { ...healthyDisk, syncMs: 20 * commitMsMax };
    for (const log of large) await append(log, bulk());
    await sleep(ports.clock, 1);
    under.disk.faults = healthyDisk;
    expect(directCommits(ports)).toBe(2);
    expect(large[0].checkCapacity(10_000)).toBeInstanceOf(Promise);

    await appendDurably(ports, small);
    await sleep(ports.clock, commitMsMax + 1_000);
    expect(large.map(({ durableEnd }) => durableEnd)).toEqual([1, 1, 1]);
    expect(store.syncStall).toBeDefined();
    await store.close();
    expect(large.map(({ durableEnd }) => durableEnd)).toEqual([2, 2, 2]);
  });
});

test("many partitions with modest batches share the journal's sync", async () => {
  await machine().run(async (ports) => {
    const { logs } = await createLogs(ports, 12);
    const before = ports.metrics.value("varve_journal_syncs_total")!;
    for (let turn = 0; turn < 2; turn++) {
      for (const log of logs) await append(log, batch(1, 1_300));
      for (const log of logs) await durable(ports, log);
    }
    expect(ports.metrics.value("varve_journal_syncs_total")! - before).toBe(2);
  });
});
