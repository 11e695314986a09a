// A consumer follows leader changes without gaps or duplicates, and detects truncation.

import { expect, test } from "vitest";
import { type Consumer, connect } from "../src/index.ts";
import { type ClusterFixture, onCluster } from "./cluster-fixture.ts";
import { rejection, take, texts } from "./driving.ts";

const partitionCount = 6;

async function write({ run, varve }: ClusterFixture, values: readonly string[], partition = 0): Promise<void> {
  for (const value of values) await run(varve.send("orders", { value, partition }));
}

/** Consumes in the background. */
function reader(consumer: Consumer): { readonly seen: string[]; readonly over: Promise<unknown> } {
  const seen: string[] = [];
  const read = async () => {
    for await (const record of consumer) seen.push(record.text());
  };
  return { seen, over: rejection(read()) };
}

test.each(["kill", "vanish", "hang"] as const)(
  "after a leader's %s reading goes on at the next one, and elsewhere as if nothing had been",
  (kind) =>
    onCluster(async (fixture) => {
      const { cluster, varve, world } = fixture;
      cluster.create("orders", partitionCount);
      for (let partition = 0; partition < partitionCount; partition += 1)
        await write(fixture, [`${partition}-a`], partition);
      const consumer = varve.consume("orders", { from: "earliest" });
      const { seen } = reader(consumer);
      await world.runFor(1_000);
      expect(seen).toHaveLength(partitionCount);
      if (kind === "hang") fixture.hang(1, 60_000);
      else fixture[kind](1);
      for (const partition of [1, 2, 4, 5]) await write(fixture, [`${partition}-b`], partition);
      await world.runFor(20);
      expect(seen).toHaveLength(partitionCount + 4);
      const beforeMs = world.nowMs;
      for (const partition of [0, 3]) await write(fixture, [`${partition}-b`], partition);
      await world.runUntil(() => seen.length === 2 * partitionCount, 10_000);
      expect(world.nowMs - beforeMs).toBeLessThan(kind === "kill" ? 700 : 6_800);
      await world.runFor(2_000);
      expect([...seen].sort()).toEqual(
        ["a", "b"].flatMap((letter) => [0, 1, 2, 3, 4, 5].map((at) => `${at}-${letter}`)).sort(),
      );
      consumer.close();
    }),
);

test("a consumer leaves a leader that is partitioned from the cluster within 30 s", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, world } = fixture;
    const log = cluster.create("orders").partitions[0]!;
    await write(fixture, ["a"]);
    const consumer = varve.consume("orders", { from: "earliest" });
    const { seen } = reader(consumer);
    await world.runFor(1_000);
    cluster.broker(log.leader!).cutOff();
    fixture.move(log, 2);
    cluster.broker(1).cutOff();
    const elsewhere = await fixture.run(connect("b3:7070", { ports: fixture.client.ports }));
    await fixture.run(elsewhere.send("orders", { value: "b", partition: 0 }));
    await world.runUntil(() => seen.length === 2, 30_000);
    expect(seen).toEqual(["a", "b"]);
    consumer.close();
  }));

test.each([true, false])(
  "a consumer waits for a new leader's high watermark (leader rejects the fetch: %s)",
  (rejects) =>
    onCluster(async (fixture) => {
      const { cluster, varve, world } = fixture;
      const log = cluster.create("orders").partitions[0]!;
      cluster.rejectsAboveWatermark = rejects;
      await write(fixture, ["a", "b", "c"]);
      const consumer = varve.consume("orders", { from: "earliest" });
      const { seen } = reader(consumer);
      await world.runFor(500);
      cluster.replicationMs = 3_000;
      fixture.move(log, 2);
      await world.runFor(2_000);
      expect(log.highWatermark).toBe(1);
      expect(seen).toEqual(["a", "b", "c"]);
      await write(fixture, ["d"]);
      await world.runFor(500);
      expect(seen).toEqual(["a", "b", "c", "d"]);
      consumer.close();
    }),
);

test("a second election during the end offset lookup does not stop the consumer", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, world } = fixture;
    const log = cluster.create("orders").partitions[0]!;
    cluster.rejectsAboveWatermark = true;
    await write(fixture, ["a", "b", "c"]);
    const consumer = varve.consume("orders", { from: "earliest" });
    const { seen } = reader(consumer);
    await world.runFor(500);
    cluster.replicationMs = 1_000;
    fixture.move(log, 2);
    await world.runFor(300);
    fixture.move(log, 3);
    await world.runFor(3_000);
    await write(fixture, ["d"]);
    await world.runFor(3_000);
    expect(seen).toEqual(["a", "b", "c", "d"]);
    consumer.close();
  }));

test("pausing during the end offset lookup loses no prefetched records", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, world } = fixture;
    const log = cluster.create("orders").partitions[0]!;
    cluster.rejectsAboveWatermark = true;
    await write(fixture, ["a", "b", "c"]);
    const consumer = varve.consume("orders", { from: "earliest" });
    await world.runFor(500);
    cluster.replicationMs = 3_000;
    fixture.move(log, 2);
    await world.runFor(700);
    consumer.pause();
    await world.runFor(5_000);
    consumer.resume();
    const { seen } = reader(consumer);
    await write(fixture, ["d"]);
    await world.runFor(5_000);
    expect(seen).toEqual(["a", "b", "c", "d"]);
    consumer.close();
  }));

