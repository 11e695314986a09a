// In format 2, a new log is durable through the journal, and its first sync completes its directory.

import { CorruptionError, partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { DiskOnly, MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import type { LogStore, LogStoreOptions } from "../src/log-store.ts";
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

const directory = partitionKey(partition(0));
const metadata = `${directory}/partition.metadata`;
/** One journal file of two commits, so that every other commit needs a checkpoint. */
const tinyRing = { journalFiles: 1, journalFileBytes: 8_192 };

async function openRaised(ports: MachinePorts, options: Partial<LogStoreOptions> = {}): Promise<LogStore> {
  const store = await open(ports, options);
  await store.raiseFormat();
  return store;
}

/** Cuts the power, drops all unsynced changes and opens the store again. */
async function afterPowerLoss<Value>(
  under: DiskOnly,
  inspect: (store: LogStore) => Value | Promise<Value>,
  options: Partial<LogStoreOptions> = {},
): Promise<Value> {
  under.machine.kill("power", "drop");
  const outcome = await under.run(async (ports) => inspect(await open(ports, options)));
  if (outcome.kind !== "finished") throw new Error("the machine died");
  return outcome.value;
}

function recordSyncs({ disk }: DiskOnly): string[] {
  const paths: string[] = [];
  disk.onEffect = (_, kind, path) => {
    if (kind === "disk.sync" || kind === "disk.sync-folder") paths.push(path);
  };
  return paths;
}

function deleteDirectory({ disk }: DiskOnly): void {
  disk.root.set(disk.nextSequence(), directory, undefined);
  disk.root.sync(disk.nextSequence());
}

test("creating logs syncs only the journal, and their first syncs share one fsync of the data directory", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await openRaised(ports, { journalFiles: 1 });
    const synced = recordSyncs(under);
    await Promise.all(
      Array.from({ length: 20 }, (_, number) => store.create(partition(number), "orders", topicConfig)),
    );
    expect(new Set(synced)).toEqual(new Set(["journal/0000.journal"]));
    await sleep(ports.clock, 10_000);
    expect(synced.filter((path) => path === "")).toHaveLength(1);
  });
  under.machine.kill("power", "drop");
  expect(new TextDecoder().decode(under.disk.contents(metadata))).toContain("topic_name: orders");
});

test("format 1 completes the directory before the log is used, because older releases restore none", async () => {
  const under = machine();
  await under.run(async (ports) => (await open(ports)).create(partition(0), "orders", topicConfig));
  under.machine.kill("power", "drop");
  expect(under.disk.directory(directory).names()).toEqual(["00000000000000000000.log", "partition.metadata"]);
});

test("a log and its acked records survive the loss of its unsynced directory", async () => {
  // On a volume with an ordered journal, any fsync would save the directory.
  const under = machine(1, { fileSystem: "posix" });
  await under.run(async (ports) => {
    const store = await openRaised(ports);
    await store.create(partition(1), "orders", topicConfig);
    await appendDurably(ports, await store.create(partition(0), "orders", topicConfig), batch(3));
  });
  under.machine.kill("power", "drop");
  expect(under.disk.root.names()).not.toContain(directory);
  for (let restart = 0; restart < 2; restart++) {
    const found = await afterPowerLoss(under, async (store) => [
      (await contents(store.get(partition(0))!)).length,
      store.get(partition(0))?.logEnd,
      store.get(partition(1))?.logEnd,
    ]);
    expect(found).toEqual([1, 3, 0]);
  }
});

test("a process crash keeps the unjournaled records of a log that was never synced", async () => {
  const under = machine();
  await under.run(async (ports) => {
    await append(
      await (await openRaised(ports)).create(partition(0), "orders", { ...topicConfig, durability: "replicated" }),
      batch(3),
    );
  });
  under.machine.kill("process");
  expect(await under.run(async (ports) => (await open(ports)).get(partition(0))?.logEnd)).toEqual({
    kind: "finished",
    value: 3,
  });
});

