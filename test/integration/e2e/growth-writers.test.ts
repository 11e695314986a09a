// Producers keep each key's order while their topic gains partitions.

import { type Producer, type ProducerOptions, partitionOfKey, type Receipt, type Varve } from "@varve/client";
import { growthsPassed } from "@varve/record";
import { startCluster, type TestCluster } from "@varve/testing";
import { expect, test } from "vitest";

const topic = "orders";
const keys = Array.from({ length: 20 }, (_, number) => `key-${number}`);

interface Sent {
  readonly key: string | null;
  readonly partition: number | undefined;
  readonly value: string;
  readonly sentMs: number;
  ackedMs?: number;
  /** The record's place in the order of all acks. */
  ackNumber?: number;
  receipt?: Receipt;
  error?: unknown;
}

/** Writes records with unique values, and compares the topic with what was acknowledged. */
class Load {
  readonly sent: Sent[] = [];
  readonly #cluster: TestCluster;
  readonly #loops: Promise<void>[] = [];
  #ackCount = 0;
  #isStopped = false;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  async send(target: Pick<Producer, "send">, writer: string, key: string | null, partition?: number): Promise<void> {
    const sent: Sent = { key, partition, value: `${writer} ${this.sent.length}`, sentMs: this.#cluster.now() };
    this.sent.push(sent);
    try {
      sent.receipt = await target.send(topic, { key, partition, value: sent.value });
      sent.ackedMs = this.#cluster.now();
      sent.ackNumber = this.#ackCount++;
    } catch (error) {
      sent.error = error;
    }
  }

  /** Sends some keyed records, and at times one without a key or with a partition. */
  burst(target: Pick<Producer, "send">, writer: string, round: number): Promise<void>[] {
    const sends = [0, 1, 2].map((at) => this.send(target, writer, keys[(3 * round + at) % keys.length]!));
    if (round % 3 === 0) sends.push(this.send(target, writer, null));
    if (round % 5 === 0) sends.push(this.send(target, writer, "pinned", 0));
    return sends;
  }

  repeat(step: (round: number) => unknown, pauseMs = 1): void {
    const loop = async () => {
      for (let round = 0; !this.#isStopped; round += 1) {
        await step(round);
        await this.#cluster.pass(pauseMs);
      }
    };
    this.#loops.push(loop());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#cluster.run(Promise.all(this.#loops));
  }

  get waitMsMax(): number {
    return this.sent.reduce((most, { sentMs, ackedMs }) => Math.max(most, ackedMs! - sentMs), 0);
  }

  async check(varve: Varve): Promise<void> {
    expect(this.sent.filter(({ receipt }) => receipt === undefined).slice(0, 3)).toEqual([]);
    const { growths = [], partitions } = await this.#cluster.run(varve.admin.describeTopic(topic));
    const stored = await this.#cluster.run(readAll(varve));
    const places = this.sent.map(({ value, receipt }) => `${value} at ${receipt!.partition}/${receipt!.offset}`);
    expect(stored.toSorted()).toEqual(places.toSorted());
    const passedBy = ({ receipt }: Sent) => growthsPassed(growths, receipt!.partition, receipt!.offset!);
    const misplaced = this.sent.filter((sent) => {
      const count = growths[passedBy(sent)]?.points.length ?? partitions.length;
      const wanted = sent.partition ?? (sent.key === null ? undefined : partitionOfKey(sent.key, count));
      return wanted !== undefined && wanted !== sent.receipt!.partition;
    });
    expect(misplaced.slice(0, 3)).toEqual([]);
    for (const [key, own] of Map.groupBy(this.sent, ({ key }) => key)) {
      if (key === null) continue;
      const inLog = own.toSorted((a, b) => passedBy(a) - passedBy(b) || a.receipt!.offset! - b.receipt!.offset!);
      for (const [writer, called] of Map.groupBy(own, writerOf)) {
        const values = (list: Sent[]) => list.filter((sent) => writerOf(sent) === writer).map(({ value }) => value);
        expect(values(inLog)).toEqual(values(called));
        // Within a partition, the ack of a retried batch may follow that of the next one.
        const acked = called.toSorted((a, b) => a.ackNumber! - b.ackNumber!);
        expect(acked.map(partitionOf)).toEqual(called.map(partitionOf));
      }
      // Between producers, a record follows those that were acknowledged before it was sent.
      expect(inLog.filter((sent, at) => at > 0 && sent.ackedMs! < inLog[at - 1]!.sentMs)).toEqual([]);
    }
  }
}

