// Restores a partition of cluster "old" into cluster "new", on a simulated store.

import type { ArchivedPartition, RestoreRequest } from "@varve/api";
import { toTopicId } from "@varve/model";
import { ObjectStoreError } from "@varve/runtime";
import type { World } from "@varve/sim";
import { BucketArchive, Restorer, type RestoreTarget } from "@varve/tiered";
import { expect, test } from "vitest";
import {
  archiveOf,
  blockBytes,
  bucketWorld,
  fill,
  flipBit,
  id,
  isOriginal,
  manifestOf,
  replay,
  signal,
  uploadSegment,
} from "./bucket.ts";

const source = { clusterId: "old", topicId: id.topicId };
const copyId = { topicId: toTopicId("BBBBBBBBBBBBBBBBBBBBBQ"), partition: 0 };
const target: RestoreTarget = { topicName: "copy", partitionCount: 2, config: {}, isRestoring: true };
const request: RestoreRequest = { brokerId: 1, source, id: copyId, allowGaps: false };

function restorerOf(world: World, targetOf: () => RestoreTarget | undefined = () => target): Restorer {
  const archive = archiveOf(world, "new");
  const { clock, logger } = world.node("new").ports;
  return new Restorer({ archive, clock, logger, targetOf, closed: signal });
}

async function restore(world: World, changes: Partial<RestoreRequest> = {}): Promise<ArchivedPartition> {
  const restorer = restorerOf(world);
  for (;;) {
    const { restored } = await world.run(restorer.restorePartition({ ...request, ...changes }, signal));
    if (restored !== undefined) return restored;
  }
}

function keysOf(world: World, prefix: string): string[] {
  return [...world.objectStore.objects.keys()].filter((key) => key.startsWith(prefix));
}

test("the listing shows each cluster's topics, and what their manifests hold", async () => {
  using world = bucketWorld();
  await world.run(fill(archiveOf(world, "old"), 2));
  await world.run(uploadSegment(archiveOf(world, "uncommitted"), 0));
  const restorer = restorerOf(world);
  const { topics } = await world.run(restorer.listArchivedTopics("", signal));
  expect(topics).toEqual([{ ...source, name: "orders", partitionCount: 2, writtenAtMs: 9, problem: "" }]);
  expect(await world.run(restorer.describeArchivedTopic(source, 0, signal))).toMatchObject({
    config: new Map([["retention.ms", "-1"]]),
    partitions: [
      { partition: 0, startOffset: 0, endOffset: 200, gaps: [] },
      { partition: 1, endOffset: 0, problem: "" },
    ],
  });
});

test("a restore outlasts 40 s in which the store throttles its uploads", async () => {
  using world = bucketWorld();
  await world.run(fill(archiveOf(world, "old"), 2));
  const node = world.node("new");
  const ports = node.boot();
  const store = node.objectStore;
  const options = { clusterId: "new", cacheBytes: 400_000, blockBytes, closed: signal };
  const archive = new BucketArchive({ ...ports, objectStore: store }, options);
  const restorer = new Restorer({ ...ports, archive, targetOf: () => target, closed: signal });
  const put = store.put.bind(store);
  const untilMs = world.nowMs + 40_000;
  store.put = async (key, ...rest) => {
    if (world.nowMs < untilMs) throw new ObjectStoreError("unavailable", key, "slow down", { throttleMs: 0 });
    return put(key, ...rest);
  };
  let restored: ArchivedPartition | undefined;
  while (restored === undefined) ({ restored } = await world.run(restorer.restorePartition(request, signal)));
  expect(restored).toMatchObject({ endOffset: 200 });
  expect(world.nowMs).toBeGreaterThan(untilMs);
});

test("a restore continues after a crash, ignores leftovers and changes nothing of its source", async () => {
  using world = bucketWorld();
  const old = archiveOf(world, "old");
  const segments = await world.run(fill(old, 12));
  await world.run(uploadSegment(old, 12));
  const changed: string[] = [];
  world.objectStore.onRequest = (operation, key) => {
    if (operation === "put" || operation === "delete") changed.push(key);
  };
  void restorerOf(world).restorePartition(request, signal);
  await world.runUntil(() => changed.length > 10);
  expect(await restore(world)).toMatchObject({ startOffset: 0, endOffset: 1_200, gaps: [] });
  expect(await restore(world)).toMatchObject({ endOffset: 1_200 });
  expect(changed.filter((key) => !key.startsWith("new/"))).toEqual([]);
  expect(changed.filter((key) => key.endsWith(".meta"))).toHaveLength(12);
  for (const key of keysOf(world, "old/")) world.objectStore.objects.delete(key);
  expect(isOriginal(await world.run(replay(archiveOf(world, "new"), segments, copyId)), 12)).toBe(true);
});

