// Each invariant check rejects a fake cluster state that violates it and accepts legal ones.

import { emptyImage, replayAll, snapshotRecords } from "@varve/metadata";
import { BatchBuilder, stampBatch } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { diskOnly } from "@varve/sim";
import { describe, expect, test } from "vitest";
import { LossTracker } from "../loss-tracker.ts";
import { turn } from "../turn.ts";
import { changeOf, contextOf, id, imageOf, partitionOf, stateOf, topicId, viewOf } from "./fake-cluster.ts";
import { LeadershipInvariants } from "./leadership.ts";
import { LogMatchingInvariants } from "./log-matching.ts";
import { MetadataInvariants } from "./metadata.ts";
import { ReplicaBoundsInvariants } from "./replica-bounds.ts";
import { type StoredBatch, StoredBatches } from "./stored-batches.ts";

describe("metadata", () => {
  const image = imageOf();

  test("I1: two nodes may lead in different terms, and not in one", () => {
    const invariants = new MetadataInvariants();
    invariants.observe(viewOf(1, { image, index: 7 }, 3, true), 7);
    invariants.observe(viewOf(2, { image, index: 7 }, 4, true), 7);
    expect(() => invariants.observe(viewOf(3, { image, index: 7 }, 4, true), 7)).toThrow(
      /^I1 .* nodes 2 and 3 lead in term 4/,
    );
  });

  test("I9: images at one index are equal, whether they came by entries or by a snapshot", () => {
    const invariants = new MetadataInvariants();
    invariants.observe(viewOf(1, { image, index: 7 }, 3, true), 7);
    const copy = replayAll(emptyImage, snapshotRecords(image));
    invariants.observe(viewOf(2, { image: copy, index: 7 }, 3, false), 7);
    const other = imageOf({ leaderEpoch: 6 });
    expect(() => invariants.observe(viewOf(3, { image: other, index: 7 }, 3, false), 7)).toThrow(
      /^I9 .* at index 7 nodes 1 and 3 differ: topics has/,
    );
  });

  test("I9: a broker applies nothing that is not committed", () => {
    const ahead = viewOf(1, { image, index: 7 }, 3, true, { image, index: 8 });
    expect(() => new MetadataInvariants().observe(ahead, 7)).toThrow(
      /^I9 .* broker 1 has applied 8, and 7 is committed/,
    );
  });
});

describe("leadership", () => {
  const commit = (broken: Parameters<typeof imageOf>[0], config?: Parameters<typeof imageOf>[1]) =>
    new LeadershipInvariants().committed(emptyImage, imageOf(broken, config));

  test("P1 and P10: a malformed ISR or ELR is reported", () => {
    expect(() => commit({})).not.toThrow();
    expect(() => commit({ inSyncReplicas: [1], eligibleReplicas: [2] })).not.toThrow();
    expect(() => commit({ leader: undefined, inSyncReplicas: [], eligibleReplicas: [1, 2] })).not.toThrow();
    expect(() => commit({ inSyncReplicas: [2, 3] })).toThrow(/^P1 .* 1 leads, 2,3 are in sync/);
    expect(() => commit({ inSyncReplicas: [1, 4] })).toThrow(/^P10 .* 4 is none of its replicas/);
    expect(() => commit({ inSyncReplicas: [1], eligibleReplicas: [1] })).toThrow(/^P10 .* 1 is in sync and eligible/);
    expect(() => commit({ inSyncReplicas: [1, 2], eligibleReplicas: [3] })).toThrow(
      /^P10 .* 3 are eligible although 1,2 are in sync/,
    );
  });

  test("P10: a fenced broker is in no ISR, even of an unchanged partition", () => {
    const before = imageOf();
    const broker = before.brokers.get(2)!;
    const after = { ...before, brokers: before.brokers.set(2, { ...broker, isFenced: true }) };
    expect(() => new LeadershipInvariants().committed(before, after)).toThrow(/^P10 .* broker 2 is fenced and in sync/);
  });

  test("P2: an epoch has one leader incarnation, and epochs never decrease", () => {
    const invariants = new LeadershipInvariants();
    const leads = stateOf(10, { role: "leader" });
    invariants.changed(changeOf(1, leads));
    invariants.changed(changeOf(2, { ...leads, leaderEpoch: 6 }));
    expect(() => invariants.changed(changeOf(3, leads))).toThrow(/^P2 .* lead in epoch 5/);
    expect(() => invariants.changed({ ...changeOf(1, leads), incarnation: "another" })).toThrow(/^P2 /);
    expect(() => invariants.changed(changeOf(2, leads, { ...leads, leaderEpoch: 6 }))).toThrow(
      /^P2 .* epoch 5 follows 6/,
    );
  });
});

