// A random history of interleaved transactions on one log, checked against a list of its batches.

import assert from "node:assert/strict";
import { type Offset, partitionKey, type TopicConfig } from "@varve/model";
import type { TransactionOutcome } from "@varve/record";
import { sleep } from "@varve/runtime";
import { type DiskOnly, type MachinePorts, Random } from "@varve/sim";
import { replaceFile } from "../../src/io/files.ts";
import type { PartitionLog } from "../../src/log.ts";
import type { LogStore } from "../../src/log-store.ts";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { batchOf, compact, compacted, type Entry, openLog, recordsIn, type Stored } from "../compaction/rig.ts";
import { append, at, machine, partition } from "../harness.ts";
import { readAll } from "../segments/harness.ts";
import { dataOf, markerOf, producerId, readCommitted } from "./rig.ts";

interface Written {
  readonly offset: number;
  readonly end: number;
  /** Undefined outside a transaction. */
  readonly producer: number | undefined;
  /** Set for a marker. */
  readonly outcome: TransactionOutcome | undefined;
  readonly records: readonly Stored[];
}

export class TransactionHistory {
  readonly #world: DiskOnly;
  readonly #random: Random;
  readonly #config: TopicConfig;
  #written: Written[] = [];
  /** By producer id. Never lowered, so that no append is fenced after a truncation. */
  readonly #epochs = new Map<number, number>();
  #highWatermark = at(0);