test("a gap or a corrupt object fails the restore, unless gaps are allowed", async () => {
  using world = bucketWorld();
  const old = archiveOf(world, "old");
  const segments = await world.run(fill(old, 5));
  const key = old.layout.data(id, segments[3]!);
  flipBit(world, key, 50_000);
  await expect(restore(world)).rejects.toThrow(`${key} is corrupt`);
  await world.run(old.writeManifest(id, manifestOf(segments.toSpliced(1, 1)), signal));
  await expect(restore(world)).rejects.toThrow("holds offsets 100 to 199");
  expect((await restore(world, { allowGaps: true })).gaps).toEqual([
    { startOffset: 100, endOffset: 200 },
    { startOffset: 300, endOffset: 400 },
  ]);
});

test("a partition that has lost its manifest is not restored as empty", async () => {
  using world = bucketWorld();
  const old = archiveOf(world, "old");
  await world.run(fill(old, 1));
  await world.run(uploadSegment(old, 0, { ...id, partition: 1 }));
  await expect(restore(world, { id: { ...copyId, partition: 1 } })).rejects.toThrow("has no manifest, although");
});

test("unlisted segments count below the manifest's origin, and have expired above it", async () => {
  using world = bucketWorld();
  const old = archiveOf(world, "old");
  const segments = await world.run(fill(old, 5));
  const manifest = { ...manifestOf(segments.slice(4), 2), startOffset: segments[4]!.baseOffset };
  await world.run(old.writeManifest(id, manifest, signal));
  const { partitions } = await world.run(restorerOf(world).describeArchivedTopic(source, 0, signal));
  expect(partitions[0]).toMatchObject({ startOffset: 400, gaps: [] });
  await world.run(old.writeManifest(id, { ...manifest, originOffset: segments[3]!.baseOffset }, signal));
  flipBit(world, old.layout.sidecar(id, segments[0]!), 10);
  await expect(restore(world)).rejects.toThrow("holds offsets 0 to 99");
  expect((await restore(world, { allowGaps: true })).gaps).toEqual([
    { startOffset: 0, endOffset: 100 },
    { startOffset: 300, endOffset: 400 },
  ]);
});

test("uncommitted uploads that landed late hide no unlisted segment", async () => {
  using world = bucketWorld();
  const old = archiveOf(world, "old");
  const segments = await world.run(fill(old, 4));
  for (const [index, records] of [40, 150, 40].entries())
    await world.run(uploadSegment(old, index, id, { uploadId: "0-late", records }));
  const originOffset = segments[3]!.baseOffset;
  const manifest = { ...manifestOf(segments.slice(3), 2), startOffset: originOffset, originOffset };
  await world.run(old.writeManifest(id, manifest, signal));
  const { partitions } = await world.run(restorerOf(world).describeArchivedTopic(source, 0, signal));
  expect(partitions[0]).toMatchObject({ startOffset: 0, gaps: [] });
});

test("a kept topic holds one partition, so it gains nothing after its restore", async () => {
  using world = bucketWorld();
  const old = archiveOf(world, "old");
  const first = await world.run(old.keep(id, manifestOf(await world.run(fill(old, 1))), signal));
  const keys = keysOf(world, `old/${first.topicId}/`);
  const other = { ...id, partition: 1 };
  const second = await world.run(old.keep(other, manifestOf([await world.run(uploadSegment(old, 0, other))]), signal));
  expect(keysOf(world, `old/${first.topicId}/`)).toEqual(keys);
  expect(await world.run(old.keptTopics(other, signal))).toEqual([second.topicId]);
  const changes = { source: { ...source, topicId: second.topicId }, id: { ...copyId, partition: 1 } };
  expect(await restore(world, changes)).toMatchObject({ endOffset: 100, gaps: [] });
});

test("a second source, a path as a source and a live topic are rejected", async () => {
  using world = bucketWorld();
  for (const cluster of ["old", "other"]) await world.run(fill(archiveOf(world, cluster), 1));
  await restore(world);
  await expect(restore(world, { source: { ...source, clusterId: "other" } })).rejects.toThrow("restored from old/");
  for (const clusterId of ["..", "old/x", ""])
    await expect(restore(world, { source: { ...source, clusterId } })).rejects.toThrow("from the listing");
  const live = restorerOf(world, () => ({ ...target, isRestoring: false }));
  await expect(live.restorePartition(request, signal)).rejects.toThrow("is not being restored");
});

test("a copy into a topic that is deleted meanwhile leaves no object", async () => {
  using world = bucketWorld();
  await world.run(fill(archiveOf(world, "old"), 3));
  const restorer = restorerOf(world, () => (keysOf(world, "new/").length === 0 ? target : undefined));
  await world.run(restorer.restorePartition(request, signal));
  await world.runFor(5_000);
  expect(keysOf(world, "new/")).toEqual([]);
});
