// A simulated bucket with the archives of several clusters, and segments to put into it.

import { type Compression, crc32cInScript, type Offset, type PartitionId, toTopicId } from "@varve/model";
import { BatchBuilder, stampBatch } from "@varve/record";
import { createWorld, healthyObjectStore, type World } from "@varve/sim";
import { BucketArchive, type BucketManifest, type RemoteSegment } from "@varve/tiered";

export const signal: AbortSignal = new AbortController().signal;
export const id: PartitionId = { topicId: toTopicId("AAAAAAAAAAAAAAAAAAAAAQ"), partition: 0 };
export const blockBytes = 4_096;
export const recordsPerSegment = 100;
export const aborted = [{ producerId: 7, firstOffset: 3 as Offset, markerOffset: 250 as Offset }];

const compression = { crc32c: (bytes: Uint8Array) => crc32cInScript(bytes) } as Compression;

export function bucketWorld(): World {
  const world = createWorld({ seed: 1, compression, turn: () => new Promise((done) => setImmediate(done)) });
  world.objectStore.faults = { ...healthyObjectStore, latencyMs: 30, pageObjectsMax: 3 };
  return world;
}

/** Each call starts the cluster's node again, with empty caches. */
export function archiveOf(world: World, clusterId: string, cacheBytes = 400_000): BucketArchive {
  const node = world.node(clusterId);
  const ports = node.boot();
  const options = { clusterId, cacheBytes, blockBytes, closed: signal };
  return new BucketArchive({ ...ports, objectStore: node.objectStore }, options);
}

/** One record of about 1 KB, with the timestamp `10 * offset`. */
export function batchAt(offset: number): Uint8Array {
  const builder = new BatchBuilder({ bytesTarget: 2_000, bytesMax: 2_000 }, compression);
  builder.append(10 * offset, null, new Uint8Array(900).fill(offset));
  const batch = builder.finish();
  stampBatch(batch, 0, offset, 0);
  return batch;
}

export async function uploadSegment(
  archive: BucketArchive,
  index: number,
  to = id,
  { uploadId = "0-a", records = recordsPerSegment } = {},
): Promise<RemoteSegment> {
  const baseOffset = (index * recordsPerSegment) as Offset;
  const batches = Array.from({ length: records }, (_, at) => batchAt(baseOffset + at));
  const bytes = Buffer.concat(batches);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.concat(batches.slice(0, 7));
    yield Buffer.concat(batches.slice(7));
  }
  const name = { baseOffset, uploadId, endOffset: (baseOffset + records) as Offset };
  const state = { epochs: [{ epoch: 0, startOffset: baseOffset }], aborted, producerSnapshot: Uint8Array.of(1, 2) };
  const times = await archive.upload(to, { ...name, ...state, bytes: bytes.length, chunks: chunks() }, signal);
  return { ...name, ...times, bytes: bytes.length, uploadedAtMs: 5 };
}

export function manifestOf(segments: readonly RemoteSegment[], leaderEpoch = 1): BucketManifest {
  const offsets = { startOffset: 0 as Offset, endOffset: segments.at(-1)?.endOffset ?? (0 as Offset) };
  const topic = { topicName: "orders", partitionCount: 2, config: { "retention.ms": "-1" } };
  return { ...topic, ...offsets, leaderEpoch, writtenAtMs: 9, segments };
}

/** Uploads and commits `count` segments. */
export async function fill(archive: BucketArchive, count: number): Promise<RemoteSegment[]> {
  const segments: RemoteSegment[] = [];
  for (let index = 0; index < count; index++) segments.push(await uploadSegment(archive, index));
  await archive.writeManifest(id, manifestOf(segments), signal);
  return segments;
}

/** Reads all the segments' batches in order. */
export async function replay(archive: BucketArchive, segments: readonly RemoteSegment[], from = id): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for (const [at, segment] of segments.entries()) {
    for (let offset = segment.baseOffset; offset < segment.endOffset;) {
      const read = await archive.reader.read(from, segment, offset, 3_000, signal, segments.slice(at + 1));
      chunks.push(...read.chunks);
      offset = read.nextOffset;
    }
  }
  return Buffer.concat(chunks);
}

export function isOriginal(bytes: Buffer, segmentCount: number): boolean {
  return bytes.equals(Buffer.concat(Array.from({ length: segmentCount * recordsPerSegment }, (_, at) => batchAt(at))));
}

export function flipBit(world: World, key: string, position: number): void {
  const { bytes } = world.objectStore.objects.get(key)!;
  bytes[position] = bytes[position]! ^ 1;
}
