// The work that a store does for many logs, most of them idle.

import { sleep } from "@varve/runtime";
import { busyClock, type MachinePorts } from "@varve/sim";
import { expect, onTestFinished, test, vi } from "vitest";
import { WriteFile } from "../src/descriptors/write-file.ts";
import { evictionCandidatesMax, unusedFilesMax } from "../src/descriptors/write-files.ts";
import { CommitBuffer } from "../src/journal/commit-buffer.ts";
import { JournalPartition } from "../src/journal/journal-partition.ts";
import { defaultTuning } from "../src/journal-tuning.ts";
import type { PartitionLog } from "../src/log.ts";
import type { LogStore } from "../src/log-store.ts";
import { scrubbedLogBytesMin, scrubFirstMs, scrubStepMs, unusedFileCheckMs } from "../src/store/maintenance.ts";
import { append, appendDurably, at, batch, contents, machine, open, partition, topicConfig } from "./harness.ts";

function createLogs(store: LogStore, count: number): Promise<PartitionLog[]> {
  return Promise.all(Array.from({ length: count }, (_, at) => store.create(partition(at), "orders", topicConfig)));
}

test("idle logs give up their descriptors, and their next write survives a power loss", async () => {
  const host = machine();
  const count = unusedFilesMax + 100;
  const outcome = await host.run(async (ports) => {
    const logs = await createLogs(await open(ports), count);
    await Promise.all(logs.map((log) => appendDurably(ports, log)));
    expect(host.disk.openFiles).toBeGreaterThan(count);
    await sleep(ports.clock, 3 * unusedFileCheckMs);
    expect(host.disk.openFiles).toBeLessThan(unusedFilesMax + 10);
    await appendDurably(ports, logs[0]!);
  });
  expect(outcome.kind).toBe("finished");
  host.kill("power", "drop");
  const batches = await host.run(async (ports) => (await contents((await open(ports)).get(partition(0))!)).length);
  expect(batches).toEqual({ kind: "finished", value: 2 });
});

test("an eviction looks at a bounded number of files, even if all are unsynced", async () => {
  const looks = vi.spyOn(WriteFile.prototype, "isIdle", "get");
  onTestFinished(() => looks.mockRestore());
  const outcome = await machine().run(async (ports) => {
    const store = await open(ports, { writeFilesMax: 202, tuning: { unsyncedMsMax: 600_000 } });
    for (const log of await createLogs(store, 200)) await append(log);
    looks.mockClear();
    await store.create(partition(200), "orders", topicConfig);
    return looks.mock.calls.length;
  });
  expect(outcome).toEqual({ kind: "finished", value: evictionCandidatesMax });
});

test("appends that wait for a descriptor share journal commits", async () => {
  const commits = vi.spyOn(CommitBuffer.prototype, "seal");
  onTestFinished(() => commits.mockRestore());
  const outcome = await machine().run(async (ports) => {
    const store = await open(ports, { writeFilesMax: 128, tuning: { unsyncedMsMax: 600_000 } });
    const logs = await createLogs(store, 400);
    commits.mockClear();
    await Promise.all(logs.map((log) => appendDurably(ports, log, batch(1, 1))));
    expect(commits.mock.calls.length).toBeLessThan(60);
  });
  expect(outcome.kind).toBe("finished");
});

test("freeing a journal file checks each of its partitions a few times", async () => {
  const checks = vi.spyOn(JournalPartition.prototype, "isObsolete");
  onTestFinished(() => checks.mockRestore());
  const count = 200;
  const outcome = await machine().run(async (ports) => {
    const logs = await createLogs(await open(ports, { tuning: { unsyncedMsMax: 600_000 } }), count);
    await Promise.all(logs.map((log) => appendDurably(ports, log, batch(1, 1))));
    for (let left = 40; left > 0; left--) await appendDurably(ports, logs[0]!, batch(1, 8_000));
  });
  expect(outcome.kind).toBe("finished");
  expect(checks.mock.calls.length).toBeGreaterThan(count);
  expect(checks.mock.calls.length).toBeLessThan(10 * count);
});

test("a backlog of overdue syncs does not keep a timer spinning", async () => {
  const outcome = await machine().run(async (ports) => {
    const { clock } = ports;
    let shortTimers = 0;
    const counting: MachinePorts["clock"] = {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      defer: (act) => clock.defer(act),
      setTimer(delayMs, act) {
        if (delayMs === 1) shortTimers += 1;
        return clock.setTimer(delayMs, act);
      },
    };
    const logs = await createLogs(await open({ ...ports, clock: counting }), 100);
    await sleep(clock, 3 * defaultTuning.unsyncedMsMax);
    expect(await ports.disk.list(`${logs[99]!.id.topicId}-99`)).toContain("partition.metadata");
    expect(shortTimers).toBeLessThan(5);
  });
  expect(outcome.kind).toBe("finished");
});

