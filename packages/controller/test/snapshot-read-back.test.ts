// A snapshot replaces nothing until it has been read back: corrupted writes, with and without a
// power cut between the steps.

import { emptyImage, type MetadataImage } from "@varve/metadata";
import type { Entry, Persisted, Snapshot } from "@varve/raft";
import { DiskError, type KeyValueStore, type StoreOperation } from "@varve/runtime";
import type { DiskOnly } from "@varve/sim";
import { expect, test } from "vitest";
import { QuorumStore } from "../src/quorum/store.ts";
import { Snapshots } from "../src/snapshots.ts";
import type { StateMachine } from "../src/state-machine.ts";
import { clusterOf, newTopic, withTopics } from "./images.ts";
import { bytesOf } from "./log-listener.ts";
import { inProcess, machineOf, portsOf, type TestPorts } from "./platform.ts";
import { ScriptedLog } from "./scripted-log.ts";

const configuration = { voters: [1], learners: [] };
const options = { directory: "controller", bootstrap: configuration, hasPeers: false, advice: "" };
const hardStateAt = (commitIndex: number) => ({ term: 1, vote: 1, commitIndex });
const entryAt = (index: number): Entry => ({
  index,
  term: 1,
  content: { kind: "payload", bytes: bytesOf(`${index}`) },
});
const snapshotAt = (index: number, ...texts: string[]): Snapshot => ({
  index,
  term: 1,
  configuration,
  parts: texts.map(bytesOf),
});

const append = (store: QuorumStore, index: number) =>
  store.write({ hardState: hardStateAt(index), snapshot: undefined, entries: [entryAt(index)] }, index === 1 ? 0 : 1);
const install = (store: QuorumStore, snapshot: Snapshot) =>
  store.write({ hardState: hardStateAt(snapshot.index), snapshot, entries: [] }, 0);

/** Flips a bit in the last part of the next `count` snapshots that are written. */
function corrupting(ports: TestPorts, count: number): TestPorts {
  let left = count;
  const corrupt = (operations: readonly StoreOperation[]) => {
    const part = operations.findLast(({ type, key }) => type === "put" && key.startsWith("snapshot/"));
    if (part?.type !== "put" || left-- <= 0) return operations;
    return operations.with(operations.indexOf(part), { ...part, value: part.value.with(-1, part.value.at(-1)! ^ 1) });
  };
  const openStore = async (path: string): Promise<KeyValueStore> => {
    const store = await ports.openStore(path);
    return {
      get: (key) => store.get(key),
      write: (operations) => store.write(corrupt(operations)),
      entries: (from, to) => store.entries(from, to),
      close: () => store.close(),
    };
  };
  return { ...ports, openStore };
}

function withStore(
  machine: DiskOnly,
  corruptions: number,
  script: (store: QuorumStore, found: Persisted) => Promise<unknown>,
) {
  return machine.run(async (bare) => {
    const { store, found } = await QuorumStore.open(corrupting(portsOf(bare), corruptions), options);
    await script(store, found);
  });
}

/** A store with a snapshot at 2, and the entries 3 and 4. */
async function seeded(seed = 1): Promise<DiskOnly> {
  const machine = machineOf(seed);
  await withStore(machine, 0, async (store) => {
    for (const index of [1, 2, 3]) await append(store, index);
    await store.saveSnapshot(snapshotAt(2, "old"));
    await append(store, 4);
  });
  return machine;
}

async function recovered(machine: DiskOnly): Promise<{ snapshot: Snapshot; entries: readonly Entry[] }> {
  machine.disk.dieAt(0, "before", "process");
  machine.machine.kill("power");
  let result!: Persisted;
  await withStore(machine, 0, async (_, found) => {
    result = found;
  });
  return { snapshot: result.snapshot, entries: result.entries };
}

const before = { snapshot: snapshotAt(2, "old"), entries: [3, 4].map(entryAt) };

