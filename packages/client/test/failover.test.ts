// Producer failover: its duration, its effect on other partitions, and the errors when it takes too
// long.

import { expect, test } from "vitest";
import type { Producer } from "../src/index.ts";
import { type ClusterFixture, onCluster } from "./cluster-fixture.ts";
import { rejection } from "./driving.ts";
import { failed } from "./fake-partition.ts";

const partitionCount = 6;

/**
 * Sends to every partition every few milliseconds, while `act` does something to the cluster.
 * @returns of each partition the longest time between two acknowledgements.
 */
async function gapsMs(fixture: ClusterFixture, durationMs: number, act: () => void): Promise<readonly number[]> {
  const { cluster, varve, world } = fixture;
  cluster.create("orders", partitionCount);
  const producer = varve.producer();
  const lastMs = new Array<number>(partitionCount).fill(0);
  const longestMs = new Array<number>(partitionCount).fill(0);
  const sendToAll = () => {
    for (let partition = 0; partition < partitionCount; partition += 1) {
      producer.post("orders", { value: "x", partition }, (error) => {
        expect(error).toBeUndefined();
        longestMs[partition] = Math.max(longestMs[partition]!, world.nowMs - lastMs[partition]!);
        lastMs[partition] = world.nowMs;
      });
    }
  };
  sendToAll();
  await fixture.run(producer.flush());
  longestMs.fill(0);
  act();
  for (let atMs = 0; atMs < durationMs; atMs += 5) {
    sendToAll();
    await world.runFor(5);
  }
  await fixture.run(producer.flush());
  return longestMs;
}

/** Splits what was measured by whether broker 1 led the partition. */
function byLeader(longestMs: readonly number[]): {
  readonly lost: readonly number[];
  readonly others: readonly number[];
} {
  const isLost = (partition: number) => partition % 3 === 0;
  return { lost: longestMs.filter((_, at) => isLost(at)), others: longestMs.filter((_, at) => !isLost(at)) };
}

test("a crashed broker's partitions resume within 200 ms of the election; others are unaffected", async () => {
  const lostMs: number[] = [];
  for (let seed = 1; seed <= 9; seed += 1) {
    await onCluster(
      async (fixture) => {
        const { lost, others } = byLeader(await gapsMs(fixture, 1_500, () => fixture.kill(1)));
        lostMs.push(Math.max(...lost));
        expect(Math.max(...others)).toBeLessThan(15);
      },
      { seed },
    );
  }
  lostMs.sort((one, other) => one - other);
  // The cluster takes 400 ms to detect the failure and elect.
  expect(lostMs[4]).toBeLessThan(500);
  expect(lostMs[8]).toBeLessThan(600);
});

test.each(["hang", "vanish"] as const)(
  "the client leaves a silently failed broker (%s) once leadership moves, and other requests are not blocked",
  (kind) =>
    onCluster(async (fixture) => {
      const act = () => (kind === "hang" ? fixture.hang(1, 60_000) : fixture.vanish(1));
      const { lost, others } = byLeader(await gapsMs(fixture, 8_000, act));
      // The cluster accounts for 6,100 ms.
      expect(Math.max(...lost)).toBeLessThan(6_600);
      expect(Math.max(...others)).toBeLessThan(15);
    }),
);

test("a leader transfer does not affect the old leader's other partitions", () =>
  onCluster(async (fixture) => {
    const longestMs = await gapsMs(fixture, 500, () => fixture.move(fixture.cluster.partition("orders", 0), 2));
    expect(longestMs[0]).toBeLessThan(150);
    expect(Math.max(...longestMs.slice(1))).toBeLessThan(15);
  }));

test("a half-open connection is dropped once the broker responds on another", () =>
  onCluster(async (fixture) => {
    const longestMs = await gapsMs(fixture, 8_000, () => fixture.world.network.breakConnections("silent", "client"));
    expect(Math.max(...longestMs)).toBeLessThan(6_000);
  }));

test("a slow but live leader keeps its connection", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve } = fixture;
    cluster.create("orders");
    cluster.produceDelayMs = 9_000;
    expect(await run(varve.send("orders", { value: "x" }))).toMatchObject({ offset: 0 });
    expect(cluster.produceRequests.length).toBe(1);
  }));

