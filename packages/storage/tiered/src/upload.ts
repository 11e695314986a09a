// Uploads the local records that follow the manifest's end, one segment at a time.

import type { ExportedSegment, PartitionLog } from "@varve/log";
import { ClusterError, type Offset } from "@varve/model";
import { DiskError } from "@varve/runtime";
import { liveSegments, withEnd, withSegments, withStart } from "./manifest.ts";
import type { Tier } from "./tier.ts";

/** The size of each chunk of an upload. Each is hashed on the event loop, which takes 2 ms per MiB with MD5. */
const chunkBytes = 262_144;

/** The error for an upload whose local log cannot be read from `from` to `resumeAt`. */
export class LocalCorruptionError extends ClusterError {
  readonly from: Offset;
  readonly resumeAt: Offset;
  /** The size of the upload's intact batches before the offset `from`. */
  readonly intactBytes: number;

  constructor(message: string, from: Offset, resumeAt: Offset, intactBytes: number) {
    super("CORRUPT_MESSAGE", message);
    this.from = from;
    this.resumeAt = resumeAt;
    this.intactBytes = intactBytes;
  }
}

/**
 * Uploads and commits the next closed segment. Replicas roll at different offsets, so after a change
 * of leader this is often only the rest of one.
 * @param stableEnd the last stable offset.
 * @returns false if there is nothing to upload.
 * @throws {ClusterError} such as `LocalCorruptionError`, and may leave objects behind.
 */
export async function uploadNext(tier: Tier, stableEnd: Offset): Promise<boolean> {
  const baseOffset = tier.manifest.current.endOffset;
  const exported = await tier.log.tiering.exportSegment(baseOffset, stableEnd);
  if (exported !== undefined) await uploadRange(tier, baseOffset, exported);
  return exported !== undefined;
}

/**
 * Uploads the records before the corrupt range that `uploadNext` met, and leaves that range as a gap.
 * Replicas then delete it, so call this only if no other replica can have it intact.
 * @throws {ClusterError}
 */
export async function uploadAround(tier: Tier, stableEnd: Offset, corruption: LocalCorruptionError): Promise<void> {
  const { log, manifest } = tier;
  const { from, intactBytes: bytes } = corruption;
  const baseOffset = manifest.current.endOffset;
  const exported = await log.tiering.exportSegment(baseOffset, stableEnd);
  if (exported === undefined || baseOffset > from) return;
  if (baseOffset < from) {
    const producerSnapshot = (await log.tiering.producersAt(from)) ?? exported.producerSnapshot;
    const epochs = log.tiering.epochsBetween(baseOffset, from);
    await uploadRange(tier, baseOffset, { ...exported, endOffset: from, bytes, epochs, producerSnapshot });
  }
  const gapEnd = Math.min(corruption.resumeAt, exported.endOffset) as Offset;
  await manifest.change((current) => withEnd(current, gapEnd, log.tiering.epochsBetween(from, gapEnd)));
}

async function uploadRange(tier: Tier, baseOffset: Offset, exported: ExportedSegment): Promise<void> {
  const { log, manifest, archive, clock, entropy, signal } = tier;
  const { leaderEpoch } = manifest.current;
  const { endOffset, bytes, epochs, writtenMs } = exported;
  const name = { baseOffset, uploadId: `${leaderEpoch}-${entropy.u32().toString(36)}${entropy.u32().toString(36)}` };
  const chunks = readChunks(log, baseOffset, endOffset, bytes);
  const { maxTimestampMs } = await archive.upload(log.id, { ...name, ...exported, chunks }, signal);
  const times = {
    maxTimestampMs,
    uploadedAtMs: Math.floor(clock.wallMs()),
    ...(writtenMs !== undefined && { writtenMs }),
  };
  const segment = { ...name, endOffset, bytes, ...times };
  await manifest.change((current) => {
    if (current.endOffset === baseOffset) return withSegments(current, [segment], epochs);
    throw new ClusterError("OFFSET_NOT_AVAILABLE", `${tier.name}: records were deleted during their upload`);
  });
}

/**
 * Moves the offset at which the next upload starts up to the local log start. Retention from before the topic was
 * tiered leaves such a gap. If remote segments precede it, it stays a gap, which reads report.
 */
export function skipMissingRecords({ log, manifest }: Tier): Promise<void> {
  return manifest.change((current) => {
    if (log.logStart <= current.endOffset) return current;
    const skipped = withEnd({ ...current, epochs: [] }, log.logStart, []);
    if (liveSegments(current).length > 0) return skipped;
    // Should the catalog have lost entries, their objects must not count as leftovers.
    return { ...withStart(skipped, log.logStart, []), originOffset: log.logStart };
  });
}

/** Reads the stored batches of [from, below), which must have `bytes` bytes. @throws {ClusterError} */
export async function* readChunks(
  log: PartitionLog,
  from: Offset,
  below: Offset,
  bytes: number,
): AsyncGenerator<Uint8Array> {
  let leftBytes = bytes;
  for (let next = from; next < below;) {
    const read = await log.readStored(next, chunkBytes, below).catch((error: unknown) => {
      throw error instanceof DiskError ? new ClusterError("KAFKA_STORAGE_ERROR", error.message) : error;
    });
    if (read.kind === "damaged")
      throw new LocalCorruptionError(read.error.message, next, read.resumeAt, bytes - leftBytes);
    if (read.kind !== "batches" || read.nextOffset <= next) throw changedError(next);
    next = read.nextOffset;
    leftBytes -= read.byteLength;
    if (next < below ? leftBytes < 0 : leftBytes !== 0) throw changedError(next);
    yield* read.chunks;
  }
}

function changedError(offset: Offset): ClusterError {
  return new ClusterError("OFFSET_NOT_AVAILABLE", `the local log changed near offset ${offset} during its upload`);
}