test("a local snapshot that is corrupted is reported, and replaces nothing", async () => {
  const machine = await seeded();
  await withStore(machine, 1, async (store) => {
    expect(await store.saveSnapshot(snapshotAt(4, "a", "b"))).toBe(false);
    await append(store, 5);
  });
  expect(await recovered(machine)).toEqual({ ...before, entries: [3, 4, 5].map(entryAt) });
  expect(machine.machine.logBook.lines).toContainEqual(expect.objectContaining({ level: "error" }));
});

test("the leader's snapshot is written again if it is corrupted once", async () => {
  const machine = await seeded();
  await withStore(machine, 1, (store) => install(store, snapshotAt(9, "a", "b")));
  expect(await recovered(machine)).toEqual({ snapshot: snapshotAt(9, "a", "b"), entries: [] });
});

test("the leader's snapshot fails the store if it is corrupted twice, and the old data remains", async () => {
  const machine = await seeded();
  await withStore(machine, 2, (store) => expect(install(store, snapshotAt(9, "a", "b"))).rejects.toThrow(DiskError));
  expect(await recovered(machine)).toEqual(before);
});

test.each([
  ["local", 0],
  ["local", 1],
  ["installed", 0],
  ["installed", 1],
])("a power cut at every step of a snapshot (%s, %i corrupted) leaves the old or the new", async (kind, count) => {
  const index = kind === "local" ? 4 : 9;
  const save = (store: QuorumStore, snapshot: Snapshot) =>
    kind === "local" ? store.saveSnapshot(snapshot) : install(store, snapshot);
  const first = snapshotAt(index, "a", "b", "c");
  let keptOld = 0;
  for (let step = 1, isFinished = false; !isFinished; step++) {
    for (const moment of ["before", "torn", "after"] as const) {
      const machine = await seeded(step);
      const { kind: outcome } = await withStore(machine, count, (store) => {
        machine.disk.dieAt(machine.disk.effects + step, moment, "power");
        return save(store, first);
      });
      isFinished = outcome === "finished";
      const found = await recovered(machine);
      expect([before, { snapshot: first, entries: [] }]).toContainEqual(found);
      if (found.snapshot.index === index) continue;
      keptOld += 1;
      // What the cut left under this index must not mix with a shorter snapshot, or be deleted with it.
      await withStore(machine, 0, async (store) => {
        await save(store, snapshotAt(index, "x"));
        await append(store, index + 1);
      });
      expect(await recovered(machine)).toEqual({ snapshot: snapshotAt(index, "x"), entries: [entryAt(index + 1)] });
    }
  }
  expect(keptOld).toBeGreaterThanOrEqual(3);
});

test("a new store that loses power during its first snapshot is still blank", async () => {
  const machine = machineOf(1);
  await withStore(machine, 1, (store) => {
    machine.disk.dieAt(machine.disk.effects + 1, "after", "power");
    return install(store, snapshotAt(9, "a", "b"));
  });
  await machine.run(async (bare) => {
    const { found } = await QuorumStore.open(portsOf(bare), { ...options, hasPeers: true });
    expect(found).toMatchObject({ isBlank: true, hasLost: false });
  });
});

test("a snapshot that a restart could not load is not saved", async () => {
  const healthy = withTopics(clusterOf(1), 1, newTopic("orders", { replicationFactor: 1 }));
  const saved = (committed: MetadataImage) =>
    inProcess(async ({ clock, logger }) => {
      const log = new ScriptedLog();
      const state = { committed, committedIndex: 1, committedTerm: 1, recordsSinceSnapshot: 99, noteSnapshot() {} };
      new Snapshots(log, state as StateMachine, clock, logger, 1).maybeSnapshot();
      await new Promise<void>((resolve) => clock.setTimer(1_000, resolve));
      return log.snapshots.length;
    });
  expect(await saved(healthy)).toBe(1);
  const [topicId, topic] = [...healthy.topics][0]!;
  // Each record is valid, but the partition numbers have a gap.
  const partitions = topic.partitions.set(5, topic.partitions.get(0)!);
  expect(await saved({ ...healthy, topics: emptyImage.topics.set(topicId, { ...topic, partitions }) })).toBe(0);
});
