// Finds listed segments whose objects have left the bucket, and uploads those again that are still on disk.

import type { AbortedRange } from "@varve/log";
import type { Offset } from "@varve/model";
import type { RemoteSegment } from "./contract.ts";
import type { Inventory } from "./inventory.ts";
import { liveSegments, type Manifest } from "./manifest.ts";
import type { Tier } from "./tier.ts";
import { readChunks } from "./upload.ts";

/**
 * Finds the unexpired remote segments that the partition should have, but that a listing of the bucket lacks.
 * @param before the partition's list of segments from before the listing began.
 * @throws {ClusterError} if a later leader may have deleted them.
 */
export async function findMissing(
  { manifest }: Tier,
  before: Manifest,
  inventory: Inventory,
): Promise<readonly RemoteSegment[]> {
  const missing = liveSegments(before).filter((segment) => !inventory.has(segment));
  if (missing.length > 0) await manifest.confirm();
  return missing;
}

/**
 * Uploads a remote segment again from the local log, under the same name.
 * @returns false unless its records are in closed local segments.
 * @throws {ClusterError}
 */
export async function uploadAgain({ log, archive, signal }: Tier, segment: RemoteSegment): Promise<boolean> {
  const { baseOffset, endOffset, bytes } = segment;
  if (baseOffset < log.logStart) return false;
  const aborted = new Map<Offset, AbortedRange>();
  let producerSnapshot: Uint8Array | undefined;
  // Replicas roll at different offsets, so it may span several local segments.
  for (let next = baseOffset; next < endOffset;) {
    const exported = await log.tiering.exportSegment(next, log.logEnd);
    if (exported === undefined) return false;
    for (const range of exported.aborted) if (range.firstOffset < endOffset) aborted.set(range.markerOffset, range);
    next = exported.endOffset;
    if (next === endOffset) producerSnapshot = exported.producerSnapshot;
  }
  producerSnapshot ??= await log.tiering.producersAt(endOffset);
  if (producerSnapshot === undefined) return false;
  const state = {
    epochs: log.tiering.epochsBetween(baseOffset, endOffset),
    aborted: [...aborted.values()].sort((one, other) => one.markerOffset - other.markerOffset),
    producerSnapshot,
  };
  await archive.upload(log.id, { ...segment, ...state, chunks: readChunks(log, baseOffset, endOffset, bytes) }, signal);
  return true;
}
