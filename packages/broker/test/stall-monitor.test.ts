// When a broker reports and clears a storage stall.

import type { PartitionLog } from "@varve/log";
import type { PartitionImage } from "@varve/metadata";
import { type PartitionId, toOffset } from "@varve/model";
import type { Partition } from "@varve/partition";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { blockedChecksMax, unblockedChecksMax } from "../src/observations/stall-detector.ts";
import { checkIntervalMs, healthyChecksMin, StallMonitor } from "../src/observations/stall-monitor.ts";
import { Partitions } from "../src/partitions.ts";
import { brokerId, machine, ordersPartition, partitionRecord } from "./broker-rig.ts";

interface Stage {
  /** The only partition, as it checks; change it at will. */
  readonly orders: { isBlocked: boolean; readonly log: { logEnd: number } };
  readonly partitions: Partitions;
  /** What the metadata says of every partition. */
  state: PartitionImage;
  readonly pending: PartitionId[];
  readonly creating: PartitionId[];
  /** So many checks pass, each after `before`. @returns how many of them have found, or left, trouble. */
  checks(count: number, before?: (look: number) => void): Promise<number>;
}

const led: PartitionImage = partitionRecord({ replicas: [brokerId, 2] });

async function watched(script: (stage: Stage) => Promise<void>): Promise<void> {
  const outcome = await machine().run(async ({ clock, logger }) => {
    const orders = { id: ordersPartition, topicName: "orders", isBlocked: false, log: { logEnd: 0 } };
    const partitions = new Partitions();
    partitions.add(orders as unknown as Partition);
    const pending: PartitionId[] = [];
    const creating: PartitionId[] = [];
    const checks = async (count: number, before: (look: number) => void = () => {}) => {
      let troubled = 0;
      for (let look = 0; look < count; look += 1) {
        before(look);
        await sleep(clock, checkIntervalMs);
        if (watch.problem !== undefined) troubled += 1;
      }
      return troubled;
    };
    const stage: Stage = { orders, partitions, state: led, pending, creating, checks };
    const lists = { pending: () => pending, creating: () => creating };
    const watch = new StallMonitor({
      nodeId: brokerId,
      clock,
      logger,
      partitions,
      logs: { takeBusy: () => [...partitions.all()] as unknown as PartitionLog[] },
      ...lists,
      stateOf: () => stage.state,
    });
    let told = false;
    watch.onChange(() => {
      told = !told;
      expect(watch.problem !== undefined).toBe(told);
    });
    watch.start();
    await sleep(clock, checkIntervalMs / 2);
    await script(stage);
    watch.close();
  });
  expect(outcome.kind).toBe("finished");
}

test("a five-second stall is reported until 30 healthy seconds pass, even if leadership moves", () =>
  watched(async (stage) => {
    const { orders, checks } = stage;
    orders.isBlocked = true;
    expect(await checks(blockedChecksMax - 1)).toBe(0);
    expect(await checks(1)).toBe(1);
    stage.state = { ...led, leader: 2 };
    expect(await checks(100)).toBe(100);
    orders.isBlocked = false;
    orders.log.logEnd = toOffset(1);
    expect(await checks(100)).toBe(healthyChecksMin - 1);
  }));

test("a recurring stall doubles the recovery time, up to ten minutes", () =>
  watched(async ({ orders, checks }) => {
    for (const calmLooks of [30, 60, 120, 240, 480, 600, 600]) {
      orders.isBlocked = true;
      await checks(blockedChecksMax);
      orders.isBlocked = false;
      orders.log.logEnd += 1;
      expect(await checks(calmLooks + 10)).toBe(calmLooks - 1);
    }
  }));

test("a busy log that keeps growing is not stalled", () =>
  watched(async ({ orders, checks }) => {
    orders.isBlocked = true;
    const grow = (look: number) => {
      if (look % (blockedChecksMax - 1) === 0) orders.log.logEnd += 1;
    };
    expect(await checks(100, grow)).toBe(0);
  }));

test("repeated disk failures are a stall, despite the gaps between retries", () =>
  watched(async ({ orders, checks }) => {
    const retry = (look: number) => {
      orders.isBlocked = look % unblockedChecksMax === 0;
    };
    expect(await checks(60, retry)).toBeGreaterThan(0);
  }));

test("a stall is ignored on a follower, or if no other replica could lead", async () => {
  for (const state of [
    { ...led, leader: 2 },
    { ...led, inSyncReplicas: [brokerId] },
  ]) {
    await watched(async (stage) => {
      stage.state = state;
      stage.orders.isBlocked = true;
      expect(await stage.checks(100)).toBe(0);
    });
  }
});

test("queued creations are stalled when none completes", () =>
  watched(async ({ partitions, pending, checks }) => {
    const numbered = (partition: number) => ({ ...ordersPartition, partition });
    pending.push(numbered(1));
    const make = (look: number) => partitions.add({ id: numbered(look + 2) } as Partition);
    expect(await checks(20, make)).toBe(0);
    expect(await checks(blockedChecksMax)).toBe(1);
  }));

test("a stalled creation is reported even while others complete", () =>
  watched(async ({ partitions, pending, creating, checks }) => {
    const numbered = (partition: number) => ({ ...ordersPartition, partition });
    for (const ids of [pending, creating]) ids.push(numbered(1));
    const make = (look: number) => partitions.add({ id: numbered(look + 2) } as Partition);
    expect(await checks(blockedChecksMax, make)).toBe(1);
    creating.pop();
    expect(await checks(healthyChecksMin + 1, make)).toBe(healthyChecksMin - 1);
  }));