test("a seek completes across a leader change", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    const log = cluster.create("orders").partitions[0]!;
    await write(fixture, ["a", "b"]);
    const consumer = varve.consume("orders", { from: "earliest" });
    const { seen } = reader(consumer);
    await world.runFor(500);
    fixture.kill(log.leader!);
    await world.runFor(50);
    await run(consumer.seek(0, "earliest"));
    await world.runFor(3_000);
    expect(seen).toEqual(["a", "b", "a", "b"]);
    consumer.close();
  }));

test("a new leader reports the end offset once its high watermark has caught up", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    const log = cluster.create("orders").partitions[0]!;
    await write(fixture, ["a", "b"]);
    cluster.replicationMs = 3_000;
    fixture.move(log, 2);
    await world.runFor(100);
    const reading = run(texts(varve.consume("orders", { from: "earliest", until: "end" })));
    expect(await reading).toEqual(["a", "b"]);
    expect(log.highWatermark).toBe(2);
  }));

/** An unclean election: truncates the log to `offset` and appends other records there. */
async function loseFrom(
  { cluster, run, varve }: ClusterFixture,
  offset: number,
  values: readonly string[],
): Promise<void> {
  const elsewhere = cluster.create("elsewhere").partitions[0]!;
  const other = varve.producer({ idempotent: false });
  for (const value of values) await run(other.send("elsewhere", { value }));
  const log = cluster.partition("orders");
  log.promisedEnd = offset;
  cluster.elect(log, 2, offset);
  for (const { bytes } of elsewhere.batches) log.append(bytes);
}

test("truncation by an unclean election is detected even after the log has regrown", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, world } = fixture;
    cluster.create("orders");
    await write(fixture, ["a", "b", "c"]);
    const readers = [undefined, "earliest" as const].map((onOutOfRange) =>
      reader(varve.consume("orders", { from: "earliest", maxWaitMs: 100, ...(onOutOfRange && { onOutOfRange }) })),
    );
    await world.runFor(500);
    await loseFrom(fixture, 1, ["x", "y", "z"]);
    await world.runFor(1_000);
    const [stops, restarts] = readers as [(typeof readers)[0], (typeof readers)[0]];
    expect(await fixture.run(stops.over)).toMatchObject({
      code: "OFFSET_OUT_OF_RANGE",
      message: expect.stringContaining("was truncated"),
    });
    expect(stops.seen).toEqual(["a", "b", "c"]);
    expect(restarts.seen).toEqual(["a", "b", "c", "a", "x", "y", "z"]);
  }));

test("a paused consumer detects truncation when it resumes", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, world } = fixture;
    cluster.create("orders");
    await write(fixture, ["a", "b", "c"]);
    const consumer = varve.consume("orders", { from: "earliest", maxWaitMs: 100 });
    const { over, seen } = reader(consumer);
    await world.runFor(500);
    consumer.pause();
    await loseFrom(fixture, 1, ["x", "y", "z"]);
    await world.runFor(1_000);
    consumer.resume();
    expect(await fixture.run(over)).toMatchObject({
      code: "OFFSET_OUT_OF_RANGE",
      message: expect.stringContaining("was truncated"),
    });
    expect(seen).toEqual(["a", "b", "c"]);
  }));

test("a consumer past the end of a truncated log gets an error", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, world } = fixture;
    cluster.create("orders");
    await write(fixture, ["a", "b", "c"]);
    const { over, seen } = reader(varve.consume("orders", { from: "earliest", maxWaitMs: 100 }));
    await world.runFor(500);
    await loseFrom(fixture, 1, []);
    expect(await fixture.run(over)).toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
    expect(seen).toEqual(["a", "b", "c"]);
  }));

test("retention before an election is not mistaken for truncation", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, world } = fixture;
    const log = cluster.create("orders").partitions[0]!;
    await write(fixture, ["a", "b"]);
    const consumer = varve.consume("orders", { from: "earliest" });
    const { seen } = reader(consumer);
    await world.runFor(500);
    log.logStart = 2;
    fixture.move(log, 2);
    await write(fixture, ["c"]);
    await world.runFor(500);
    expect(seen).toEqual(["a", "b", "c"]);
    consumer.close();
  }));

test("a stalled leader does not delay the start of other partitions", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders", 3);
    for (const partition of [0, 1, 2]) await write(fixture, [`${partition}`], partition);
    fixture.hang(1, 60_000);
    const consumer = varve.consume("orders", { from: "earliest" });
    const beforeMs = world.nowMs;
    expect([...(await run(take(consumer, 2)))].sort()).toEqual(["1", "2"]);
    expect(world.nowMs - beforeMs).toBeLessThan(50);
    const all = varve.consume("orders", { from: "earliest", until: "end" });
    expect(() => all.position(0)).toThrowError("not assigned");
    await world.runFor(500);
    expect(() => all.position(0)).toThrowError("await ready()");
    expect([...(await run(texts(all)))].sort()).toEqual(["0", "1", "2"]);
    expect(world.nowMs - beforeMs).toBeLessThan(7_000);
  }));
