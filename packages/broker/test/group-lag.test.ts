// The lag gauge on broker 1, which leads partition 0; broker 2 leads partition 1.

import type { PeerConnection } from "@varve/api";
import type { GroupList, TopicPositions } from "@varve/coordinators";
import { emptyImage, replayAll } from "@varve/metadata";
import { type Offset, type PartitionId, toTopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { expect, test } from "vitest";
import { exportGroupLag, type GroupLagOptions } from "../src/group-lag/group-lag.ts";
import type { LocalFinding } from "../src/health-sources.ts";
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

/** A group with members. @param offsets by partition. */
const at = (groupId: string, offsets: Record<number, number>): TopicPositions => ({
  groupId,
  topicName: "orders",
  topicId,
  subscribedUntilMs: Number.POSITIVE_INFINITY,
  retentionMs: 600_000,
  isRestoring: false,
  forEach(visit) {
    for (const [partition, offset] of Object.entries(offsets)) visit(Number(partition), offset, 0, "");
  },
});
const lag = (group: string, value: number) => ({ labels: { group, topic: "orders" }, value });

interface Stage {
  offsets: TopicPositions[];
  idle: GroupList;
  highWatermark: number;
  readonly startMs: number;
  findings(): Iterable<LocalFinding>;
  isPeerStalled: boolean;
  peerCalls: number;
  scrapeAfter(ms: number): Promise<unknown>;
}

async function withLag(script: (stage: Stage) => Promise<void>): Promise<void> {
  await machine().run(async ({ clock }) => {
    const gauges: (() => unknown)[] = [];
    const stage: Stage = {
      offsets: [],
      idle: [],
      highWatermark: 100,
      startMs: clock.wallMs(),
      findings: () => [],
      isPeerStalled: false,
      peerCalls: 0,
      scrapeAfter: (ms) => sleep(clock, ms).then(gauges[0]),
    };
    const bounds = (ids: readonly PartitionId[]) =>
      ids.map((id) => ({ id, logStart: 10 as Offset, highWatermark: stage.highWatermark as Offset }));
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
      health: { add: (findings) => void Object.assign(stage, { findings }) },
      shards: () => [{ active: () => [stage.offsets], idle: () => stage.idle }],
    };
    const lifetime = new AbortController();
    const running = exportGroupLag(options, lifetime.signal);
    await script(stage);
    lifetime.abort();
    await running;
  });
}

test("lag sums local and remote partitions, is never negative, and skips expired records", () =>
  withLag(async (stage) => {
    stage.offsets = [
      at("ahead", { 1: 500 }),
      at("billing", { 0: 95, 1: 80 }),
      at("reset", {}),
      at("expired", { 1: 3 }),
    ];
    expect(await stage.scrapeAfter(6_000)).toEqual([lag("expired", 90), lag("billing", 25), lag("ahead", 0)]);
    stage.offsets = [];
    expect(await stage.scrapeAfter(60_000)).toEqual([]);
    expect(stage.peerCalls).toBe(1);
  }));

test("a stalled leader's last bounds are used for a while, then only its series disappear", () =>
  withLag(async (stage) => {
    stage.offsets = [at("both", { 0: 50, 1: 50 }), at("local", { 0: 90 })];
    await stage.scrapeAfter(6_000);
    stage.isPeerStalled = true;
    stage.offsets[1] = at("local", { 0: 99 });
    expect(await stage.scrapeAfter(10_000)).toEqual([lag("both", 100), lag("local", 1)]);
    expect(await stage.scrapeAfter(40_000)).toEqual([lag("local", 1)]);
    stage.isPeerStalled = false;
    expect(await stage.scrapeAfter(10_000)).toEqual([lag("both", 100), lag("local", 1)]);
  }));

test("groups without members are read again only when their partitions change or a finding is due", () =>
  withLag(async (stage) => {
    let walks = 0;
    stage.offsets = [at("running", { 0: 90 })];
    stage.idle = {
      *[Symbol.iterator]() {
        walks += 1;
        yield [{ ...at("stopped", { 1: 50 }), subscribedUntilMs: stage.startMs - 60_000 }];
      },
    };
    await stage.scrapeAfter(6_000);
    walks = 0;
    expect(await stage.scrapeAfter(100_000)).toEqual([lag("stopped", 50), lag("running", 10)]);
    expect(walks).toBe(0);

    stage.highWatermark = 101;
    expect(await stage.scrapeAfter(5_000)).toEqual([lag("stopped", 51), lag("running", 11)]);
    expect(stage.findings()).toEqual([]);
    await stage.scrapeAfter(140_000);
    expect(stage.findings()).toMatchObject([{ what: expect.stringContaining("expire in 4 min") }]);
    await stage.scrapeAfter(120_000);
    expect(stage.findings()).toMatchObject([{ what: expect.stringContaining("expire in 2 min") }]);
    expect(walks).toBe(2);

    stage.idle = [];
    expect(await stage.scrapeAfter(5_000)).toEqual([lag("running", 11)]);
    expect(stage.findings()).toEqual([]);
  }));
