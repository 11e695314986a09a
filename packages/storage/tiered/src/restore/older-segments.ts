// Finds the segments that a partition uploaded before its catalog lost them. No manifest lists them,
// so their entries are rebuilt from their sidecars.

import type { Offset, PartitionId } from "@varve/model";
import type { ClusterView } from "../archive/cluster-view.ts";
import { unlessCorrupt } from "../bucket-survey.ts";
import type { BucketManifest, RemoteSegment } from "../contract.ts";

/**
 * Extends a manifest by the uploads below its `originOffset`. One that is corrupt, or overlaps a listed
 * segment, becomes a gap.
 */
export async function withOlderSegments(
  view: ClusterView,
  id: PartitionId,
  manifest: BucketManifest,
  signal: AbortSignal,
): Promise<BucketManifest> {
  const listedFrom = manifest.segments[0]?.baseOffset ?? Number.POSITIVE_INFINITY;
  const below = Math.min(manifest.originOffset ?? 0, listedFrom);
  if (below === 0) return manifest;
  const sidecars = [];
  for await (const object of view.segmentObjects(id, signal))
    if (object.isSidecar && object.baseOffset < below) sidecars.push(object);
  // Of several uploads of one offset, only the last can have been committed.
  sidecars.sort((one, other) => one.baseOffset - other.baseOffset || other.modifiedMs - one.modifiedMs);
  if (sidecars[0] === undefined) return manifest;
  const older: RemoteSegment[] = [];
  for (const sidecar of sidecars) {
    if (sidecar.baseOffset < (older.at(-1)?.endOffset ?? 0)) continue;
    const found = await view.describe(id, sidecar, signal).catch(unlessCorrupt);
    if (found !== undefined && found.endOffset <= listedFrom)
      older.push({ ...found, uploadedAtMs: Math.floor(sidecar.modifiedMs) });
  }
  const endOffset = Math.max(manifest.endOffset, older.at(-1)?.endOffset ?? 0) as Offset;
  return { ...manifest, startOffset: sidecars[0].baseOffset, endOffset, segments: [...older, ...manifest.segments] };
}