test("a shutdown writes only to the logs that changed since the last one", async () => {
  const host = machine();
  /** @returns the partitions whose snapshot the shutdown wrote. */
  const runAndClose = (change: (ports: MachinePorts, store: LogStore) => Promise<unknown>) =>
    host.run(async (ports) => {
      const store = await open(ports);
      await change(ports, store);
      const renames = vi.spyOn(ports.disk, "rename");
      await store.close();
      const written = renames.mock.calls.flatMap(([, to]) => /-(\d+)\/\d+\.snapshot$/.exec(to)?.[1] ?? []);
      renames.mockRestore();
      return written.map(Number).sort();
    });
  const first = await runAndClose(async (ports, store) => {
    for (const log of await createLogs(store, 4)) for (const _ of [1, 2]) await appendDurably(ports, log);
  });
  expect(first).toEqual({ kind: "finished", value: [0, 1, 2, 3] });
  host.kill("process", "drop");
  const second = await runAndClose(async (ports, store) => {
    await appendDurably(ports, store.get(partition(1))!);
    // Same offset and length as before, with another record.
    await store.get(partition(2))!.truncateTo(at(1), 1);
    await append(store.get(partition(2))!, batch(), 1);
  });
  expect(second).toEqual({ kind: "finished", value: [1, 2] });
  host.kill("power", "drop");
  const ends = await host.run(async (ports) =>
    [...(await open(ports)).logs()].map(({ logEnd, latestEpoch }) => [logEnd, latestEpoch?.epoch]),
  );
  expect(ends).toEqual({
    kind: "finished",
    value: [
      [2, 0],
      [3, 0],
      [2, 1],
      [2, 0],
    ],
  });
});

test("the store lists only the logs of a topic, or only those with recent disk work", async () => {
  const outcome = await machine().run(async (ports) => {
    const store = await open(ports);
    const [log] = await createLogs(store, 3);
    const other = await store.create(partition(0, "BBBBBBBBBBBBBBBBBBBBBA"), "other", topicConfig);
    expect([...store.logs(other.id.topicId)].map(({ id }) => id)).toEqual([other.id]);
    await store.drop(other.id);
    expect([...store.logs(other.id.topicId)]).toEqual([]);

    const takeBusy = () => store.takeBusy().map(({ id }) => id.partition);
    for (const _ of [1, 2]) await appendDurably(ports, log!);
    expect(takeBusy()).toEqual([]);
    const truncated = log!.truncateTo(at(1), 1);
    expect([log!.isStalled, takeBusy(), takeBusy()]).toEqual([true, [0], [0]]);
    await truncated;
    expect([takeBusy(), takeBusy()]).toEqual([[0], []]);
  });
  expect(outcome.kind).toBe("finished");
});

test("the scrub verifies many small logs in one step, within its rate", async () => {
  const host = machine();
  const outcome = await host.run(async (ports) => {
    const startMs = ports.clock.monotonicMs();
    const store = await open(ports, { hasPeers: true, scrubBytesPerSecond: 20 * scrubbedLogBytesMin });
    const logs = await createLogs(store, 50);
    await Promise.all(logs.map((log) => appendDurably(ports, log, batch(1, 900))));
    for (const { id } of logs)
      host.disk.overwrite(`${id.topicId}-${id.partition}/00000000000000000000.log`, 200, Uint8Array.of(1, 2, 3, 4));
    const found = new Set<number>();
    while (ports.clock.monotonicMs() < startMs + scrubFirstMs + 6 * scrubStepMs) {
      found.add(logs.filter(({ id }) => store.isCorrupt(id)).length);
      await sleep(ports.clock, scrubStepMs / 2);
    }
    expect([...found]).toEqual(expect.arrayContaining([0, 20, 40, 50]));
  });
  expect(outcome.kind).toBe("finished");
});

test("a checkpoint yields, and a write between its slices survives a power loss", async () => {
  const host = machine();
  const outcome = await host.run(async (ports) => {
    let onTurn = () => {};
    const store = await open({ ...ports, clock: busyClock(ports.clock, () => onTurn()) });
    const logs = await createLogs(store, 200);
    const saves = vi.spyOn(JournalPartition.prototype, "savedUpTo");
    onTestFinished(() => saves.mockRestore());
    let written: Promise<unknown> | undefined;
    const firstSlice = [...store.logs()].slice(0, 64).map(({ id }) => id.partition);
    onTurn = () => {
      const saved = saves.mock.contexts.slice(-64).map((one) => (one as JournalPartition).id.partition);
      if (saved.join() === firstSlice.join()) written ??= appendDurably(ports, logs[199]!);
    };
    for (let left = 40; left > 0 && written === undefined; left--)
      await appendDurably(ports, logs[0]!, batch(1, 8_000));
    expect(written).toBeDefined();
    await written;
  });
  expect(outcome.kind).toBe("finished");
  host.kill("power", "drop");
  const batches = await host.run(async (ports) => (await contents((await open(ports)).get(partition(199))!)).length);
  expect(batches).toEqual({ kind: "finished", value: 1 });
});

test("logs that became dirty one after another share the timers and commits of their syncs", async () => {
  using commits = vi.spyOn(CommitBuffer.prototype, "seal");
  const outcome = await machine().run(async (ports) => {
    for (const log of await createLogs(await open(ports), 100)) {
      await appendDurably(ports, log, batch(1, 1));
      await sleep(ports.clock, 40);
    }
    commits.mockClear();
    using timers = vi.spyOn(ports.clock, "setTimer");
    await sleep(ports.clock, 2 * defaultTuning.unsyncedMsMax);
    expect(commits).toHaveBeenCalledTimes(1);
    expect(timers.mock.calls.length).toBeLessThan(30);
  });
  expect(outcome.kind).toBe("finished");
});
