// Keeps the bucket in step with the manifest: writes the manifest's copy, and deletes expired segments
// and the leftovers of failed uploads.

import { ClusterError } from "@varve/model";
import type { BucketManifest } from "./contract.ts";
import type { Inventory } from "./inventory.ts";
import { indexAfter, isLeftover, isListed, liveSegments, type Manifest, withFirstIndex } from "./manifest.ts";
import type { Tier } from "./tier.ts";
import { unlessCorrupt } from "./upload-chain.ts";

/** The most expired segments that are deleted and removed from the manifest in one step. */
const deletedSegmentsMax = 64;

export type TopicFacts = Pick<BucketManifest, "topicName" | "partitionCount" | "config" | "originOffset">;

/**
 * Writes a copy of the partition's manifest to the bucket.
 * @returns the manifest that the bucket now holds.
 */
export async function copyManifest(tier: Tier, topic: TopicFacts): Promise<Manifest> {
  const { log, archive, clock, signal } = tier;
  const manifest = tier.manifest.current;
  const { leaderEpoch, startOffset } = manifest;
  const segments = liveSegments(manifest);
  const endOffset = segments.at(-1)?.endOffset ?? startOffset;
  const copy = { ...topic, leaderEpoch, writtenAtMs: Math.floor(clock.wallMs()), startOffset, endOffset, segments };
  await archive.writeManifest(log.id, copy, signal);
  return manifest;
}

/** Whether the bucket's newest manifest is intact, and was not written by an earlier leader. */
export async function hasOwnManifest({ log, manifest, archive, signal }: Tier): Promise<boolean> {
  const copy = await archive.readManifest(log.id, signal).catch(unlessCorrupt);
  return copy !== undefined && copy.leaderEpoch >= manifest.current.leaderEpoch;
}

/**
 * Deletes the objects of some expired segments, and then removes those segments from the manifest.
 * @param copied the manifest in the bucket, which must not name a deleted object.
 */
export async function deleteExpired({ log, manifest, archive, signal }: Tier, copied: Manifest): Promise<void> {
  const { current } = manifest;
  const expired = current.segments.slice(0, Math.min(indexAfter(current, copied.startOffset), deletedSegmentsMax));
  for (const { baseOffset, uploadId } of expired)
    await archive.delete(log.id, { kind: "segment", baseOffset, uploadId }, signal);
  await manifest.change((latest) => withFirstIndex(latest, current.firstIndex + expired.length));
}

/**
 * Deletes the objects of failed uploads, and the manifests of earlier leaders. Call it once this leader's manifest
 * is in the bucket.
 * @returns whether the bucket has segments from before the manifest began. The catalog has then lost an earlier
 * manifest, so its copies are kept too.
 */
export async function collectLeftovers(
  { log, manifest, archive, signal }: Tier,
  inventory: Inventory,
): Promise<boolean> {
  let hasUnknown = false;
  for (const name of inventory.segments) {
    const { current } = manifest;
    if (name.baseOffset < current.originOffset) hasUnknown ||= !isListed(current, name);
    else if (isLeftover(current, name)) await archive.delete(log.id, { kind: "segment", ...name }, signal);
  }
  if (hasUnknown) return true;
  for (const name of inventory.manifests.filter(({ leaderEpoch }) => leaderEpoch < manifest.current.leaderEpoch))
    await archive.delete(log.id, { ...name, kind: "manifest" }, signal);
  return false;
}

/**
 * Keeps a leader with another `remote.storage.url` from spreading a partition over two stores.
 * @throws {ClusterError} INVALID_CONFIG if the store has none of the manifest's segments.
 */
export function checkSameStore({ name, manifest: { current } }: Tier, inventory: Inventory): void {
  if (liveSegments(current).length === 0) return;
  if (inventory.segments.some((listed) => isListed(current, listed))) return;
  const problem =
    "the store has none of its remote segments; does remote.storage.url name the same store on every broker?";
  throw new ClusterError("INVALID_CONFIG", `${name}: ${problem}`);
}
