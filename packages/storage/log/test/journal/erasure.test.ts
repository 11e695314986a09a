// Records leave the journal's files within a fixed time, without risk to those that were acked.

import { sleep } from "@varve/runtime";
import type { DiskOnly, MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import { defaultTuning } from "../../src/journal-tuning.ts";
import type { PartitionLog } from "../../src/log.ts";
import type { LogStoreOptions } from "../../src/log-store.ts";
import {
  append,
  appendDurably,
  at,
  batch,
  contents,
  machine,
  open,
  partition,
  storeOptions,
  topicConfig,
} from "../harness.ts";

const { eraseIntervalMs, firstEraseDelayMs } = defaultTuning;
const hourMs = 3_600_000;
/** Enough for a sweep of a small journal. */
const sweepMs = 5_000;

/** The journal files that are not all zeros, in the page cache or on the disk. */
function writtenFiles(host: DiskOnly): readonly string[] {
  return filesWhere(host, (bytes) => !bytes.equals(Buffer.alloc(bytes.length)));
}

function filesHolding(host: DiskOnly, record: Uint8Array): readonly string[] {
  return filesWhere(host, (bytes) => bytes.includes(Buffer.from(record)));
}

function filesWhere({ disk }: DiskOnly, matches: (bytes: Buffer) => boolean): readonly string[] {
  return [...disk.directory("journal").names()].filter((name) =>
    (["cached", "durable"] as const).some((image) => matches(Buffer.from(disk.contents(`journal/${name}`, image)))),
  );
}

async function createLog(ports: MachinePorts, options: Partial<LogStoreOptions> = {}): Promise<PartitionLog> {
  return (await open(ports, options)).create(partition(0), "users", topicConfig);
}

async function finish(host: DiskOnly, script: (ports: MachinePorts) => Promise<void>): Promise<void> {
  expect((await host.run(script)).kind).toBe("finished");
}

test.each([1, 2, 4])("an idle journal of %i files is erased, and then leaves the disk alone", async (journalFiles) => {
  const host = machine();
  await finish(host, async (ports) => {
    const log = await createLog(ports, { journalFiles });
    for (let count = 0; count < 40; count++) await appendDurably(ports, log);
    const record = await appendDurably(ports, log);
    await sleep(ports.clock, 60_000);
    expect(filesHolding(host, record)).toHaveLength(1);
    await sleep(ports.clock, eraseIntervalMs);
    expect(writtenFiles(host)).toEqual([]);
    const { effects } = host.disk;
    await sleep(ports.clock, 10 * hourMs);
    expect(host.disk.effects).toBe(effects);
    await appendDurably(ports, log);
  });
  host.kill("power", "drop");
  await finish(host, async (ports) => {
    expect(await contents((await open(ports, { journalFiles })).get(partition(0))!)).toHaveLength(42);
  });
});

test("a trickle of appends does not postpone the erasure", async () => {
  const host = machine();
  await finish(host, async (ports) => {
    const log = await createLog(ports, { journalFileBytes: 1_048_576 });
    const records: Uint8Array[] = [];
    for (let count = 0; count < 12; count++) {
      records.push(await appendDurably(ports, log));
      await sleep(ports.clock, hourMs / 6);
      if (count >= 5) expect(filesHolding(host, records[count - 5]!)).toEqual([]);
    }
  });
});

test.each([1, 4])("a busy ring of %i files loses a record where no later commit reaches", async (journalFiles) => {
  const host = machine();
  await finish(host, async (ports) => {
    const log = await createLog(ports, { journalFiles, tuning: { eraseIntervalMs: 200 } });
    await sleep(ports.clock, 5_000);
    // It lands in the last of a file's 16 pages, which commits of three pages never reach.
    for (let count = 0; count < 15; count++) await appendDurably(ports, log);
    const record = await appendDurably(ports, log);
    const endMs = ports.clock.monotonicMs() + 500;
    while (ports.clock.monotonicMs() < endMs) await appendDurably(ports, log, batch(1, 10_000));
    expect(filesHolding(host, record)).toEqual([]);
  });
});

test.each(["shutdown", "process", "power"] as const)("a restart by %s erases the earlier records", async (how) => {
  const host = machine();
  let record: Uint8Array = new Uint8Array();
  await finish(host, async (ports) => {
    const store = await open(ports);
    const log = await store.create(partition(0), "users", topicConfig);
    for (let count = 0; count < 10; count++) record = await appendDurably(ports, log);
    if (how === "shutdown") await store.close();
  });
  host.kill(how === "power" ? "power" : "process");
  await finish(host, async (ports) => {
    await appendDurably(ports, (await open(ports)).get(partition(0))!);
    expect(filesHolding(host, record)).toEqual(["0000.journal"]);
    await sleep(ports.clock, firstEraseDelayMs + sweepMs);
    expect(filesHolding(host, record)).toEqual([]);
  });
});

test("a restart writes nothing to a clean journal", async () => {
  const host = machine();
  await finish(host, async (ports) => {
    await appendDurably(ports, await createLog(ports));
    await sleep(ports.clock, hourMs);
  });
  await finish(host, async (ports) => {
    await open(ports);
    const effects: string[] = [];
    host.disk.onEffect = (_, kind) => void effects.push(kind);
    await sleep(ports.clock, 2 * hourMs);
    expect(effects).toEqual(Array(storeOptions.journalFiles).fill("disk.sync"));
  });
});

test("files that have become too short for the ring keep no records", async () => {
  const host = machine();
  await finish(host, async (ports) => {
    const log = await createLog(ports, { tuning: { usedFilesTarget: 4 } });
    for (let count = 0; count < 60; count++) await appendDurably(ports, log);
    expect(writtenFiles(host).length).toBeGreaterThan(2);
  });
  await finish(host, async (ports) => {
    await open(ports, { journalFiles: 2, journalFileBytes: 131_072 });
    await sleep(ports.clock, firstEraseDelayMs + sweepMs);
    expect(writtenFiles(host)).toEqual([]);
  });
});

test("a file that cannot be read or written is erased by a later attempt", async () => {
  const host = machine();
  await finish(host, async (ports) => {
    await appendDurably(ports, await createLog(ports));
    await sleep(ports.clock, 60_000);
    host.disk.markBadSector("journal/0000.journal", 0);
    host.disk.failNext("disk.write", "journal/0000.journal", "no-space");
    await sleep(ports.clock, eraseIntervalMs - 30_000);
    expect(writtenFiles(host)).toEqual(["0000.journal"]);
    await sleep(ports.clock, 60_000);
    expect(writtenFiles(host)).toEqual([]);
  });
});

test.each([
  ["with descriptors", 64],
  ["whose writes are deferred", 1],
] as const)("a crash at any operation of a sweep loses nothing of logs %s", async (_, writeFilesMax) => {
  // Until the sweep, only the journal has the records and the log start.
  const tuning = { eraseIntervalMs: 10_000, unsyncedMsMax: hourMs, usedFilesTarget: 4 };
  const options = { writeFilesMax, journalFileBytes: 16_384, tuning };
  const deaths = [
    ["after", "drop"],
    ["torn", "draw"],
    ["before", "keep"],
  ] as const;
  let crashes = 0;
  for (let operation = 1, isThrough = false; !isThrough; operation++) {
    for (const [moment, cut] of deaths) {
      const host = machine(operation);
      const acked: Uint8Array[][] = [[], [], []];
      const outcome = await host.run(async (ports) => {
        const store = await open(ports, options);
        await store.raiseFormat();
        await sleep(ports.clock, 1_000);
        const logs = await Promise.all(acked.map((_, number) => store.create(partition(number), "users", topicConfig)));
        const appendToAll = async () => {
          for (const [number, log] of logs.entries()) acked[number]!.push(await appendDurably(ports, log));
        };
        await appendToAll();
        await appendToAll();
        await logs[0]!.raiseLogStart(at(1));
        acked[0]!.shift();
        host.disk.dieAt(host.disk.effects + operation, moment, cut === "keep" ? "process" : "power");
        await sleep(ports.clock, tuning.eraseIntervalMs + sweepMs);
        for (const record of acked.flat()) expect(filesHolding(host, record)).toEqual([]);
        await appendToAll();
      });
      isThrough = outcome.kind === "finished";
      if (isThrough) break;
      crashes++;
      await finish(host, async (ports) => {
        const store = await open(ports, options);
        expect(store.get(partition(0))!.logStart).toBe(1);
        for (const [number, records] of acked.entries()) {
          const found = (await contents(store.get(partition(number))!)).map(({ bytes }) => Buffer.from(bytes));
          expect(found.slice(0, records.length)).toEqual(records.map((record) => Buffer.from(record)));
        }
        await sleep(ports.clock, firstEraseDelayMs + sweepMs);
        expect(writtenFiles(host)).toEqual([]);
      });
    }
  }
  expect(crashes).toBeGreaterThan(60);
});

test("a shutdown at any operation of a sweep is clean", async () => {
  for (let operation = 1; operation <= 12; operation++) {
    const host = machine(operation);
    await finish(host, async (ports) => {
      const store = await open(ports, { journalFiles: 1 });
      const log = await store.create(partition(0), "users", topicConfig);
      await appendDurably(ports, log);
      await sleep(ports.clock, eraseIntervalMs - 1_000);
      const last = host.disk.effects + operation;
      await Promise.race([
        sleep(ports.clock, sweepMs),
        new Promise<void>((resolve) => {
          host.disk.onEffect = (ordinal) => void (ordinal === last && resolve());
        }),
      ]);
      await append(log);
      await store.close();
      expect(host.disk.openFiles).toBe(0);
      const again = await open(ports, { journalFiles: 1 });
      expect(again.startedClean).toBe(true);
      expect(again.get(partition(0))!.logEnd).toBe(2);
    });
  }
});
