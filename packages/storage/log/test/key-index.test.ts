// The key index never leaves out a record, whatever happens to its files or its log.

import { encodeUtf8 } from "@varve/model";
import { BatchBuilder, keyHashOf, RecordReader } from "@varve/record";
import { sleep } from "@varve/runtime";
import { Random } from "@varve/sim";
import { expect, onTestFinished, test, vi } from "vitest";
import { keyIndexLimits } from "../src/keys/entry-buffer.ts";
import { runsToMerge } from "../src/keys/merge-runs.ts";
import { Run } from "../src/keys/run-file.ts";
import { RunSet } from "../src/keys/run-set.ts";
import { Upkeep } from "../src/keys/upkeep.ts";
import { JournaledLog } from "../src/partition-log/journaled-log.ts";
import { append, at, durable, machine, open, partition, topicConfig } from "./harness.ts";
import { scriptCompression } from "./history/batches.ts";

const config = { ...topicConfig, "key.index": true, "segment.bytes": 262_144 };
const options = { configOf: () => config, journalFileBytes: 1_048_576, journalWaitingBytesMax: 524_288 };
const hashOf = (key: string) => keyHashOf(encodeUtf8(key));

function batchOf(keys: readonly (string | null)[]) {
  const builder = new BatchBuilder({ bytesTarget: Infinity, bytesMax: Infinity }, scriptCompression);
  for (const key of keys) builder.append(1_767_225_600_000, key, "v");
  return builder.finish();
}

/** Each key's offsets, by reading the log. */
async function offsetsByKey(log) {
  const offsets = new Map<string, number[]>();
  const reader = new RecordReader(scriptCompression);
  for (let from = log.logStart; from < log.logEnd;) {
    const read = await log.read(from, 1, log.logEnd);
    reader.open(read.chunks[0]);
    while (reader.next()) {
      if (!reader.hasKey || reader.offset < from) continue;
      const key = new TextDecoder().decode(reader.key!);
      if (!offsets.has(key)) offsets.set(key, []);
      offsets.get(key)!.push(reader.offset);
    }
    from = read.nextOffset;
  }
  return offsets;
}

/** All offsets that the index has for a key, ascending. It waits while the index is being built. */
async function lookUp(ports, log, key: string, isBackward = false) {
  const offsets: number[] = [];
  for (let [from, until] = [log.logStart, log.logEnd]; from < until;) {
    const found = await log.keys.find(hashOf(key), from, until, isBackward);
    if (found.kind === "unindexed") {
      expect(found.corruption).toBeUndefined();
      await sleep(ports.clock, 50);
      continue;
    }
    offsets.push(...found.offsets);
    if (isBackward) until = found.next;
    else from = found.next;
  }
  return isBackward ? offsets.reverse() : offsets;
}

async function expectComplete(ports, log, keys: readonly string[]) {
  const expected = await offsetsByKey(log);
  for (const key of keys) {
    expect(await lookUp(ports, log, key)).toEqual(expected.get(key) ?? []);
    expect(await lookUp(ports, log, key, true)).toEqual(expected.get(key) ?? []);
  }
}

const directory = `${partition(0).topicId}-0`;
const runFiles = async (ports) => (await ports.disk.list(directory)).filter((name) => name.endsWith(".keyindex"));

async function corrupt(ports, name: string, share: number) {
  const file = await ports.disk.open(`${directory}/${name}`, "write");
  const [byte, position] = [new Uint8Array(1), Math.floor(share * file.size)];
  await file.read(byte, position);
  await file.write(Uint8Array.of(byte[0]! ^ 0x10), position);
  await file.close();
}