test("keyless records avoid unavailable partitions", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders", partitionCount);
    const producer = varve.producer({ batchBytes: 1_024 });
    await run(Promise.all(Array.from({ length: 60 }, () => producer.send("orders", { value: "x".repeat(100) }))));
    fixture.kill(1);
    const stuck = Array.from({ length: 60 }, () => producer.send("orders", { value: "x".repeat(100) }));
    await world.runFor(50);
    const beforeMs = world.nowMs;
    const next = await run(
      Promise.all(Array.from({ length: 60 }, () => producer.send("orders", { value: "x".repeat(100) }))),
    );
    expect(world.nowMs - beforeMs).toBeLessThan(20);
    expect(next.some(({ partition }) => partition % 3 === 0)).toBe(false);
    await run(Promise.all(stuck));
  }));

test("a producer with acks none also finds the new leader", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders");
    const producer = varve.producer({ acks: "none" });
    await run(producer.send("orders", { value: "first" }));
    await world.runFor(10);
    fixture.kill(1);
    await world.runFor(10);
    producer.post("orders", { value: "second" });
    await world.runFor(1_000);
    expect(cluster.values("orders")).toEqual(["first", "second"]);
  }));

/** The error of a record that times out. */
async function lateError(fixture: ClusterFixture, producer: Producer): Promise<readonly unknown[]> {
  const sends = [producer.send("orders", { value: "a" }), producer.send("orders", { value: "b".repeat(2_000) })];
  return fixture.run(Promise.all(sends.map(rejection)));
}

test("a leaderless partition is retried, then fails as refused with the cause", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    const log = cluster.create("orders").partitions[0]!;
    cluster.elect(log, undefined);
    const waiting = varve.send("orders", { value: "x" });
    await world.runFor(20_000);
    cluster.elect(log, 2);
    const electedMs = world.nowMs;
    expect(await run(waiting)).toMatchObject({ offset: 0 });
    expect(world.nowMs - electedMs).toBeLessThan(1_300);

    cluster.delete("orders");
    cluster.elect(cluster.create("orders").partitions[0]!, undefined);
    for (const error of await lateError(fixture, varve.producer({ deliveryTimeoutMs: 3_000, batchBytes: 1_024 })))
      expect(error).toMatchObject({
        code: "LEADER_NOT_AVAILABLE",
        outcome: "refused",
        help: expect.stringContaining("election"),
      });
    expect(cluster.values("orders")).toEqual([]);
  }));

test("a too small ISR is retried, then fails as refused with the cause and advice", () =>
  onCluster(async (fixture) => {
    const { cluster, run, varve, world } = fixture;
    cluster.create("orders");
    cluster.onProduce = () => failed("NOT_ENOUGH_REPLICAS", "1 of at least 2 replicas are in sync");
    const waiting = varve.send("orders", { value: "x" });
    await world.runFor(5_000);
    cluster.onProduce = (_entry, store) => store();
    expect(await run(waiting)).toMatchObject({ offset: 0 });

    cluster.onProduce = () => failed("NOT_ENOUGH_REPLICAS", "1 of at least 2 replicas are in sync");
    for (const error of await lateError(fixture, varve.producer({ deliveryTimeoutMs: 3_000, batchBytes: 1_024 })))
      expect(error).toMatchObject({
        code: "NOT_ENOUGH_REPLICAS",
        outcome: "refused",
        message: expect.stringContaining("1 of at least 2 replicas"),
        help: expect.stringContaining("Restart the brokers"),
      });
  }));

test("with a silent leader, a sent record fails as unknown and an unsent one as refused", () =>
  onCluster(async (fixture) => {
    const { cluster, varve, run } = fixture;
    cluster.create("orders");
    const producer = varve.producer({ deliveryTimeoutMs: 2_000, batchBytes: 1_024 });
    await run(producer.send("orders", { value: "warm" }));
    cluster.onProduce = () => new Promise(() => {});
    const sends = [1, 2, 3, 4, 5, 6].map(() => rejection(producer.send("orders", { value: "x".repeat(1_000) })));
    const errors = (await run(Promise.all(sends))) as { readonly outcome: string; readonly code: string }[];
    expect(errors.map(({ code }) => code)).toEqual(new Array(6).fill("REQUEST_TIMED_OUT"));
    expect(errors.map(({ outcome }) => outcome)).toEqual([...new Array(5).fill("unknown"), "refused"]);
  }));
