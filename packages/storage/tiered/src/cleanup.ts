// Keeps the bucket in step with the manifest: writes the manifest's copy, and deletes expired segments
// and the leftovers of failed uploads.

import { ClusterError } from "@varve/model";
import type { BucketManifest } from "./contract.ts";
import type { Inventory } from "./inventory.ts";
import { indexAfter, isLeftover, isListed, liveSegments, type Manifest, withFirstIndex } from "./manifest.ts";
import type { Tier } from "./tier.ts";
import { unlessCorrupt } from "./upload-chain.ts";

/** The most expired remote segments that one step deletes from the bucket and from the partition's list of segments. */
const deletedSegmentsMax = 64;

export type TopicFacts = Pick<BucketManifest, "topicName" | "partitionCount" | "config" | "originOffset" | "growths">;

/**
 * Writes a copy of the partition's list of remote segments (its manifest) to the bucket, where a restore finds it.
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

/**
 * Whether the bucket's newest list of the partition's remote segments (its manifest) is intact, and was not
 * written by an earlier leader.
 */
export async function hasOwnManifest({ log, manifest, archive, signal }: Tier): Promise<boolean> {
  const copy = await archive.readManifest(log.id, signal).catch(unlessCorrupt);
  return copy !== undefined && copy.leaderEpoch >= manifest.current.leaderEpoch;
}

/**
 * Deletes the objects of some expired remote segments, and then removes those segments from the partition's list
 * of them (its manifest).
 * @param copied the version of the manifest in the bucket, which must not name a deleted object.
 */
export async function deleteExpired({ log, manifest, archive, signal }: Tier, copied: Manifest): Promise<void> {
  const { current } = manifest;
  const expired = current.segments.slice(0, Math.min(indexAfter(current, copied.startOffset), deletedSegmentsMax));
  for (const { baseOffset, uploadId } of expired)
    await archive.delete(log.id, { kind: "segment", baseOffset, uploadId }, signal);
  await manifest.change((latest) => withFirstIndex(latest, current.firstIndex + expired.length));
}

/**
 * Deletes from the bucket the objects of failed uploads, and the segment lists (manifests) of earlier leaders.
 * Call it once this leader's manifest is in the bucket.
 * @returns whether the bucket has segments from before the current manifest began. The cluster has then lost an
 * earlier manifest, so the bucket's copies of that are kept too.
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
 * Checks that this broker's object store is the one that holds the partition's remote segments. That keeps a
 * leader with another `remote.storage.url` from spreading a partition over two stores.
 * @throws {ClusterError} INVALID_CONFIG if the store has none of the segments.
 */
export function checkSameStore({ name, manifest: { current } }: Tier, inventory: Inventory): void {
  if (liveSegments(current).length === 0) return;
  if (inventory.segments.some((listed) => isListed(current, listed))) return;
  const problem =
    "the store has none of its remote segments; does remote.storage.url name the same store on every broker?";
  throw new ClusterError("INVALID_CONFIG", `${name}: ${problem}`);
}
