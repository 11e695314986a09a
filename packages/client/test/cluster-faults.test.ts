// Delivery guarantees hold through broker crashes, stalls, address changes, leader transfers and
// network faults.

import { drawFaults, noFaults, type Random } from "@varve/sim";
import { expect, test } from "vitest";
import { type ConsumerRecord, DeliveryError, type Receipt } from "../src/index.ts";
import { compression } from "./broker-fixture.ts";
import { ClusterFixture } from "./cluster-fixture.ts";
import { failed } from "./fake-partition.ts";

const partitionCount = 4;
const brokerIds = [1, 2, 3];

interface Sent {
  readonly value: string;
  readonly partition: number;
  receipt: Receipt | undefined;
  error: unknown;
}

interface Played {
  readonly sent: readonly Sent[];
  readonly read: readonly ConsumerRecord[];
}

/** Injects one fault. At most one broker is down at a time. */
class Trouble {
  readonly #fixture: ClusterFixture;
  readonly #random: Random;
  #away: number | undefined;
  #hosts = 0;

  constructor(fixture: ClusterFixture, random: Random) {
    this.#fixture = fixture;
    this.#random = random;
  }

  async act(): Promise<void> {
    const { cluster } = this.#fixture;
    const kind = this.#random.pick(["kill", "vanish", "hang", "move", "move", "break", "clog"] as const);
    const id = this.#random.pick(brokerIds);
    if (kind === "move") {
      const log = cluster.partition("orders", this.#random.integer(0, partitionCount - 1));
      const others = brokerIds.filter((other) => other !== this.#away && other !== log.leader);
      if (log.leader !== this.#away) this.#fixture.move(log, this.#random.pick(others));
    } else if (kind === "break") {
      this.#fixture.world.network.breakConnections(this.#random.pick(["heard", "silent"]), "client");
    } else if (kind === "clog") {
      this.#fixture.world.network.links.clog(`b${id}`, "client", this.#random.integer(10, 3_000));
    } else if (this.#away === undefined) {
      await this.#goAway(kind, id);
    }
  }

  async #goAway(kind: "kill" | "vanish" | "hang", id: number): Promise<void> {
    const { world } = this.#fixture;
    this.#away = id;
    const awayMs = this.#random.pick([100, 1_000, 8_000]);
    if (kind === "hang") {
      this.#fixture.hang(id, awayMs);
      world.after(awayMs + 100, () => {
        this.#away = undefined;
      });
      return;
    }
    this.#fixture[kind](id);
    world.after(awayMs, () => {
      this.#hosts += 1;
      const host = this.#random.chance(0.5) ? `b${id}` : `b${id}-${this.#hosts}`;
      void this.#fixture.begin(id, host).then(() => {
        this.#away = undefined;
      });
    });
  }

  /** Brings back any broker that is down. */
  get isOver(): boolean {
    return this.#away === undefined;
  }
}

async function play(fixture: ClusterFixture, seed: number): Promise<Played> {
  const { cluster, varve, world } = fixture;
  const random = world.random.stream("test");
  cluster.create("orders", partitionCount);
  cluster.replicationMs = random.pick([0, 1, 20]);
  cluster.rejectsAboveWatermark = random.chance(0.5);
  const producer = varve.producer({
    batchBytes: 1_024,
    deliveryTimeoutMs: random.pick([5_000, 120_000]),
    requestTimeoutMs: random.pick([1_000, 30_000]),
    lingerMs: random.pick([0, 2, 20]),
  });
  const consumer = varve.consume("orders", { from: "earliest", maxWaitMs: 200, partitionMaxBytes: 4_096 });
  const read: ConsumerRecord[] = [];
  let readError: unknown;
  void (async () => {
    for await (const record of consumer) read.push(record);
  })().catch((error: unknown) => {
    readError = error;
  });
  const hasBadNetwork = random.chance(0.5);
  if (hasBadNetwork)
    world.setFaults({ ...noFaults, network: { ...drawFaults(seed).network, breakRate: random.pick([0, 0.003]) } });
  const troubleRate = random.pick([0, 0.02]);
  cluster.onProduce = (_entry, store) => {
    if (!random.chance(troubleRate)) return store();
    return failed(random.pick(["THROTTLING_QUOTA_EXCEEDED", "NOT_ENOUGH_REPLICAS", "NOT_LEADER_OR_FOLLOWER"] as const));
  };
  const trouble = new Trouble(fixture, random);
  const sent: Sent[] = [];
  const settled: Promise<void>[] = [];
  for (let burst = 0; burst < 40; burst += 1) {
    for (let at = random.integer(0, 30); at > 0; at -= 1) {
      const partition = random.integer(0, partitionCount - 1);
      const one: Sent = { value: `v${sent.length}`, partition, receipt: undefined, error: undefined };
      sent.push(one);
      const outcome = producer.send("orders", { value: one.value.padEnd(random.pick([8, 300]), "."), partition }).then(
        (receipt) => {
          one.receipt = receipt;
        },
        (error: unknown) => {
          one.error = error;
        },
      );
      settled.push(outcome);
    }
    if (random.chance(0.3)) await trouble.act();
    await world.runFor(random.integer(0, 1_000));
  }
  world.setFaults(noFaults);
  world.network.healAll();
  cluster.onProduce = (_entry, store) => store();
  await world.runUntil(() => trouble.isOver, 60_000);
  await fixture.run(Promise.all(settled));
  const end = () => cluster.topics.get("orders")!.partitions.reduce((sum, log) => sum + log.end, 0);
  await world.runUntil(() => readError !== undefined || read.length >= end(), 120_000);
  expect(readError).toBeUndefined();
  consumer.close();
  await fixture.run(producer.close().catch(() => {}));
  return { sent, read };
}

const seeds = Number(process.env.VARVE_FAULT_SEEDS ?? 12);
const firstSeed = Number(process.env.VARVE_FIRST_SEED ?? 1);

test.each(Array.from({ length: seeds }, (_, at) => firstSeed + at))(
  "seed %i: each record once, in order, what was acknowledged is true, and the reader misses and repeats nothing",
  async (seed) => {
    const fixture = new ClusterFixture({ seed }, compression);
    try {
      for (const id of brokerIds) await fixture.start(id);
      await fixture.connect(brokerIds.map((id) => `b${id}`));
      const { read, sent } = await play(fixture, seed);
      for (let partition = 0; partition < partitionCount; partition += 1) {
        const values = fixture.cluster.values("orders", partition).map((value) => value.split(".")[0]!);
        const numbers = values.map((value) => Number(value.slice(1)));
        expect(numbers).toEqual([...new Set(numbers)].sort((one, other) => one - other));
        const offsets = new Map(values.map((value, offset) => [value, offset]));
        for (const { error, receipt, value } of sent.filter((one) => one.partition === partition)) {
          if (receipt !== undefined) expect(offsets.has(value), `${value} was acknowledged`).toBe(true);
          if (receipt?.offset !== undefined) expect(offsets.get(value)).toBe(receipt.offset);
          if (error !== undefined) expect(error).toBeInstanceOf(DeliveryError);
          if (error instanceof DeliveryError && error.outcome === "refused")
            expect(offsets.has(value), error.message).toBe(false);
        }
        const seen = read.filter((record) => record.partition === partition);
        expect(seen.map((record) => record.text().split(".")[0])).toEqual(values);
        expect(seen.map(({ offset }) => offset)).toEqual(values.map((_, offset) => offset));
      }
    } finally {
      fixture.close();
    }
  },
);
