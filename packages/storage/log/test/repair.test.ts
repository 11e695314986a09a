// Repair of one log from other copies, which may be corrupt, foreign or compacted differently.

import { partitionKey, type TopicConfig } from "@varve/model";
import { baseOffsetOf, lastOffsetOf, stampBatch } from "@varve/record";
import type { DiskOnly } from "@varve/sim";
import { expect, test } from "vitest";
import { segmentPath } from "../src/layout/names.ts";
import type { RepairSource } from "../src/log-repair.ts";
import type { JournaledLog } from "../src/partition-log/journaled-log.ts";
import { batchOf, compact, compacted, fill, offsetsOf, openLog, recordsIn, recordsOf } from "./compaction/rig.ts";
import { append, at, machine, partition } from "./harness.ts";
import { joined } from "./history/batches.ts";
import { readAll, topicConfig } from "./segments/harness.ts";
import { dataOf, markerOf, producerId, readCommitted } from "./transactions/rig.ts";

const directory = partitionKey(partition(0));
const firstPath = segmentPath(directory, 0, "log");
const plain = topicConfig({ "segment.bytes": 600, "index.interval.bytes": 100 });

/** Runs `use` on the log in a new process, and closes it. */
async function withLog(host: DiskOnly, config: TopicConfig, use: (log: JournaledLog) => Promise<unknown>) {
  return host.run(async (ports) => {
    const { log, store } = await openLog(ports, config);
    await use(log);
    await store.close();
  });
}

/** A closed log of `count` single-record batches. */
async function stored(count: number, config = plain) {
  const host = machine();
  let batches: readonly Uint8Array[] = [];
  await withLog(host, config, async (log) => {
    await fill(log, count, 3, 0);
    batches = await readAll(log, log.logStart, log.logEnd, 300);
  });
  const flip = (batch: number) => host.disk.flipBit(firstPath, batch * batches[0]!.length + 65);
  return { host, batches, flip };
}

/** Offers one batch at a time. */
function sourceOf(batches: readonly Uint8Array[], { cleanedOffset = 0, isCommitted = false } = {}) {
  const problems: string[] = [];
  const source: RepairSource = {
    read: async ({ from, below }) => ({
      batches: joined(
        batches.filter((one) => lastOffsetOf(one, 0) >= from && baseOffsetOf(one, 0) < below).slice(0, 1),
      ),
      cleanedOffset: at(cleanedOffset),
      targetOffset: at(cleanedOffset),
    }),
    onRejected: (problem) => problems.push(problem),
    isCommitted: () => isCommitted,
  };
  return { ...source, problems };
}

/** Reads the whole log, which finds its corrupt ranges, and repairs them. */
async function repair(log: JournaledLog, ...sources: readonly RepairSource[]): Promise<void> {
  while (!(await log.scrub(4_096)).reachedEnd);
  await log.repair(sources);
}

test("a range that no source has keeps its bytes, and the others are repaired around it", async () => {
  const { host, batches, flip } = await stored(20);
  const original = host.disk.contents(firstPath);
  for (const batch of [1, 2, 5]) flip(batch);
  await withLog(host, plain, async (log) => {
    await repair(log, sourceOf(batches.toSpliced(2, 1)));
    expect(log.corruptOffsets).toEqual([{ from: 2, below: 3 }]);
  });
  flip(2);
  expect(host.disk.contents(firstPath)).toEqual(original);
});

test("missing segments are restored around a batch that no source has", async () => {
  const { host, batches } = await stored(20);
  await host.run((ports) => ports.disk.unlink(firstPath));
  await withLog(host, plain, async (log) => {
    await repair(log, sourceOf(batches.toSpliced(3, 1)));
    expect(log.corruptOffsets).toEqual([{ from: 3, below: 4 }]);
    await repair(log, sourceOf(batches));
  });
  await withLog(host, plain, async (log) => expect(await recordsOf(log)).toEqual(recordsIn(batches)));
});

test("deleted records need no source, even if their range reaches past the log start", async () => {
  const { host, batches, flip } = await stored(20);
  await withLog(host, plain, (log) => log.raiseLogStart(at(2)));
  for (const batch of [1, 2]) flip(batch);
  await withLog(host, plain, async (log) => {
    await repair(log, sourceOf(batches.slice(2)));
    expect(await recordsOf(log)).toEqual(recordsIn(batches.slice(2)));
    expect(log.isCorrupt).toBe(false);
  });
});

