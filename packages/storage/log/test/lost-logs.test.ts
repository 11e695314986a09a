// A store with peers reports and quarantines missing or corrupt logs instead of failing.

import { CorruptionError, type Offset } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { DiskOnly, MachinePorts } from "@varve/sim";
import { expect, test } from "vitest";
import type { LogStore } from "../src/log-store.ts";
import { appendDurably, batch, machine, open, partition, topicConfig } from "./harness.ts";

const [first, second] = [partition(0), partition(1)];
const logDirectory = "AAAAAAAAAAAAAAAAAAAAAA-0";

type End = "clean" | "process";

/** Two logs of three records, in a directory whose process has ended. */
async function twoLogs(end: End): Promise<DiskOnly> {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { hasPeers: true });
    for (const id of [first, second])
      await appendDurably(ports, await store.create(id, "orders", topicConfig), batch(3));
    if (end === "clean") await store.close();
  });
  under.machine.kill("process");
  return under;
}

async function opened<Value>(
  under: DiskOnly,
  look: (store: LogStore, ports: MachinePorts) => Promise<Value> | Value,
): Promise<Value> {
  const outcome = await under.run(async (ports) => look(await open(ports, { hasPeers: true }), ports));
  under.machine.kill("process");
  if (outcome.kind !== "finished") throw new Error("the machine died");
  return outcome.value;
}

const ends: readonly End[] = ["clean", "process"];

test.each(ends)(
  "after a %s stop, a missing partition is listed as lost until reported, and the others open",
  async (end) => {
    const under = await twoLogs(end);
    under.disk.root.set(under.disk.nextSequence(), logDirectory, undefined);
    await expect(under.run((ports) => open(ports))).rejects.toThrow(CorruptionError);
    under.machine.kill("process");
    for (let start = 0; start < 3; start += 1) {
      const [lost, ends] = await opened(
        under,
        (store) => [store.lostLogs, [first, second].map((id) => store.get(id)?.logEnd)] as const,
      );
      expect([lost, ends]).toEqual([[first], [undefined, 3]]);
    }
    await opened(under, async (store) => {
      store.markLossReported();
      await store.close();
    });
    expect(await opened(under, (store) => store.lostLogs)).toEqual([]);
  },
);

test("a recreated log no longer counts as lost, even if never reported", async () => {
  const under = await twoLogs("process");
  under.disk.root.set(under.disk.nextSequence(), logDirectory, undefined);
  await opened(under, async (store, ports) =>
    appendDurably(ports, await store.create(first, "orders", topicConfig), batch(1)),
  );
  expect(await opened(under, (store) => [store.lostLogs, store.get(first)?.logEnd])).toEqual([[], 1]);
});

test.each(ends)("after a %s stop, a directory without valid metadata is lost and quarantined", async (end) => {
  const under = await twoLogs(end);
  under.disk.flipBit(`${logDirectory}/partition.metadata`, 15);
  expect(await opened(under, (store) => store.lostLogs)).toEqual([first]);
  expect(under.disk.root.names()).not.toContain(logDirectory);
  expect(under.disk.directory(`quarantine/kept-1/${logDirectory}`).names()).toContain("00000000000000000000.log");
});

test("corrupt shared state resets the data directory and changes its id", async () => {
  const under = await twoLogs("process");
  const before = await opened(under, (store) => store.identity);
  under.disk.flipBit("recovery-point-offset-checkpoint", 5);
  const after = await opened(under, (store) => [store.identity, [...store.logs()].length] as const);
  expect(after).toEqual([{ ...before, directoryId: expect.not.stringMatching(before.directoryId) }, 0]);
  expect(under.disk.directory("quarantine/kept-1").names()).toContain(logDirectory);
});

test("a possible only copy stays in quarantine, even on a full disk", async () => {
  const under = await twoLogs("process");
  under.disk.flipBit(`${logDirectory}/partition.metadata`, 15);
  under.disk.capacityBytes = under.disk.usedBytes + 100;
  await expect(opened(under, () => undefined)).rejects.toThrow();
  under.machine.kill("process");
  under.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  await opened(under, () => undefined);
  expect(under.disk.contents(`quarantine/kept-1/${logDirectory}/00000000000000000000.log`).length).toBeGreaterThan(300);
});