describe("bounds of replicas", () => {
  const image = imageOf();
  const leads = (logEnd: number, highWatermark = logEnd) => stateOf(logEnd, { role: "leader", highWatermark });

  /** Everything below 10 was committed by node 1. */
  function committedTo10(losses = new LossTracker(), of = image): ReplicaBoundsInvariants {
    const invariants = new ReplicaBoundsInvariants(losses);
    invariants.changed(changeOf(1, leads(10)), contextOf(of, { 1: leads(10), 2: stateOf(10), 3: stateOf(12) }));
    return invariants;
  }

  test("P5: the high watermark covers only records that the whole ISR has stored", () => {
    expect(committedTo10().committedEnd(id)).toBe(10);
    const rise = (replica: ReturnType<typeof stateOf>, of = image) => {
      const invariants = new ReplicaBoundsInvariants(new LossTracker());
      invariants.changed(changeOf(1, leads(10)), contextOf(of, { 1: leads(10), 2: replica }));
    };
    expect(() => rise(stateOf(9))).toThrow(/^P5 .* rises to 10, node 2 is in sync and has 9/);
    expect(() => rise(stateOf(10, { durableEnd: 4 }))).toThrow(/^P5 .* has 4/);
    expect(() => rise(stateOf(9), imageOf({ inSyncReplicas: [1, 3] }))).not.toThrow();
    expect(() => rise(stateOf(10, { durableEnd: 4 }), imageOf({}, { durability: "replicated" }))).not.toThrow();
  });

  test("P6: an ack waits for the whole ISR, and the leader has every committed record", () => {
    const invariants = committedTo10();
    const replicas = { 1: stateOf(12), 2: stateOf(12), 3: stateOf(12, { durableEnd: 11 }) };
    expect(() => invariants.acknowledged(id, 10, contextOf(image, replicas))).not.toThrow();
    expect(invariants.committedEnd(id)).toBe(11);
    expect(() => invariants.acknowledged(id, 11, contextOf(image, replicas))).toThrow(
      /^P6 .* 11 was acknowledged, node 3 is in sync and has 11/,
    );
    const elected = imageOf({ leader: 2, leaderEpoch: 6, inSyncReplicas: [2, 3] });
    const short = stateOf(8, { role: "leader", leaderEpoch: 6, highWatermark: 3 });
    expect(() => invariants.changed(changeOf(2, short), contextOf(elected))).toThrow(
      /^P6 .* ends at 8, and 11 was committed/,
    );
  });

  test("P8: a replica does not truncate below its high watermark", () => {
    const before = stateOf(12, { highWatermark: 10 });
    expect(() => committedTo10().changed(changeOf(3, stateOf(10), before), contextOf(image))).not.toThrow();
    const shortened = stateOf(9, { highWatermark: 9 });
    expect(() => committedTo10().changed(changeOf(3, shortened, before), contextOf(image))).toThrow(
      /^P8 .* truncated to 9, .* 10 was committed/,
    );
  });

  test("P9: a replica that lacks committed records is in neither the ISR nor the ELR", () => {
    const late = { 3: stateOf(9) };
    expect(() => committedTo10().committed(id, contextOf(imageOf({ inSyncReplicas: [1, 2] }), late))).not.toThrow();
    expect(() => committedTo10().committed(id, contextOf(image, late))).toThrow(
      /^P9 .* node 3: it may lead, and its log ends at 9/,
    );
    const eligible = imageOf({ inSyncReplicas: [1], eligibleReplicas: [3] });
    expect(() => committedTo10().committed(id, contextOf(eligible, late))).toThrow(/^P9 /);
    expect(() => committedTo10().changed(changeOf(3, stateOf(9)), contextOf(image))).toThrow(/^P9 /);
  });

  test("P15: the log start of a leader does not fall", () => {
    const falls = (role: "leader" | "follower") => () =>
      committedTo10().changed(
        changeOf(1, stateOf(12, { role, logStart: 4 }), stateOf(12, { role, logStart: 5 })),
        contextOf(image),
      );
    expect(falls("follower")).not.toThrow();
    expect(falls("leader")).toThrow(/^P15 .* from 5 to 4/);
  });

  test("the guarantee ends once min.insync.replicas nodes have lost data", () => {
    const short = () => contextOf(imageOf({}, { durability: "replicated" }), { 3: stateOf(9) });
    const losses = new LossTracker();
    losses.recordCrash(1, "power");
    losses.recordCrash(1, "power");
    expect(() => committedTo10(losses, imageOf({}, { durability: "replicated" })).committed(id, short())).toThrow(
      /^P9 /,
    );
    const judged = committedTo10(losses, imageOf({}, { durability: "replicated" }));
    losses.recordCrash(2, "process");
    expect(() => judged.committed(id, short())).not.toThrow();
    expect(() => committedTo10(losses).committed(id, contextOf(image, { 3: stateOf(9) }))).toThrow(/^P9 /);
    expect(losses.mayLoseDisk(1, image)).toBe(true);
    losses.recordDiskLost(1);
    expect([losses.mayLoseDisk(1, image), losses.mayLoseDisk(2, image)]).toEqual([true, false]);
    expect(losses.isGuaranteed(image.topics.get(topicId)!, partitionOf())).toBe(true);
    losses.recordDiskLost(2);
    expect(losses.isGuaranteed(image.topics.get(topicId)!, partitionOf())).toBe(false);
  });
});