test("a new log survives a checkpoint that frees its create frame at once", async () => {
  for (let seed = 1; seed <= 40; seed++) {
    const under = machine(seed);
    const created: number[] = [];
    await under.run(async (ports) => {
      const store = await openRaised(ports, tinyRing);
      // Staggered, so that a commit is waiting for space when the previous one completes.
      for (let number = 0; number < 8; number++) {
        void store.create(partition(number), "orders", topicConfig).then(() => created.push(number));
        await sleep(ports.clock, 0.5);
      }
      let hasCheckpointed = false;
      under.disk.onEffect = (_, kind, path) => {
        hasCheckpointed ||= kind === "disk.sync-folder" && path === "";
      };
      while (!hasCheckpointed && created.length < 8) await sleep(ports.clock, 0.1);
    });
    // A sync of the data directory may have kept the entries, but no log was synced.
    const missing = await afterPowerLoss(
      under,
      (store) => created.filter((number) => !store.get(partition(number))),
      tinyRing,
    );
    expect(missing, `seed ${seed}`).toEqual([]);
  }
});

test("a log that was deleted before its first sync is not restored", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await openRaised(ports);
    await appendDurably(ports, await store.create(partition(0), "orders", topicConfig));
    await store.drop(partition(0));
  });
  expect(await afterPowerLoss(under, (store) => [...store.logs()])).toEqual([]);
});

test("a creation that ran out of descriptors is not restored", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await openRaised(ports);
    under.disk.failNext("disk.create", `${directory}/00000000000000000000.log`, "too-many-files");
    await expect(store.create(partition(0), "orders", topicConfig)).rejects.toMatchObject({
      code: "KAFKA_STORAGE_ERROR",
    });
  });
  expect(await afterPowerLoss(under, (store) => [...store.logs()])).toEqual([]);
});

test("a first sync that is rejected is completed by the next", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await openRaised(ports);
    await store.create(partition(0), "orders", topicConfig);
    under.disk.failNext("disk.create", `${metadata}.tmp`, "too-many-files");
    await sleep(ports.clock, 6_000);
    expect(under.disk.directory(directory).names()).not.toContain("partition.metadata");
    await store.close();
  });
  expect(await afterPowerLoss(under, (store) => [store.startedClean, store.get(partition(0))?.logEnd])).toEqual([
    true,
    0,
  ]);
});

test("a missing directory is lost, not restored, once the log has a recovery point", async () => {
  const under = machine();
  await under.run(async (ports) => {
    await appendDurably(ports, await (await openRaised(ports)).create(partition(0), "orders", topicConfig));
    await sleep(ports.clock, 10_000);
  });
  deleteDirectory(under);
  await expect(afterPowerLoss(under, () => undefined)).rejects.toThrow(CorruptionError);
  expect(await afterPowerLoss(under, (store) => store.lostLogs, { hasPeers: true })).toEqual([partition(0)]);
});

test("a log that replaces a lost one survives power loss", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await openRaised(ports);
    await appendDurably(ports, await store.create(partition(0), "orders", topicConfig));
    await store.close();
  });
  deleteDirectory(under);
  await under.run(async (ports) => {
    const store = await open(ports, { hasPeers: true });
    expect(store.lostLogs).toEqual([partition(0)]);
    await appendDurably(ports, await store.create(partition(0), "orders", topicConfig), batch(2));
  });
  expect(
    await afterPowerLoss(under, (store) => [store.lostLogs, store.get(partition(0))?.logEnd], { hasPeers: true }),
  ).toEqual([[], at(2)]);
});

test("commits do not wait for the first syncs of many new logs", async () => {
  const under = machine(1, { eventsMax: 5_000_000 });
  under.disk.faults = { ...under.disk.faults, syncMs: 5 };
  // A held checkpoint would delay the commits of this small journal.
  if (under.disk.heldFiles !== undefined) under.disk.heldFiles.scanChance = 0;
  const outcome = await under.run(async (ports) => {
    const { clock } = ports;
    const store = await openRaised(ports, { journalFiles: 4, journalFileBytes: 65_536, openFilesMax: 1_000 });
    const [busy] = await Promise.all(
      Array.from({ length: 400 }, (_, number) => store.create(partition(number), "t", topicConfig)),
    );
    let worstMs = 0;
    for (const endMs = clock.monotonicMs() + 8_000; clock.monotonicMs() < endMs; await sleep(clock, 10)) {
      const startMs = clock.monotonicMs();
      await append(busy!, batch());
      await durable(ports, busy!);
      worstMs = Math.max(worstMs, clock.monotonicMs() - startMs);
    }
    return worstMs;
  });
  expect(outcome).toEqual({ kind: "finished", value: expect.toSatisfy((worstMs: number) => worstMs < 100) });
});