function partitionOf({ receipt }: Sent): number {
  return receipt!.partition;
}

function writerOf({ value }: Sent): string {
  return value.split(" ")[0]!;
}

async function readAll(varve: Varve): Promise<string[]> {
  const found: string[] = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end" }))
    found.push(`${record.text()} at ${record.partition}/${record.offset}`);
  return found;
}

async function start(partitions: number, replicationFactor = 3) {
  const cluster = await startCluster({ brokers: 3, clock: "virtual" });
  const [varve, one, other] = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
  await cluster.run(varve.admin.createTopic({ name: topic, partitions, replicationFactor }));
  const pass = (durationMs: number) => cluster.run(cluster.pass(durationMs));
  const grow = (count: number) => varve.admin.createPartitions(topic, count, { warn: false });
  return {
    cluster,
    varve,
    one,
    other,
    pass,
    grow,
    load: new Load(cluster),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

test.each<[string, ProducerOptions]>([
  ["the defaults", {}],
  ["acks leader", { acks: "leader" }],
  ["small batches and a full buffer", { batchBytes: 1_024, bufferBytes: 4_096, lingerMs: 20 }],
  ["stopOnError", { stopOnError: true, lingerMs: 0 }],
])("two producers with %s keep each key's order from 1 to 6 to 50 partitions", async (_, options) => {
  await using stage = await start(1);
  const { cluster, varve, one, other, pass, grow, load } = stage;
  const producers = [one.producer(options), other.producer(options)];
  for (const [at, producer] of producers.entries()) load.repeat((round) => load.burst(producer, `p${at}`, round));
  for (const count of [6, 7, 50]) {
    await pass(count === 7 ? 1 : 150);
    await cluster.run(grow(count));
  }
  await pass(300);
  await load.stop();
  await cluster.run(Promise.all(producers.map((producer) => producer.flush())));
  await load.check(varve);
  expect(load.waitMsMax).toBeLessThan(1_000);
  expect(producers.map(({ bufferedBytes }) => bufferedBytes)).toEqual([0, 0]);
});

test("a producer's first batch, placed by metadata from before the growth, is placed again", async () => {
  await using stage = await start(2);
  const { cluster, varve, one, grow, load } = stage;
  await cluster.run(one.send(topic, []));
  await cluster.run(readAll(one));
  await cluster.run(grow(5));
  await cluster.run(Promise.all(keys.map((key) => load.send(one, "p", key))));
  await load.check(varve);
});

test("a batch that was stored before the growth, but not acknowledged, is not placed again", async () => {
  await using stage = await start(1);
  const { cluster, varve, pass, grow, load } = stage;
  const slow = await cluster.connect({ retryBackoffMs: 3_000, retryBackoffMsMax: 3_000 });
  const producer = slow.producer({ requestTimeoutMs: 100 });
  const sendAll = () => keys.map((key) => load.send(producer, "p", key));
  await cluster.run(Promise.all(sendAll()));
  const { partitions } = await cluster.run(varve.admin.describeTopic(topic));
  cluster.pause(1 + (partitions[0]!.leader! % 3), 300);
  const sends = sendAll();
  await pass(400);
  await cluster.run(grow(6));
  sends.push(...sendAll());
  expect(load.sent.filter(({ receipt }) => receipt !== undefined)).toHaveLength(keys.length);
  await cluster.run(Promise.all(sends));
  await load.check(varve);
});

test("no transaction fails because its topic grows", async () => {
  await using stage = await start(1);
  const { cluster, varve, one, other, pass, grow, load } = stage;
  for (const [at, client] of [one, other].entries()) {
    load.repeat(() =>
      client.transaction(async (tx) => {
        const sends: Promise<void>[] = [];
        for (let round = 0; round < 30; round += 1) {
          sends.push(...(round % 2 === 0 ? load.burst(tx, `t${at}`, round) : [load.send(tx, `t${at}`, null)]));
          await cluster.pass(1);
        }
        await Promise.all(sends);
      }),
    );
  }
  while (load.sent.length < 300) await pass(50);
  for (const count of [2, 3, 6, 7, 50]) {
    await cluster.run(grow(count));
    await pass(107);
  }
  await load.stop();
  await pass(500);
  await load.check(varve);
});

test.each([
  [1, 0],
  [2, 1],
  [3, 2],
  [1, 6],
  [2, 12],
  [3, 40],
])("each key stays in order when node %i dies %i ms into a growth", async (node, afterMs) => {
  await using stage = await start(3);
  const { cluster, varve, one, other, pass, grow, load } = stage;
  const producers = [one.producer({ lingerMs: 0 }), other.producer()];
  for (const [at, producer] of producers.entries()) load.repeat((round) => load.burst(producer, `p${at}`, round), 7);
  await pass(200);
  const first = grow(5).catch(() => {});
  await pass(afterMs);
  cluster.kill(node);
  await cluster.run(first);
  await pass(3_000);
  await cluster.restart(node);
  await pass(2_000);
  await cluster.run(grow(11));
  await pass(200);
  await load.stop();
  await cluster.run(Promise.all(producers.map((producer) => producer.flush())));
  await load.check(varve);
});

test("a growth that is undone delays keyed sends by less than two seconds", async () => {
  await using stage = await start(3, 1);
  const { cluster, varve, one, pass, grow, load } = stage;
  const { partitions } = await cluster.run(varve.admin.describeTopic(topic));
  const { controllerId } = await cluster.run(varve.admin.describeCluster());
  const paused = partitions.findLastIndex(({ leader }) => leader !== controllerId);
  const key = keys.find((key) => partitions[partitionOfKey(key, 3)]!.leader === controllerId)!;
  const producer = one.producer();
  load.repeat(() => void load.send(producer, "p", key), 10);
  await pass(200);
  cluster.pause(partitions[paused]!.leader!, 1_900);
  await expect(cluster.run(grow(5))).rejects.toThrow("has not grown");
  await pass(1_000);
  await load.stop();
  await cluster.run(producer.flush());
  await load.check(varve);
  expect(load.waitMsMax).toBeGreaterThan(1_000);
  expect(load.waitMsMax).toBeLessThan(1_800);
});

test("a dead partition holds up only the keys that came from it", async () => {
  await using stage = await start(2, 1);
  const { cluster, varve, one, pass, grow, load } = stage;
  const producer = one.producer();
  const sendAll = () => keys.map((key) => load.send(producer, "p", key));
  await cluster.run(Promise.all(sendAll()));
  await cluster.run(grow(4));
  const { partitions } = await cluster.run(varve.admin.describeTopic(topic));
  const dead = partitions[0]!.leader!;
  // The node never responds, so the producer cannot tell whether it has stored the next batch.
  cluster.pause(dead, 8_000);
  const sends = sendAll();
  await pass(3_000);
  sends.push(...sendAll());
  await pass(3_000);
  const isHeld = (key: string) => partitionOfKey(key, 2) === 0 || partitions[partitionOfKey(key, 4)]!.leader === dead;
  const later = load.sent.slice(keys.length);
  expect(later.map(({ receipt }) => receipt === undefined)).toEqual(later.map(({ key }) => isHeld(key!)));
  await cluster.run(Promise.all(sends));
  await load.check(varve);
});

test("a producer with acks none loses no record to a growth", async () => {
  await using stage = await start(1);
  const { cluster, varve, one, pass, grow, load } = stage;
  const producer = one.producer({ acks: "none" });
  load.repeat((round) => load.burst(producer, "p", round));
  await pass(100);
  await cluster.run(grow(6));
  await pass(100);
  await load.stop();
  await pass(100);
  expect((await cluster.run(readAll(varve))).length).toBe(load.sent.length);
});
