// The memory that a broker needs for a long remote history. The leader adopts a made-up manifest, as in
// a restore, so no segment has to exist.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "@varve/client";
import { offsetZero, toOffset } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import { type BucketManifest, encodeManifest, Layout } from "@varve/tiered";
import { retry, settled } from "../broker-process.ts";
import { spawnProbedBroker } from "../probed-broker.ts";
import { type Row, rowOfPairs } from "../row.ts";

const recordsPerSegment = 1_000_000;

function manifestOf(count: number): BucketManifest {
  const nowMs = Date.now();
  const segments = Array.from({ length: count }, (_, at) => ({
    baseOffset: toOffset(at * recordsPerSegment),
    endOffset: toOffset((at + 1) * recordsPerSegment),
    uploadId: `12-${String(at).padStart(13, "x")}`,
    bytes: 2 ** 30,
    maxTimestampMs: nowMs + at,
    uploadedAtMs: nowMs + at,
  }));
  const offsets = { startOffset: offsetZero, endOffset: toOffset(count * recordsPerSegment) };
  return { topicName: "", partitionCount: 1, config: {}, leaderEpoch: 0, writtenAtMs: nowMs, ...offsets, segments };
}

export const tieredManifest: Row = rowOfPairs(
  {
    name: "tiered-manifest",
    about: "live memory of a broker that leads 100,000 remote segments and holds their catalog entries",
    measures: { memory: { unit: "MB", goal: { kind: "at most", value: 50 } } },
    pairs: 1,
    longSeconds: 1,
  },
  async ({ directory, isQuick }) => {
    await using stack = new AsyncDisposableStack();
    const root = mkdtempSync(join(directory || tmpdir(), "varve-bench-store-"));
    stack.defer(() => rmSync(root, { recursive: true }));
    const flags = ["--remote-storage-url", pathToFileURL(root).href];
    const broker = stack.use(await spawnProbedBroker({ directory, flags }));
    const { admin } = stack.use(await connect(broker.address));
    const layout = new Layout((await admin.describeCluster()).clusterId);

    const memoryAfterAdopting = async (name: string, count: number) => {
      const config = { "remote.storage.enable": true, "remote.storage.restore": true };
      const { topicId } = await retry(() => admin.createTopic({ name, partitions: 1, config }));
      const id = { topicId, partition: 0 };
      const manifest = manifestOf(count);
      // A leader checks that the store has one of its segments.
      const objects = [
        [layout.data(id, manifest.segments[0]!), ""],
        [layout.manifest(id, manifest), encodeManifest(manifest, nodeCompression)],
      ] as const;
      for (const [key, content] of objects) {
        mkdirSync(dirname(join(root, key)), { recursive: true });
        writeFileSync(join(root, key), content);
      }
      await retry(() => admin.listOffsets(name, "latest"));
      await settled(broker.pid);
      return broker.liveBytes();
    };
    const before = await memoryAfterAdopting("short", 1);
    const after = await memoryAfterAdopting("long", isQuick ? 1_000 : 100_000);
    return { memory: { value: (after - before) / 1e6 } };
  },
);