test.each(["flipBit", "markBadSector"] as const)(
  "a corrupt clean-shutdown marker (%s) only causes a recovery",
  async (how) => {
    const under = await twoLogs("clean");
    under.disk[how](".varve_cleanshutdown", 15);
    expect(await opened(under, (store) => [store.startedClean, [...store.logs()].map(({ logEnd }) => logEnd)])).toEqual(
      [false, [3, 3]],
    );
  },
);

test.each(ends)("after a %s stop, an unreadable metadata file loses only its partition", async (end) => {
  const under = await twoLogs(end);
  under.disk.markBadSector(`${logDirectory}/partition.metadata`, 15);
  expect(await opened(under, (store) => [store.lostLogs, store.get(second)?.logEnd])).toEqual([[first], 3]);
});

test("an unreadable tail loses only its partition", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { hasPeers: true });
    await appendDurably(ports, await store.create(second, "payments", topicConfig), batch(3));
    const log = await store.create(first, "orders", { ...topicConfig, durability: "replicated" });
    log.appendAsLeader(batch(3, 1_000), 0, 0);
    await sleep(ports.clock, 1);
    under.machine.kill("process");
  });
  under.disk.markBadSector(`${logDirectory}/00000000000000000000.log`, 100);
  await opened(under, async (store, ports) => {
    expect([store.lostLogs, store.get(second)?.logEnd]).toEqual([[first], 3]);
    // Nothing of the old one is read under its name.
    const again = await store.create(first, "orders", topicConfig);
    await appendDurably(ports, again, batch(2));
    expect(await again.readStored(0 as Offset, 1_000, again.logEnd)).toMatchObject({ kind: "batches", nextOffset: 2 });
  });
});

test("corruption is reported when found, and to listeners set later", async () => {
  const under = await twoLogs("clean");
  under.disk.flipBit(`${logDirectory}/00000000000000000000.log`, 100);
  await opened(under, async (store) => {
    const heard: unknown[] = [];
    store.onCorruption((id) => heard.push(id));
    expect([heard, store.isCorrupt(first)]).toEqual([[], false]);
    await store.get(first)!.read(0 as Offset, 1_000, 3 as Offset);
    expect([heard, store.isCorrupt(first), store.isCorrupt(second)]).toEqual([[first], true, false]);
    const later: unknown[] = [];
    store.onCorruption((id) => later.push(id));
    expect(later).toEqual([first]);
  });
});

test("a log without its last segment opens as corrupt", async () => {
  const under = await twoLogs("clean");
  under.disk.directory(logDirectory).set(under.disk.nextSequence(), "00000000000000000000.log", undefined);
  expect(await opened(under, (store) => [store.isCorrupt(first), store.get(first)?.logEnd])).toEqual([true, 3]);
});

test("a segment deleted under a running store is non-fatal corruption", async () => {
  const under = machine();
  const outcome = await under.run(async (ports) => {
    const store = await open(ports, { hasPeers: true, tailBytesMax: 0, openFilesMax: 1 });
    const log = await store.create(first, "orders", { ...topicConfig, "segment.bytes": 4_096 });
    for (let count = 0; count < 12; count += 1) await appendDurably(ports, log, batch(1, 1_000));
    const names = under.disk
      .directory(logDirectory)
      .names()
      .filter((name) => name.endsWith(".log"));
    under.disk.directory(logDirectory).set(under.disk.nextSequence(), names[0]!, undefined);
    const resumeAt = Number(names[1]!.slice(0, 20)) as Offset;
    expect(await log.read(0 as Offset, 1_000, log.logEnd)).toMatchObject({ kind: "damaged", from: 0, resumeAt });
    expect([store.isCorrupt(first), (await log.read(resumeAt, 1_000, log.logEnd)).kind]).toEqual([true, "batches"]);
  });
  expect(outcome.kind).toBe("finished");
});