test.each([
  ["is corrupt", (batch: Uint8Array) => batch.with(65, 0xff), /CRC|checksum/i],
  ["is of another leader epoch", (batch: Uint8Array) => batch.with(15, 7), /leader epoch 7, expected 0/],
  [
    "has other content",
    () => {
      const foreign = batchOf([["k9", "v9"]], 0);
      stampBatch(foreign, 0, 2, 0);
      return foreign;
    },
    /not the one that was stored here/,
  ],
])("a source whose batch %s is passed over", async (_, change, problem) => {
  const { host, batches, flip } = await stored(20);
  flip(2);
  await withLog(host, plain, async (log) => {
    const bad = sourceOf(batches.with(2, change(batches[2]!)));
    await repair(log, bad);
    expect(log.corruptOffsets).toEqual([{ from: 2, below: 3 }]);
    expect(bad.problems).toEqual([expect.stringMatching(problem)]);
    await repair(log, bad, sourceOf(batches));
    expect(await recordsOf(log)).toEqual(recordsIn(batches));
  });
});

test("a power cut at any step leaves the segment corrupt or repaired, and the log whole", async () => {
  for (let step = 1, isDone = false; !isDone; step++) {
    // The corrupt segment is the active one, and the source's gap changes its size.
    const { host, batches, flip } = await stored(6, compacted());
    const ahead = await stored(6, compacted());
    let cleaned: readonly Uint8Array[] = [];
    await withLog(ahead.host, compacted(), async (log) => {
      await log.segments.roll();
      await compact(log);
      cleaned = await readAll(log, log.logStart, log.logEnd, 300);
    });
    const source = sourceOf(cleaned, { cleanedOffset: 6 });
    flip(1);
    let steps = 0;
    host.disk.onEffect = () => {
      if (++steps === step) host.kill("power", "draw");
    };
    const outcome = await host.run(async (ports) => repair((await openLog(ports, compacted())).log, source));
    isDone = outcome.kind === "finished";
    host.disk.onEffect = undefined;
    host.kill("power");
    await withLog(host, compacted(), async (log) => {
      await repair(log, ...(isDone ? [] : [source]));
      expect(await recordsOf(log), `step ${step}`).toEqual(recordsIn(batches.toSpliced(1, 1)));
    });
  }
});

test("a compacted log does not take back records that it has removed", async () => {
  const { host, batches } = await stored(20, compacted());
  let cleaned: readonly Uint8Array[] = [];
  await withLog(host, compacted(), async (log) => {
    await compact(log);
    cleaned = await readAll(log, log.logStart, log.logEnd, 300);
  });
  host.disk.flipBit(firstPath, 40);
  await withLog(host, compacted(), async (log) => {
    const behind = sourceOf(batches);
    await repair(log, behind);
    expect(behind.problems).toContain("it is not compacted as far yet");
    await repair(log, sourceOf(cleaned, { cleanedOffset: 20 }));
    expect(await offsetsOf(log)).toEqual(recordsIn(cleaned).map(({ offset }) => offset));
  });
});

test("a full disk fails the repair and leaves the segment as it is", async () => {
  const { host, batches, flip } = await stored(20);
  flip(2);
  await withLog(host, plain, async (log) => {
    host.disk.capacityBytes = host.disk.usedBytes + 100;
    await expect(repair(log, sourceOf(batches))).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    expect(log.corruptOffsets).toEqual([{ from: 2, below: 3 }]);
    host.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    await repair(log, sourceOf(batches));
    expect(log.isCorrupt).toBe(false);
  });
});

test("an abort marker that was corrupt at startup takes effect once it is repaired", async () => {
  const host = machine();
  const alice = producerId(1);
  const batches: Uint8Array[] = [];
  await withLog(host, plain, async (log) => {
    batches.push(await append(log, dataOf(log, alice, [["k", "aborted"]])));
    batches.push(await append(log, markerOf(alice, "ABORT")));
    batches.push(await append(log, dataOf(log, alice, [["k", "committed"]])));
    batches.push(await append(log, markerOf(alice, "COMMIT")));
  });
  await host.run((ports) => ports.disk.unlink(segmentPath(directory, 4, "snapshot")));
  host.disk.flipBit(firstPath, batches[0]!.length + 70);
  const committed = async (log: JournaledLog) => (await readCommitted(log, 0, log.logEnd)).map(({ value }) => value);
  await withLog(host, plain, async (log) => {
    await repair(log, sourceOf(batches));
    expect(await committed(log)).toEqual(["committed"]);
  });
  await withLog(host, plain, async (log) => expect(await committed(log)).toEqual(["committed"]));
});