test.each([1, 2, 3, 4, 5, 6])(
  "lookups match the log through crashes, truncations and corrupt runs: seed %i",
  async (seed) => {
    const random = new Random(seed);
    const under = machine(seed, { eventsMax: 5_000_000 });
    const keys = ["hot", "absent", ...Array.from({ length: 6 }, (_, number) => `k${number}`)];
    const drawKey = () => (random.chance(0.05) ? null : random.chance(0.4) ? "hot" : `k${random.integer(0, 200)}`);
    let epoch = 0;
    for (let life = 0; life < 5; life++) {
      await under.run(async (ports) => {
        for (const name of life === 0 ? [] : await runFiles(ports)) {
          if (random.chance(0.2)) await ports.disk.unlink(`${directory}/${name}`);
          else if (random.chance(0.25)) await corrupt(ports, name, random.fraction());
        }
        const store = await open(ports, options);
        const log = store.get(partition(0)) ?? (await store.create(partition(0), "accounts", config));
        epoch += 1;
        for (let step = 0; step < 25; step++) {
          await append(log, batchOf(Array.from({ length: random.integer(1, 600) }, drawKey)), epoch);
          if (random.chance(0.5)) store.keyIndexes.shed(Infinity);
          if (random.chance(0.5)) await durable(ports, log).then(() => log.noteHighWatermark(log.durableEnd));
          if (random.chance(0.08)) await log.truncateTo(at(random.integer(log.logStart, log.logEnd)), ++epoch);
          if (random.chance(0.03)) await log.raiseLogStart(at(Math.floor((3 * log.logStart + log.logEnd) / 4)));
          if (random.chance(0.15)) await expectComplete(ports, log, keys);
        }
        await expectComplete(ports, log, keys);
        if (random.chance(0.3)) await store.close();
      });
      under.kill(random.chance(0.5) ? "power" : "process");
    }
  },
);

test("full buffers become runs, which merge, and a restart reads only what follows them", async () => {
  const under = machine(1, { eventsMax: 5_000_000 });
  const count = 4 * 32_768 + 5_000;
  await under.run(async (ports) => {
    const store = await open(ports, options);
    const log = await store.create(partition(0), "accounts", config);
    for (let first = 0; first < count; first += 5_000) {
      await append(log, batchOf(Array.from({ length: 5_000 }, (_, number) => `k${(first + number) % 50_000}`)));
      await durable(ports, log);
      log.noteHighWatermark(log.durableEnd);
    }
    await (log as JournaledLog).retain(0);
    await sleep(ports.clock, 5_000);
    expect(await runFiles(ports)).toHaveLength(1);
    expect(store.keyIndexes.memoryBytes).toBeLessThan(300_000);
    await log.sync();
  });
  under.kill("process");
  await under.run(async (ports) => {
    using read = vi.spyOn(JournaledLog.prototype, "read");
    const log = (await open(ports, options)).get(partition(0))!;
    expect(await lookUp(ports, log, "k7")).toEqual([7, 50_007, 100_007]);
    expect(Math.min(...read.mock.calls.map(([from]) => from))).toBe(4 * 32_768);
  });
});

function lowerLimits(limits: Partial<typeof keyIndexLimits>) {
  const original = { ...keyIndexLimits };
  Object.assign(keyIndexLimits, limits);
  onTestFinished(() => void Object.assign(keyIndexLimits, original));
}

test("a merge that a shutdown interrupts hides no key after the restart", async () => {
  lowerLimits({ bufferEntriesMax: 10 });
  const under = machine();
  const keys = Array.from({ length: 50 }, (_, number) => `k${number}`);
  await under.run(async (ports) => {
    const store = await open(ports, options);
    const log = await store.create(partition(0), "accounts", config);
    await append(log, batchOf(keys));
    await log.sync();
    await sleep(ports.clock, 1_000);
    const { readPages } = Run.prototype;
    const merging = Promise.withResolvers<void>();
    using _ = vi.spyOn(Run.prototype, "readPages").mockImplementation(async function (this: Run, first, count) {
      merging.resolve();
      await sleep(ports.clock, 1_000);
      return readPages.call(this, first, count);
    });
    log.noteHighWatermark(log.durableEnd);
    await (log as JournaledLog).retain(0);
    await merging.promise;
    await store.close();
  });
  under.kill("process");
  await under.run(async (ports) => expectComplete(ports, (await open(ports, options)).get(partition(0)), keys));
});