  constructor(seed: number) {
    this.#world = machine(seed);
    this.#random = new Random(seed);
    this.#config = compacted({
      "cleanup.policy": seed % 2 === 0 ? ["compact"] : ["delete"],
      durability: this.#random.pick(["fsync", "replicated"] as const),
      "segment.bytes": this.#random.pick([400, 900]),
      "retention.ms": -1,
      "retention.bytes": 4_000,
      "delete.retention.ms": 1,
    });
  }

  async run(): Promise<void> {
    const world = this.#world;
    const random = this.#random;
    for (let incarnation = 0; incarnation < 5; incarnation++) {
      const ending = random.pick(["close", "power", "process"] as const);
      const outcome = await world.run(async (ports) => {
        if (incarnation > 0 && random.chance(0.5)) await this.#spoilSnapshots(ports);
        const { store, log } = await openLog(ports, this.#config, { tailBytesMax: 1024 });
        this.#written = this.#written.filter(({ end }) => end <= log.logEnd);
        await this.#check(log);
        await this.#checkNewFollower(store, log);
        if (ending !== "close")
          world.disk.dieAt(
            world.disk.effects + random.integer(20, 300),
            random.pick(["torn", "after"] as const),
            ending,
          );
        for (let step = 0; ending !== "close" || step < 40; step++) await this.#step(ports, log);
        await store.close();
      });
      assert.equal(outcome.kind, ending === "close" ? "finished" : "died");
    }
  }

  async #step({ clock }: MachinePorts, log: JournaledLog): Promise<void> {
    const random = this.#random;
    const roll = random.below(100);
    if (roll < 65) return this.#append(log);
    if (roll < 85) {
      await sleep(clock, 5);
      const before = log.lastStableOffset(this.#highWatermark);
      this.#highWatermark = this.#boundary(this.#highWatermark, log.durableEnd);
      log.noteHighWatermark(this.#highWatermark);
      assert(log.lastStableOffset(this.#highWatermark) >= before);
    } else if (roll < 89) {
      const end = this.#boundary(this.#highWatermark, log.logEnd);
      await log.truncateTo(end, 0);
      this.#written = this.#written.filter(({ offset }) => offset < end);
    } else if (roll < 91) {
      await log.raiseLogStart(this.#boundary(log.logStart, this.#highWatermark));
    } else if (log.isCleanable) {
      const cleaning = compact(log, this.#highWatermark, 128);
      // Reads race with the segment swaps.
      await Promise.all([cleaning, this.#checkWhile(cleaning, clock, log)]);
      assert(log.cleaning.cleanedOffset <= log.lastStableOffset(this.#highWatermark));
    } else await log.retain(clock.wallMs());
    await this.#check(log);
  }

  async #append(log: JournaledLog): Promise<void> {
    const random = this.#random;
    const offset = log.logEnd;
    const entries = Array.from({ length: random.integer(1, 2) }, (): Entry => [`k${random.below(6)}`, `v${offset}`]);
    const producer = random.chance(0.15) ? undefined : producerId(random.below(3));
    const outcome =
      producer !== undefined && random.chance(0.45) ? random.pick(["COMMIT", "ABORT"] as const) : undefined;
    let batch = batchOf(entries, 0);
    if (producer !== undefined) {
      const known = log.producer(producer);
      const newest = this.#epochs.get(producer) ?? 0;
      const openEpoch = known !== undefined && known.transactionStart >= 0 ? known.epoch : newest;
      // Protocol 2 bumps the epoch with each marker; protocol 1 keeps it.
      if (outcome !== undefined) this.#epochs.set(producer, newest + random.below(2));
      batch =
        outcome === undefined
          ? dataOf(log, producer, entries, openEpoch)
          : markerOf(producer, outcome, this.#epochs.get(producer));
    }
    const records =
      outcome === undefined ? recordsIn([batch]).map((record) => ({ ...record, offset: offset + record.offset })) : [];
    this.#written.push({ offset, end: offset + Math.max(1, records.length), producer, outcome, records });
    await append(log, batch);
  }

  /** A batch boundary in [low, high], often the highest. */
  #boundary(low: number, high: number): Offset {
    const ends = [low, ...this.#written.map(({ end }) => end).filter((end) => end > low && end <= high)];
    return at(this.#random.chance(0.5) ? ends.at(-1)! : this.#random.pick(ends));
  }

  #markerOf({ producer, offset }: Written): Written | undefined {
    return this.#written.find(
      (other) => other.offset > offset && other.producer === producer && other.outcome !== undefined,
    );
  }

  async #check(log: PartitionLog): Promise<void> {
    const highWatermark = this.#highWatermark;
    const { logStart } = log;
    const data = this.#written.filter(({ outcome }) => outcome === undefined);
    const undecided = data.filter(
      (batch) => batch.producer !== undefined && (this.#markerOf(batch)?.offset ?? Infinity) >= highWatermark,
    );
    const stable = log.lastStableOffset(highWatermark);
    // A replica need not know of batches below its log start.
    const bound = (first: Written | undefined) =>
      Math.min(highWatermark, Math.max(logStart, first?.offset ?? Infinity));
    assert(
      stable >= bound(undecided[0]) && stable <= bound(undecided.find(({ end }) => end > logStart)),
      `last stable offset ${stable}`,
    );
    const from = this.#random.chance(0.5) ? logStart : this.#random.integer(logStart, stable);
    const expected = data
      .filter((batch) => batch.producer === undefined || this.#markerOf(batch)?.outcome === "COMMIT")
      .flatMap(({ records }) => records)
      .filter(({ offset }) => offset >= from && offset < stable);
    const found = await readCommitted(log, from, stable, this.#random.pick([1, 300, 100_000]));
    const offsets = new Set(found.map(({ offset }) => offset));
    const isCompacted = this.#config["cleanup.policy"].includes("compact");
    const mayBeGone = (record: Stored) => isCompacted && expected.findLast(({ key }) => key === record.key) !== record;
    assert.deepEqual(
      found,
      expected.filter((record) => offsets.has(record.offset) || !mayBeGone(record)),
    );
  }

  async #checkWhile(work: Promise<unknown>, clock: MachinePorts["clock"], log: PartitionLog): Promise<void> {
    let isRunning = true;
    void Promise.allSettled([work]).then(() => {
      isRunning = false;
    });
    while (isRunning) {
      await this.#check(log);
      await sleep(clock, 2);
    }
  }

  /** A replica that starts at the log start must serve the same committed records. */
  async #checkNewFollower(store: LogStore, leader: JournaledLog): Promise<void> {
    const follower = store.get(partition(1)) ?? (await store.create(partition(1), "t", this.#config));
    await follower.resetTo(leader.logStart);
    for (const batch of await readAll(leader, leader.logStart, leader.logEnd)) {
      while (follower.checkCapacity(batch.length) !== true) await follower.checkCapacity(batch.length);
      follower.appendAsFollower(batch.slice());
    }
    await this.#check(follower);
  }

  async #spoilSnapshots({ disk }: MachinePorts): Promise<void> {
    const directory = partitionKey(partition(0));
    for (const name of await disk.list(directory)) {
      if (!name.endsWith(".snapshot") || this.#random.chance(0.4)) continue;
      if (this.#random.chance(0.5)) await disk.unlink(`${directory}/${name}`);
      else await replaceFile(disk, `${directory}/${name}`, new Uint8Array(30).fill(1), false);
    }
  }
}
