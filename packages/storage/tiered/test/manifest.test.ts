// The manifest's storage in the catalog, its fencing, and the rules that read it.

import type { CatalogApi, CatalogEntry } from "@varve/api";
import type { PartitionLog } from "@varve/log";
import { ClusterError, defaults, toOffset, topicConfigTable, toTopicId } from "@varve/model";
import { expect, test } from "vitest";
import { ClaimedManifest } from "../src/claimed-manifest.ts";
import { continuesRemote } from "../src/continuity.ts";
import type { RemoteSegment } from "../src/contract.ts";
import {
  emptyManifest,
  endOfRemoteEpoch,
  isLeftover,
  withFirstIndex,
  withSegments,
  withStart,
} from "../src/manifest.ts";
import { localRetentionStart, retentionStart } from "../src/retention.ts";

const id = { topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAQ"), partition: 1 };
const { signal } = new AbortController();

/** Segments of 10 offsets and 100 bytes. Each is a second newer than the one before. */
function segments(from: number, count: number): RemoteSegment[] {
  return Array.from({ length: count }, (_, at) => ({
    baseOffset: toOffset((from + at) * 10),
    endOffset: toOffset((from + at + 1) * 10),
    uploadId: "3-1k2j3h4g5f6d7",
    bytes: 100,
    maxTimestampMs: (from + at) * 1_000,
    uploadedAtMs: (from + at) * 1_000,
  }));
}

class CatalogInMemory implements Pick<CatalogApi, "get" | "list" | "write"> {
  readonly entries = new Map<string, CatalogEntry>();
  topicId = "first";
  /** The next write takes effect, and then times out. */
  losesResponse = false;
  #version = 0;

  get: CatalogApi["get"] = async (_, key) => this.entries.get(key);

  list: CatalogApi["list"] = async (_, { prefix = "", after = "", limit }) => {
    const keys = [...this.entries.keys()].filter((key) => key.startsWith(prefix) && key > after).sort();
    return { entries: keys.slice(0, limit).map((key) => this.entries.get(key)!), more: keys.length > limit! };
  };

  write: CatalogApi["write"] = async (_, changes) => {
    for (const { key, ifVersion } of changes) {
      const current = this.entries.get(key);
      if (ifVersion !== undefined && ifVersion !== (current?.version ?? 0)) return { kind: "conflict", key, current };
    }
    const version = ++this.#version;
    for (const change of changes) {
      if (change.kind === "put") this.entries.set(change.key, { key: change.key, value: change.value, version });
      else this.entries.delete(change.key);
    }
    if (!this.losesResponse) return { kind: "written", version };
    this.losesResponse = false;
    throw new ClusterError("REQUEST_TIMED_OUT", "no response");
  };

  claim(leaderEpoch: number): Promise<ClaimedManifest> {
    const options = { catalog: this as unknown as CatalogApi, catalogId: () => this.topicId, id, leaderEpoch, signal };
    return ClaimedManifest.claim(options, () => emptyManifest(leaderEpoch, toOffset(0)));
  }
}

test("a successor reads what was committed, and fences its predecessor", async () => {
  const catalog = new CatalogInMemory();
  const first = await catalog.claim(1);
  await first.change((manifest) => withSegments(manifest, segments(0, 200), []));
  await first.change((manifest) => withFirstIndex(withStart(manifest, toOffset(705), []), 70));
  await first.change((manifest) => withSegments(manifest, segments(200, 1), []));
  const second = await catalog.claim(2);
  expect(second.current).toEqual({ ...first.current, leaderEpoch: 2 });
  for (let tries = 0; tries < 2; tries++) {
    const late = first.change((manifest) => withSegments(manifest, segments(201, 1), []));
    await expect(late).rejects.toMatchObject({ code: "NOT_LEADER_OR_FOLLOWER" });
  }
  await expect(catalog.claim(1)).rejects.toMatchObject({ code: "NOT_LEADER_OR_FOLLOWER" });
  await second.change((manifest) => withFirstIndex(manifest, 201));
  expect(catalog.entries.size).toBe(1);
});

test("a write with an unknown outcome is resolved before the next change", async () => {
  const catalog = new CatalogInMemory();
  const claimed = await catalog.claim(1);
  catalog.losesResponse = true;
  await expect(claimed.change((manifest) => withSegments(manifest, segments(0, 1), []))).rejects.toThrow();
  expect(claimed.current.endOffset).toBe(0);
  await claimed.change((manifest) => manifest);
  expect(claimed.current.endOffset).toBe(10);
});

test("a leader stores its manifest again in a new catalog, but not after its deletion from the old one", async () => {
  const catalog = new CatalogInMemory();
  const claimed = await catalog.claim(1);
  for (let from = 0; from < 9_000; from += 3_000)
    await claimed.change((manifest) => withSegments(manifest, segments(from, 3_000), []));
  await claimed.change((manifest) => withFirstIndex(withStart(manifest, toOffset(705), []), 70));
  catalog.entries.clear();
  for (let tries = 0; tries < 2; tries++) {
    const late = claimed.change((manifest) => withStart(manifest, toOffset(800), []));
    await expect(late).rejects.toMatchObject({ code: "NOT_LEADER_OR_FOLLOWER" });
  }
  catalog.topicId = "second";
  catalog.losesResponse = true;
  await expect(claimed.change((manifest) => manifest)).rejects.toThrow("no response");
  await claimed.change((manifest) => manifest);
  expect((await catalog.claim(2)).current).toEqual({ ...claimed.current, leaderEpoch: 2 });
});

test("an interrupted creation leaves nothing in the next manifest", async () => {
  const catalog = new CatalogInMemory();
  const claimed = await catalog.claim(1);
  await claimed.change((manifest) => withSegments(manifest, segments(0, 5_000), []));
  catalog.entries.clear();
  catalog.topicId = "second";
  catalog.losesResponse = true;
  await expect(claimed.change((manifest) => manifest)).rejects.toThrow("no response");
  await catalog.claim(2);
  expect((await catalog.claim(3)).current.segments).toEqual([]);
});

test("100,000 segments take under 10 MB in the catalog", async () => {
  const catalog = new CatalogInMemory();
  const claimed = await catalog.claim(1);
  for (let from = 0; from < 100_000; from += 4_000)
    await claimed.change((manifest) => withSegments(manifest, segments(1e9 + from, 4_000), []));
  expect([...catalog.entries.values()].reduce((bytes, { value }) => bytes + value.length, 0)).toBeLessThan(10e6);
  expect((await catalog.claim(2)).current.segments).toHaveLength(100_000);
});

test("an object is a leftover only if it can never commit, and the manifest knows its offsets", () => {
  const manifest = withStart(
    withSegments(emptyManifest(1, toOffset(10)), [...segments(2, 2), ...segments(5, 1)], []),
    toOffset(20),
    [],
  );
  const leftovers = [0, 10, 20, 35, 40, 50, 60].filter((offset) =>
    isLeftover(manifest, { baseOffset: toOffset(offset), uploadId: "other" }),
  );
  expect(leftovers).toEqual([10, 20, 35, 50]);
  expect(manifest.segments.some((segment) => isLeftover(manifest, segment))).toBe(false);
});

const epochs = [
  { epoch: 1, startOffset: toOffset(0) },
  { epoch: 4, startOffset: toOffset(25) },
];
const five = withSegments(emptyManifest(4, toOffset(0)), segments(0, 5), epochs);

test.each([
  { log: "has the last remote record", logStart: 0, logEnd: 60, epoch: 4, continues: true },
  { log: "starts at the remote end", logStart: 50, logEnd: 50, epoch: -1, continues: true },
  { log: "is shorter", logStart: 0, logEnd: 49, epoch: 4, continues: false },
  { log: "has diverged", logStart: 0, logEnd: 60, epoch: 1, continues: false },
])("a log that $log continues the remote segments: $continues", ({ logStart, logEnd, epoch, continues }) => {
  const log = { logStart, logEnd, tiering: { epochsBetween: () => [{ epoch }] } } as unknown as PartitionLog;
  expect(continuesRemote(log, five)).toBe(continues);
});

test("a remote epoch ends where the next begins, or at the local start", () => {
  const ends = [0, 3, 4].map((epoch) => endOfRemoteEpoch(five, epoch, toOffset(40)));
  expect(ends).toEqual([undefined, { epoch: 1, endOffset: 25 }, { epoch: 4, endOffset: 40 }]);
});

test("retention counts the local tail, and stops at the remote end and at unfinished jobs", () => {
  const input = (config: object) => ({
    manifest: five,
    config: { ...defaults(topicConfigTable), ...config },
    nowMs: 5_000,
    tailBytes: 100,
  });
  const all = { byAge: 60, bySize: 60 };
  expect(retentionStart(input({ "retention.bytes": 300 }), all)).toBe(30);
  expect(retentionStart(input({ "retention.bytes": 0 }), all)).toBe(50);
  expect(retentionStart(input({ "retention.ms": 2_500 }), all)).toBe(30);
  expect(retentionStart(input({ "retention.ms": 2_500 }), { ...all, byAge: 15 })).toBe(10);
  expect(localRetentionStart(input({}), toOffset(0), toOffset(60))).toBe(0);
  expect(localRetentionStart(input({ "local.retention.bytes": 200 }), toOffset(0), toOffset(60))).toBe(40);
  expect(localRetentionStart(input({ "local.retention.ms": 0 }), toOffset(0), toOffset(35))).toBe(30);
});
