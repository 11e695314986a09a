// Finds the segments that a partition uploaded before its catalog lost them. No manifest lists them,
// so their entries are rebuilt from their sidecars.

import type { Offset, PartitionId } from "@varve/model";
import type { ClusterView } from "../archive/cluster-view.ts";
import type { BucketManifest } from "../contract.ts";
import { Inventory } from "../inventory.ts";
import { uploadChain } from "../upload-chain.ts";

/**
 * Adds to a partition's list of remote segments those in the bucket from before the list began (`originOffset`). A
 * segment that is corrupt, or overlaps a listed one, becomes a gap.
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
  const inventory = await Inventory.of(view.segmentObjects(id, signal));
  const startOffset = inventory.segments
    .filter(({ sidecarWrittenMs }) => sidecarWrittenMs !== undefined)
    .reduce((lowest, { baseOffset }) => Math.min(lowest, baseOffset), below) as Offset;
  if (startOffset === below) return manifest;
  const chain = await uploadChain(inventory, (name) => view.describe(id, name, signal), 0, listedFrom);
  const older = chain.filter(({ baseOffset }) => baseOffset < below);
  const endOffset = Math.max(manifest.endOffset, older.at(-1)?.endOffset ?? 0) as Offset;
  return { ...manifest, startOffset, endOffset, segments: [...older, ...manifest.segments] };
}