test("a rebuild stops when a truncation removes the records that it has yet to read", async () => {
  await machine().run(async (ports) => {
    let logEnd = 100;
    const read = vi.fn(async () => {
      if (read.mock.calls.length > 10) throw new Error("the rebuild spins");
      logEnd = 0;
      return { kind: "out-of-range" };
    });
    const log = {
      logStart: 0,
      cleaning: { cleanedOffset: 0 },
      read,
      get logEnd() {
        return logEnd;
      },
    };
    const shared = { clock: ports.clock, compression: scriptCompression, hasSpace: () => true };
    const runs = new RunSet(shared, directory, log);
    await new Upkeep({ shared, log, runs, settledEnd: () => 0 }).step(100, () => true);
    expect(read).toHaveBeenCalledOnce();
  });
});

test("a restart does not read all records without a key again", async () => {
  lowerLimits({ bufferLogBytesMax: 1_000 });
  const under = machine();
  await under.run(async (ports) => {
    const log = await (await open(ports, options)).create(partition(0), "accounts", config);
    for (let count = 0; count < 10; count++) await append(log, batchOf(Array(200).fill(null)));
    await log.sync();
    await sleep(ports.clock, 5_000);
  });
  under.kill("process");
  await under.run(async (ports) => {
    using read = vi.spyOn(JournaledLog.prototype, "read");
    expect(await lookUp(ports, (await open(ports, options)).get(partition(0)), "a")).toEqual([]);
    expect(Math.min(...read.mock.calls.map(([from]) => from))).toBe(1_800);
  });
});

test("memory does not grow with the keys", async () => {
  lowerLimits({ bufferEntriesMax: 4_096 });
  await machine(1, { eventsMax: 5_000_000 }).run(async (ports) => {
    const store = await open(ports, options);
    const log = await store.create(partition(0), "accounts", config);
    const memoryAfter = async (count: number) => {
      for (let first: number = log.logEnd; first < count; first += 2_048) {
        await append(log, batchOf(Array.from({ length: 2_048 }, (_, number) => `k${first + number}`)));
        await durable(ports, log);
        log.noteHighWatermark(log.durableEnd);
      }
      await sleep(ports.clock, 5_000);
      return store.keyIndexes.memoryBytes;
    };
    const few = await memoryAfter(10_240);
    // What remains is a row of 12 bytes for each page of 512 entries.
    expect((await memoryAfter(92_160)) - few).toBeLessThan(0.03 * 81_920);
  });
});

test("turning the index off deletes its files, and a log without one has none", async () => {
  await machine().run(async (ports) => {
    const store = await open(ports, options);
    const log = await store.create(partition(0), "accounts", config);
    await append(log, batchOf(["a", "b"]));
    await lookUp(ports, log, "a");
    store.keyIndexes.shed(Infinity);
    await sleep(ports.clock, 10_000);
    expect(await runFiles(ports)).toHaveLength(1);
    await log.configure({ ...config, "key.index": false });
    await sleep(ports.clock, 1_000);
    expect(log.keys).toBeUndefined();
    expect(await runFiles(ports)).toEqual([]);
    expect(store.keyIndexes.memoryBytes).toBe(0);
  });
});

test("the number of runs stays logarithmic, whatever their sizes", () => {
  const random = new Random(1);
  let runs: { from: number; until: number; count: number }[] = [];
  let [end, written, most] = [0, 0, 0];
  while (end < 10_000_000) {
    const count = random.chance(0.3) ? 32_768 : random.integer(1, 300);
    runs.push({ from: end, until: end + count, count });
    end += count;
    for (let merged = runsToMerge(runs); merged.length > 0; merged = runsToMerge(runs)) {
      const [{ from }, { until }] = [merged[0]!, merged.at(-1)!];
      runs = runs.toSpliced(runs.indexOf(merged[0]!), merged.length, { from, until, count: until - from });
      written += until - from;
    }
    most = Math.max(most, runs.length);
  }
  expect(most).toBeLessThan(30);
  expect(written / end).toBeLessThan(8);
});
