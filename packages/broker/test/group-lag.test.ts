// The lag gauge on broker 1, which leads partition 0; broker 2 leads partition 1.

import type { PeerConnection } from "@varve/api";
import { emptyImage, replayAll } from "@varve/metadata";
import { type Offset, type PartitionId, toTopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import type { GroupPosition } from "../src/group-lag/group-findings.ts";
import { exportGroupLag, type GroupLagOptions } from "../src/group-lag/group-lag.ts";
import { machine } from "./broker-rig.ts";

const topicId = toTopicId("AAAAAAAAAAAAAAAAAAAAAQ");
const place = { addresses: ["n2:7070"], clusterAddress: "n2:7071", rack: "", host: "", directoryId: topicId };
const steady = { eligibleReplicas: [], targetReplicas: [], leaderEpoch: 0, partitionEpoch: 0 };
const image = replayAll(emptyImage, [
  { kind: "broker", brokerId: 2, incarnation: topicId, epoch: 1, isFenced: false, isDraining: false, ...place },
  { kind: "topic", topicId, name: "orders" },
  { kind: "partition", topicId, partition: 0, leader: 1, replicas: [1], inSyncReplicas: [1], ...steady },
  { kind: "partition", topicId, partition: 1, leader: 2, replicas: [2], inSyncReplicas: [2], ...steady },
]);

const at = (groupId: string, partition: number, offset: number): GroupPosition => ({
  groupId,
  topicName: "orders",
  id: { topicId, partition },
  offset,
  subscribedUntilMs: Number.POSITIVE_INFINITY,
  expiresAtMs: Number.POSITIVE_INFINITY,
});
const lag = (group: string, value: number) => ({ labels: { group, topic: "orders" }, value });
const bounds = (ids: readonly PartitionId[]) =>
  ids.map((id) => ({ id, logStart: 10 as Offset, highWatermark: 100 as Offset }));

interface Stage {
  offsets: GroupPosition[];
  isPeerStalled: boolean;
  peerCalls: number;
  scrapeAfter(ms: number): Promise<unknown>;
}

async function withLag(script: (stage: Stage) => Promise<void>): Promise<void> {
  await machine().run(async ({ clock }) => {
    const gauges: (() => unknown)[] = [];
    const stage: Stage = {
      offsets: [],
      isPeerStalled: false,
      peerCalls: 0,
      scrapeAfter: (ms) => sleep(clock, ms).then(gauges[0]),
    };
    const logBounds = async (ids: readonly PartitionId[]) => {
      stage.peerCalls += 1;
      return stage.isPeerStalled ? new Promise(() => {}) : bounds(ids);
    };
    const options: GroupLagOptions = {
      nodeId: 1,
      clock,
      connect: () => ({ node: { logBounds }, close: async () => {} }) as unknown as PeerConnection,
      image: () => image,
      localBounds: bounds,
      metrics: { gauge: (_, read) => void gauges.push(read) },
      health: { add() {} },
      offsetsRetentionMs: 60_000,
      offsets: () => stage.offsets,
    };
    const lifetime = new AbortController();
    const running = exportGroupLag(options, lifetime.signal);
    await script(stage);
    lifetime.abort();
    await running;
  });
}

test("lag sums local and remote partitions, is never negative, and skips expired records and deleted topics", () =>
  withLag(async (stage) => {
    const deleted = { ...at("billing", 0, 0), id: { topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAg"), partition: 0 } };
    stage.offsets = [at("ahead", 1, 500), at("billing", 0, 95), at("billing", 1, 80), deleted, at("expired", 1, 3)];
    expect(await stage.scrapeAfter(6_000)).toEqual([lag("expired", 90), lag("billing", 25), lag("ahead", 0)]);
    stage.offsets = [];
    expect(await stage.scrapeAfter(60_000)).toEqual([]);
    expect(stage.peerCalls).toBe(1);
  }));

test("a stalled leader's last bounds are used for a while, then only its series disappear", () =>
  withLag(async (stage) => {
    stage.offsets = [at("both", 0, 50), at("both", 1, 50), at("local", 0, 90)];
    await stage.scrapeAfter(6_000);
    stage.isPeerStalled = true;
    stage.offsets[2] = at("local", 0, 99);
    expect(await stage.scrapeAfter(10_000)).toEqual([lag("both", 100), lag("local", 1)]);
    expect(await stage.scrapeAfter(40_000)).toEqual([lag("local", 1)]);
    stage.isPeerStalled = false;
    expect(await stage.scrapeAfter(10_000)).toEqual([lag("both", 100), lag("local", 1)]);
  }));
