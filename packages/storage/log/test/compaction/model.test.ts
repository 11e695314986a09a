// Compaction against a list of all records ever written, with a fault at every disk operation.

import assert from "node:assert/strict";
import { ClusterError, codecs, partitionKey, type TopicConfig } from "@varve/model";
import { DiskError, sleep } from "@varve/runtime";
import { type DiskOnly, type MachinePorts, Random } from "@varve/sim";
import { expect, test } from "vitest";
import type { JournaledLog } from "../../src/partition-log/journaled-log.ts";
import { append, at, machine, partition } from "../harness.ts";
import { batchOf, compact, compacted, type Entry, openLog, recordsIn, recordsOf, type Stored } from "./rig.ts";

/** Holds three keys, so a pass spills them, and some passes end inside a batch. */
const keyMapBytes = 80;
const options = { journalFiles: 2, tailBytesMax: 1024 };

class History {
  readonly world: DiskOnly;
  /** The most passes that one compaction took. */
  passesMax = 0;
  readonly #config: TopicConfig;
  readonly #random: Random;
  /** Indexed by offset. */
  readonly #written: Stored[] = [];
  #durableEnd = 0;
  #deletedBelow = 0;

  constructor(durability: TopicConfig["durability"], diskSeed: number) {
    this.world = machine(diskSeed);
    this.#config = compacted({ durability, "delete.retention.ms": 5, "segment.bytes": 800 });
    this.#random = new Random(7);
  }

  /** @param arm is called before the first compaction. */
  async play(ports: MachinePorts, arm: () => void): Promise<void> {
    const { log } = await openLog(ports, this.#config, options);
    log.onDurable(() => {
      this.#durableEnd = log.durableEnd;
    });
    await this.#write(ports, log, 9);
    arm();
    await this.#compact(ports, log);
    await this.#write(ports, log, 3);
    await this.#compact(ports, log);
    this.#deletedBelow = 4;
    await retried(log, () => log.raiseLogStart(at(4)));
    await this.#compact(ports, log);
  }

  /** Recovers, checks, and compacts until exactly the live records remain. */
  async verify(ports: MachinePorts): Promise<void> {
    const { log } = await openLog(ports, this.#config, options);
    assert(log.logEnd >= this.#durableEnd && log.logStart <= this.#deletedBelow && !log.isCorrupt);
    this.#written.length = log.logEnd;
    await this.#check(log);
    do await sleep(ports.clock, 10);
    while ((await compact(log)) > 0);
    assert.deepEqual(await recordsOf(log), live(this.#written.slice(log.logStart)));
    const directory = partitionKey(partition(0));
    assert.doesNotMatch((await ports.disk.list(directory)).join(), /cleaner-(keys|superseded)/);
    const files = (await ports.disk.list(directory)).filter((name) => name.includes(".log"));
    assert.equal(
      files.reduce((sum, name) => sum + this.world.disk.file(`${directory}/${name}`).size, 0),
      log.byteLength,
    );
    const outOfOrder = batchOf([["k", "v"]], 0, { producer: { id: 1, epoch: 0, baseSequence: log.logEnd + 1 } });
    if (log.logEnd > 0)
      assert.match(JSON.stringify(log.appendAsLeader(outOfOrder, 99, 0)), new RegExp(`expects ${log.logEnd} `));
  }

  async #write({ clock }: MachinePorts, log: JournaledLog, batches: number): Promise<void> {
    const random = this.#random;
    for (let count = 0; count < batches; count++) {
      const entry = (): Entry => [`k${random.below(6)}`, random.chance(0.3) ? null : `${log.logEnd}`.padEnd(40, "x")];
      const producer = { id: 1, epoch: 0, baseSequence: log.logEnd };
      const batch = batchOf(Array.from({ length: random.integer(1, 3) }, entry), clock.wallMs(), {
        codec: random.pick(codecs),
        producer,
      });
      this.#written.push(...recordsIn([batch]).map((record) => ({ ...record, offset: record.offset + log.logEnd })));
      await append(log, batch, Math.floor(log.logEnd / 8));
    }
  }

  async #compact({ clock }: MachinePorts, log: JournaledLog): Promise<void> {
    await sleep(clock, 10);
    await retried(log, async () => {
      try {
        this.passesMax = Math.max(this.passesMax, await compact(log, log.logEnd, keyMapBytes));
      } finally {
        await this.#check(log);
      }
    });
  }

  /** Every record is an original, and a reader from the start arrives at the right table. */
  async #check(log: JournaledLog): Promise<void> {
    const found = await recordsOf(log);
    for (const record of found) assert.deepEqual(record, this.#written[record.offset]);
    assert.deepEqual(live(found), live(this.#written.slice(log.logStart)));
    const cleaned = found.filter(({ offset }) => offset < log.cleaning.cleanedOffset);
    assert.equal(new Set(cleaned.map(({ key }) => key)).size, cleaned.length);
  }
}

function live(records: readonly Stored[]): Stored[] {
  const latest = new Map(records.map((record) => [record.key, record]));
  return records.filter((record) => record.value !== null && latest.get(record.key) === record);
}

async function retried(log: JournaledLog, work: () => Promise<unknown>): Promise<void> {
  await work().catch(async (error: unknown) => {
    if (!(error instanceof DiskError || error instanceof ClusterError)) throw error;
    await log.resumeWrites();
    await work();
  });
}

test.each([
  ["fsync", "power"],
  ["replicated", "process"],
] as const)(
  "durability=%s survives a %s failure at every disk operation",
  { timeout: 120_000 },
  async (durability, death) => {
    let operation = 1;
    for (; ; operation++) {
      const history = new History(durability, operation);
      const { world } = history;
      const arm = () => world.disk.dieAt(world.disk.effects + operation, operation % 3 === 0 ? "torn" : "after", death);
      if ((await world.run((ports) => history.play(ports, arm))).kind === "finished") {
        expect(history.passesMax).toBeGreaterThan(1);
        break;
      }
      if (death === "process") {
        // Recovery sees unsynced changes, and then loses power itself.
        world.disk.dieAt(world.disk.effects + 1 + (operation % 9), "after", "power");
        expect((await world.run((ports) => history.verify(ports))).kind).toBe("died");
      }
      expect((await world.run((ports) => history.verify(ports))).kind, `operation ${operation}`).toBe("finished");
    }
    expect(operation).toBeGreaterThan(150);
  },
);

test("the log stays right whichever rename or unlink of a swap is rejected", { timeout: 120_000 }, async () => {
  let rejected = 1;
  for (let seen = Number.POSITIVE_INFINITY; rejected <= seen; rejected++) {
    const history = new History("fsync", rejected);
    const { world } = history;
    seen = 0;
    const arm = () => {
      world.disk.onEffect = (_, kind, path) => {
        if (!/rename|unlink/.test(kind) || !/\.log|\.index|cleaner/.test(path)) return;
        if (++seen === rejected) world.disk.failNext(kind, path, "no-space");
      };
    };
    await world.run((ports) => history.play(ports, arm));
    world.disk.onEffect = undefined;
    world.kill("power");
    await world.run((ports) => history.verify(ports));
  }
  expect(rejected).toBeGreaterThan(20);
});
