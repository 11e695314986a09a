// The ledger of job ids on a shard in virtual time: repeated claims, reloads, expiry and its limits.

import { parseQueueConfig, uuidToText } from "@varve/model";
import { readRecords } from "@varve/record";
import { sleep } from "@varve/runtime";
import { nodeCompression as compression } from "@varve/runtime/node";
import { diskOnly } from "@varve/sim";
import { afterEach, expect, test, vi } from "vitest";
import { JobQueue, jobIdHasher, ledgerLimits, loadingJob, QueueShard, queueLimits } from "../../src/queues/index.ts";
import { MemoryScratchPorts } from "./memory-scratch.ts";

const topicId = uuidToText(new Uint8Array(16).fill(7));
const hashOf = (jobId: string) => jobIdHasher("g")(new TextEncoder().encode(jobId));
const names = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix}${at}`);

afterEach(() => vi.restoreAllMocks());

/** A queue coordinator's shard, and the job queues that the leaders of two partitions keep. */
class Rig {
  batches = [];
  leaders = [];
  /** The end offset of each partition's log. */
  ends = [0, 0];
  keepsResults = false;
  partitions = new Map([0, 1].map((partition) => [partition, { leader: 1, leaderEpoch: 0 }]));

  constructor(clock, spills: boolean) {
    this.clock = clock;
    const ports = {
      clock,
      spareBytes: () => 0,
      diskProblem() {},
      isEndangered() {},
    };
    this.spill = spills ? Object.assign(new MemoryScratchPorts(), ports) : undefined;
  }

  async start(windowMs: number) {
    await this.failOver();
    const set = new Map([["share.deduplication.window.ms", String(windowMs)]]);
    await this.shard.alterConfig({ groupId: "g", set, unset: [], validateOnly: false });
    for (const partition of [0, 1]) await this.load(partition);
  }

  async failOver() {
    this.shard?.close("deposed");
    const append = (batch, done) => done(void this.batches.push(batch));
    const logBounds = async (ids) =>
      ids
        .filter((id) => this.partitions.get(id.partition).leader !== undefined)
        .map((id) => ({ id, logStart: 0, highWatermark: this.ends[id.partition] }));
    const image = {
      topics: new Map([[topicId, { name: "t", partitions: this.partitions }]]),
    };
    const options = { clock: this.clock, compression, image: () => image, logBounds, spill: this.spill };
    const byteLength = this.batches.reduce((sum, { length }) => sum + length, 0);
    this.log = { readAll: () => [...this.batches], append, byteLength };
    this.shard = await QueueShard.load(this.log, options);
  }

  async load(partition: number) {
    const id = { topicId, partition };
    const { stateEpoch, blocks } = await this.shard.loadState({ groupId: "g", id, leaderEpoch: 0, create: true });
    const jobs = new JobQueue(parseQueueConfig(new Map()), { count() {}, finished() {} });
    for (const block of blocks) jobs.restore(block, { wallMs: 0, monotonicMs: 0 });
    if (!jobs.isStarted) jobs.reset(0, 0);
    this.leaders[partition] = { jobs, request: { groupId: "g", id, stateEpoch } };
    await this.write(partition);
  }

  write(partition: number, changes = []) {
    const { jobs, request } = this.leaders[partition];
    return this.shard.writeState({ ...request, blocks: jobs.takeChanges(), changes });
  }

  /**
   * Claims `jobIds` for the records from the read position on.
   * @returns the offsets of those that are duplicates.
   */
  claim(partition: number, jobIds: string[], timestamp = Math.floor(this.clock.wallMs())) {
    const { jobs, request } = this.leaders[partition];
    const offsetOf = (at) => jobs.head.readOffset + at;
    const claims = jobIds.map((jobId, at) => ({
      offset: offsetOf(at),
      ...hashOf(jobId),
      timestamp,
      keepsResult: this.keepsResults,
    }));
    return this.shard.ledger.claim({ ...request, claims });
  }

  /** Reads the records, and accepts their jobs unless `isDelayed`. @returns the ids that became jobs. */
  async read(partition: number, jobIds: string[], { timestamp = undefined, isDelayed = false } = {}) {
    const { jobs } = this.leaders[partition];
    const start = jobs.head.readOffset;
    const duplicates = await this.claim(partition, jobIds, timestamp);
    const offsets = jobIds.map((_, at) => start + at).filter((offset) => !duplicates.includes(offset));
    const added = offsets.map((offset) => ({ offset, keyHash: 0, dueMs: 9e12, isDelayed, isTracked: true }));
    jobs.append(isDelayed ? added : [], start + jobIds.length, 0);
    this.ends[partition] = Math.max(this.ends[partition], start + jobIds.length);
    const accepted = { ending: "accepted", deliveryCount: 1, cause: "", progress: new Uint8Array(0) };
    const resultOf = (offset) => (this.keepsResults ? { format: "bytes", bytes: Uint8Array.of(offset) } : undefined);
    this.changes = isDelayed ? [] : offsets.map((offset) => ({ offset, ...accepted, result: resultOf(offset) }));
    await this.write(partition, this.changes);
    return offsets.map((offset) => jobIds[offset - start]);
  }

  pass(ms: number) {
    return sleep(this.clock, ms);
  }
}

/** Runs a script twice: with the coordinator's state in memory, and with all of it spilled to disk. */
async function withLedger(windowMs: number, script: (rig: Rig) => Promise<void>) {
  for (const spills of [false, true]) {
    if (spills) vi.spyOn(queueLimits, "residentBytesMax", "get").mockReturnValue(0);
    await diskOnly({ seed: 1, turn: () => new Promise(setImmediate) }).run(async ({ clock }) => {
      const rig = new Rig(clock, spills);
      await rig.start(windowMs);
      await script(rig);
      rig.shard.close("the test has ended");
      expect(rig.spill?.files.size ?? 0).toBe(0);
    });
    vi.restoreAllMocks();
  }
}

test("a repeated claim gets the same verdicts, also from the next coordinator", () =>
  withLedger(60_000, async (rig) => {
    expect(await rig.claim(0, ["a", "b", "a"])).toEqual([2]);
    await rig.failOver();
    expect(await rig.claim(0, ["a", "b", "a"])).toEqual([2]);
    expect(await rig.claim(1, ["b", "c"])).toEqual([0]);
  }));

test("a new leader voids the claims that its predecessor did not store, and fences its later ones", () =>
  withLedger(60_000, async (rig) => {
    await rig.read(0, ["stored"], { isDelayed: true });
    await rig.claim(0, ["truncated"]);
    const { request } = rig.leaders[0];
    await rig.load(0);
    await expect(rig.shard.ledger.claim({ ...request, claims: [] })).rejects.toMatchObject({
      code: "FENCED_STATE_EPOCH",
    });
    expect(await rig.read(1, ["stored", "truncated"])).toEqual(["truncated"]);
  }));

test("a truncation, a reset and a jump of the read position free the ids of the jobs that they drop", () =>
  withLedger(60_000, async (rig) => {
    const { jobs } = rig.leaders[0];
    await rig.read(0, ["accepted"]);
    await rig.read(0, ["reset", "truncated"], { isDelayed: true });
    jobs.truncate(2, 0);
    await rig.write(0);
    expect(await rig.read(1, ["reset", "truncated"])).toEqual(["truncated"]);
    jobs.reset(2, 0);
    await rig.write(0);
    await rig.claim(0, ["skipped"]);
    jobs.append([], 10, 0);
    await rig.write(0);
    expect(await rig.read(1, ["accepted", "reset", "skipped"])).toEqual(["reset", "skipped"]);
  }));

test("a write that only the previous coordinator followed up makes its leader load again", () =>
  withLedger(60_000, async (rig) => {
    await rig.read(0, ["a"], { isDelayed: true });
    const { jobs, request } = rig.leaders[0];
    jobs.reset(1, 0);
    const write = { ...request, blocks: jobs.takeChanges() };
    await rig.shard.writeState(write);
    // The batch that ends the purged job is lost.
    rig.batches.pop();
    await rig.failOver();
    await expect(rig.shard.writeState(write)).rejects.toMatchObject({ code: "FENCED_STATE_EPOCH" });
    await rig.load(0);
    expect(await rig.read(1, ["a"])).toEqual(["a"]);
  }));

test("a duplicate whose original's claim was voided waits for the job that takes the id next", () =>
  withLedger(60_000, async (rig) => {
    const position = { id: { topicId, partition: 1 }, offset: 0 };
    const look = () =>
      rig.shard.ledger.read("g", (view) => [view.at(position, "a").original, view.awaitsOriginal(position)]);
    await rig.claim(0, ["a"]);
    expect(await rig.read(1, ["a"])).toEqual([]);
    await rig.load(0);
    expect(await look()).toEqual([undefined, true]);
    await rig.pass(10);
    await rig.read(1, ["a"]);
    expect((await look())[0]).toMatchObject({ id: { partition: 1 }, offset: 1 });
  }));

test("entries stay while a partition has older unread records, and then only unfinished ones do", () =>
  withLedger(1_000, async (rig) => {
    const timestamp = Math.floor(rig.clock.wallMs());
    rig.ends[1] = 1;
    await rig.read(0, ["delayed"], { isDelayed: true });
    await rig.read(0, names("a", 300));
    await rig.pass(600_000);
    expect(await rig.read(0, ["a0"])).toEqual(["a0"]);
    expect(await rig.read(1, ["a0"], { timestamp: timestamp + 500 })).toEqual([]);
    await rig.pass(130_000);
    await rig.failOver();
    expect(rig.shard.ledger.usage.entryBytes).toBeLessThan(500);
    expect(await rig.read(1, ["delayed"])).toEqual([]);

    await rig.shard.delete("g", undefined);
    await rig.pass(6_000);
    expect(rig.shard.ledger.usage.entryBytes).toBe(0);
  }));

test.each(["idle", "offline"])("an %s partition keeps only the entries that its unread records can match", (state) =>
  withLedger(1_000, async (rig) => {
    const timestamp = Math.floor(rig.clock.wallMs());
    rig.ends[1] = 1;
    if (state === "offline") rig.partitions.set(1, { leader: undefined, leaderEpoch: 1 });
    await rig.read(0, names("early", 128));
    const { entryBytes } = rig.shard.ledger.usage;
    await rig.pass(140_000);
    await rig.read(0, names("late", 256));
    await rig.pass(115_000);
    expect(rig.shard.ledger.usage.entryBytes).toBe(3 * entryBytes);
    await rig.pass(20_000);
    expect(rig.shard.ledger.usage.entryBytes).toBe(entryBytes);
    expect(await rig.read(1, ["early0"], { timestamp: timestamp + 500 })).toEqual([]);
  }),
);

test("an old backlog that is larger than the ledger drains, and still has no duplicate", () =>
  withLedger(10_000, async (rig) => {
    vi.spyOn(ledgerLimits, "entryBytesMax", "get").mockReturnValue(100_000);
    const startMs = Math.floor(rig.clock.wallMs()) - 86_400_000;
    const steps = [0, 0];
    let [ran, rejections] = [0, 0];
    rig.ends = [4_000, 4_000];
    // The partitions hold the same ids, 100 a minute. The first is read for as long as it may.
    while (steps.some((step) => step < 40) && rejections < 500) {
      const before = ran + steps[1];
      for (const partition of [0, 0, 0, 1].filter((partition) => steps[partition] < 40)) {
        const step = steps[partition];
        if (step === 40) continue;
        try {
          ran += (await rig.read(partition, names(`${step}-`, 100), { timestamp: startMs + 60_000 * step })).length;
          steps[partition] += 1;
        } catch (error) {
          expect(error.message).toMatch(/full of job ids/);
          rejections += 1;
        }
      }
      if (rig.spill === undefined) expect(rig.shard.ledger.usage.entryBytes).toBeLessThan(120_000);
      if (ran + steps[1] === before) await rig.pass(5_000);
    }
    expect({ steps, ran }).toEqual({ steps: [40, 40], ran: 4_000 });
    // A coordinator that can spill makes no leader wait.
    expect(rejections > 0).toBe(rig.spill === undefined);
    await rig.pass(20_000);
    expect(rig.shard.ledger.limitedBytes).toBeLessThan(120_000);
  }));

test("an id that is used over and over keeps its latest runs", () =>
  withLedger(1_000, async (rig) => {
    for (let run = 0; run < 100; run += 1) {
      await rig.pass(1_100);
      expect(await rig.read(run % 2, ["a"])).toEqual(["a"]);
      expect(await rig.read(0, ["a"])).toEqual([]);
    }
  }));

test("the hash of an id is a stored format, and similar ids spread over the index", () => {
  expect([hashOf("a"), hashOf("order-0000000000001")]).toMatchInlineSnapshot(`
    [
      {
        "high": -1110279915,
        "low": 1082914118,
        "middle": -665801168,
      },
      {
        "high": 411700931,
        "low": -1248723101,
        "middle": -1139203851,
      },
    ]
  `);
  const hashes = [...names("", 20_000), ...names("a-long-common-prefix-", 20_000), "a\0", "a"].map(hashOf);
  for (const part of ["high", "middle", "low"])
    expect(new Set(hashes.map((hash) => hash[part])).size).toBeGreaterThan(hashes.length - 4);
});

test("expired results leave no more keys in the log than were alive at once", () =>
  withLedger(0, async (rig) => {
    const set = new Map([["share.result.retention.ms", "1000"]]);
    await rig.shard.alterConfig({ groupId: "g", set, unset: [], validateOnly: false });
    const entry = { admission: "added", keepsResult: true };
    const result = { format: "bytes", bytes: Uint8Array.of(1) };
    const change = { entry, result, ending: "accepted", deliveryCount: 1, cause: "", progress: new Uint8Array(0) };
    for (let start = 0; start < 2_000; start += 100) {
      rig.leaders[0].jobs.append([], start + 100, 0);
      await rig.write(
        0,
        Array.from({ length: 100 }, (_, at) => ({ ...change, offset: start + at })),
      );
      expect(rig.shard.usage.noteBytes).toBeGreaterThan(0);
      await rig.pass(10_000);
    }
    const records = rig.batches.flatMap((batch) => [...readRecords(batch, 0, compression)]);
    expect(new Set(records.map(({ key }) => String(key))).size).toBeLessThan(160);
    await rig.failOver();
    expect(rig.shard.usage.noteBytes).toBe(0);
  }));

test("a large queue is deleted whole, in steps", () =>
  withLedger(0, async (rig) => {
    const blocks = Array.from({ length: 5_000 }, (_, at) => ({ index: at + 1, bytes: Uint8Array.of(0, 0, 0) }));
    await rig.shard.writeState({ ...rig.leaders[0].request, blocks });
    const deleted = rig.shard.delete("g", undefined);
    expect(rig.shard.usage.stateBytes).toBeGreaterThan(0);
    await deleted;
    expect(rig.shard.parts.queues.memory).toEqual({ heapBytes: 0, bufferBytes: 0 });
  }));

test("a partition that keeps storing results deletes the expired ones ahead of the sweep", () =>
  withLedger(0, async (rig) => {
    const set = new Map([["share.result.retention.ms", "1000"]]);
    await rig.shard.alterConfig({ groupId: "g", set, unset: [], validateOnly: false });
    const entry = { admission: "added", keepsResult: true };
    const result = { format: "bytes", bytes: Uint8Array.of(1) };
    const change = { entry, result, ending: "accepted", deliveryCount: 1, cause: "", progress: new Uint8Array(0) };
    const sizes = new Set();
    for (const start of [0, 100, 200]) {
      rig.leaders[0].jobs.append([], start + 100, 0);
      await rig.write(
        0,
        Array.from({ length: 100 }, (_, at) => ({ ...change, offset: start + at })),
      );
      await rig.pass(1_100);
      sizes.add(rig.shard.usage.noteBytes);
    }
    expect(sizes.size).toBe(1);
  }));

/** Finishes three jobs with results, and fails over to a coordinator that has not loaded those yet. */
async function deferResults(rig: Rig) {
  vi.spyOn(ledgerLimits, "promptLoadBytes", "get").mockReturnValue(0);
  rig.keepsResults = true;
  await rig.read(0, ["a", "b", "c"]);
  await rig.pass(10);
  await rig.failOver();
  expect(rig.shard.ledger.deferredCount).toBe(3);
  return (offset) => rig.shard.ledger.read("g", (view) => view.at({ id: { topicId, partition: 0 }, offset }, ""));
}

test("jobs finish with results while the older results load, and their waiters wake when those are loaded", () =>
  withLedger(60_000, async (rig) => {
    const jobAt = await deferResults(rig);
    await rig.write(0, rig.changes);
    await rig.load(0);
    expect(await rig.read(0, ["a", "d"])).toEqual(["d"]);
    expect(await jobAt(4)).toMatchObject({ result: { bytes: Uint8Array.of(4) } });
    expect(await jobAt(1)).toBe(loadingJob);
    const wake = vi.fn();
    rig.shard.ledger.watch("g", [{ id: { topicId, partition: 0 }, offset: 1 }], wake);
    await rig.shard.loadDeferred(rig.log);
    expect(wake).toHaveBeenCalled();
    for (const offset of [0, 1, 2, 4])
      expect(await jobAt(offset)).toMatchObject({ result: { bytes: Uint8Array.of(offset) } });
    await rig.pass(4_000_000);
    expect(rig.shard.ledger.usage).toMatchObject({ noteBytes: 0 });
    await rig.failOver();
    expect(rig.shard.ledger.deferredCount).toBe(0);
  }));

test("a reset is rejected until the results that it deletes are loaded", () =>
  withLedger(60_000, async (rig) => {
    const jobAt = await deferResults(rig);
    const reset = async () => {
      await rig.load(0);
      rig.leaders[0].jobs.reset(1, 0);
      await rig.write(0);
    };
    await expect(reset()).rejects.toThrow("is still loading older job results");
    await rig.shard.loadDeferred(rig.log);
    expect(await jobAt(2)).toMatchObject({ result: { bytes: Uint8Array.of(2) } });
    await reset();
    await rig.failOver();
    expect(rig.shard.ledger.deferredCount).toBe(1);
  }));