describe("logs", () => {
  const batch = (baseOffset: number, crc: number, leaderEpoch = 5): StoredBatch => {
    return { baseOffset, lastOffset: baseOffset + 4, leaderEpoch, crc, sizeBytes: 100 };
  };
  const log = (...batches: readonly StoredBatch[]) => {
    const left = [...batches];
    return { next: (end: number) => ((left[0]?.lastOffset ?? end) < end ? left.shift() : undefined) };
  };

  test("P3 and P4: replicas match on committed batches, but may differ in uncommitted or deleted ones", () => {
    const invariants = new LogMatchingInvariants();
    const read = (nodeId: number, stored: ReturnType<typeof log>, end: number, rule: "P3" | "P4" = "P4") =>
      invariants.read({ nodeId, id, stored, end, rule });
    read(1, log(batch(5, 2), batch(10, 3), batch(25, 6)), 30);
    expect(() => read(2, log(batch(0, 1), batch(5, 2), batch(10, 77)), 10)).not.toThrow();
    expect(() => read(2, log(batch(15, 4), batch(20, 5), batch(25, 6)), 30)).not.toThrow();
    expect(() => read(3, log(batch(5, 2), batch(10, 77)), 15, "P3")).toThrow(
      /^P3 .* node 3 holds \[10, 14\] .* checksum 77/,
    );
    expect(() => read(3, log(batch(5, 2, 4)), 15)).toThrow(/^P4 .* of epoch 4/);
    expect(() => read(3, log(batch(7, 2)), 15)).toThrow(/^P4 .* a batch with other boundaries was committed there/);
  });

  test("the batch cursor crosses segments, stops at its limit and skips deleted segments", async () => {
    const machine = diskOnly({ seed: 1, turn });
    const segment = (...baseOffsets: readonly number[]) => Buffer.concat(baseOffsets.map(storedBatch));
    await machine.run(async ({ disk }) => {
      await disk.makeDirectory("p-0");
      for (const [name, bytes] of [
        ["00000000000000000000.log", segment(0, 2)],
        ["00000000000000000004.log", segment(4)],
        ["00000000000000000006.log", segment(6, 8)],
      ] as const) {
        const file = await disk.open(`p-0/${name}`, "create");
        file.writeSync(bytes, 0);
      }
      const stored = new StoredBatches(machine.disk, "p-0");
      expect([stored.next(3), stored.next(3), stored.next(4)].map((found) => found?.baseOffset)).toEqual([
        0,
        undefined,
        2,
      ]);
      await disk.unlink("p-0/00000000000000000000.log");
      await disk.unlink("p-0/00000000000000000004.log");
      const next = stored.next(10)!;
      expect([next.baseOffset, next.lastOffset, next.leaderEpoch]).toEqual([6, 7, 5]);
      expect(Buffer.compare(stored.bytesOf(next), storedBatch(6))).toBe(0);
      expect([stored.next(10)?.baseOffset, stored.next(10)]).toEqual([8, undefined]);
      expect(new StoredBatches(machine.disk, "missing").next(10)).toBeUndefined();
    });
  });

  /** Two records. */
  function storedBatch(baseOffset: number): Uint8Array {
    const builder = new BatchBuilder({ bytesTarget: 1_000, bytesMax: 1_000 }, nodeCompression);
    for (const value of ["a", "b"]) builder.append(1_000, null, value);
    const bytes = builder.finish();
    stampBatch(bytes, 0, baseOffset, 5);
    return bytes;
  }
});
