// Finds what the bucket knows of a partition and the catalog does not, as after the restore of an
// older backup. A leader writes and deletes nothing in the bucket before it has looked.

import type { Offset } from "@varve/model";
import type { BucketManifest, RemoteSegment } from "./contract.ts";
import { Inventory } from "./inventory.ts";
import { isListed } from "./manifest.ts";
import type { Tier } from "./tier.ts";
import { unlessCorrupt, uploadChain } from "./upload-chain.ts";

export interface BucketSurvey {
  readonly inventory: Inventory;
  /**
   * The newest version of the partition's list of remote segments (its manifest) in the bucket, unless there is
   * none or it is corrupt.
   */
  readonly copy: BucketManifest | undefined;
  /** The log start offset according to the bucket. */
  readonly startOffset: Offset;
  /**
   * The remote segments that are in the bucket but not in the cluster's own list of them (in the catalog),
   * ascending and without overlap.
   */
  readonly unknown: readonly RemoteSegment[];
}

/**
 * Finds the remote segments and log start that the bucket has for a partition, but that the cluster's own records
 * (the catalog) lack, as after the restore of an older backup.
 * @param inheritedEnd the log's end when this broker was elected.
 * @throws {ClusterError} also if a later leader may have written what was found.
 */
export async function surveyBucket(tier: Tier, inheritedEnd: Offset, signal: AbortSignal): Promise<BucketSurvey> {
  const { log, manifest, archive } = tier;
  const inventory = await Inventory.take(tier, signal);
  const newest = inventory.manifests.at(-1);
  const copy = newest && (await archive.readManifest(log.id, signal).catch(unlessCorrupt));
  const { current } = manifest;
  const unknown = copy?.segments.filter((segment) => !isListed(current, segment)) ?? [];
  const from = Math.max(copy?.endOffset ?? 0, current.endOffset);
  const later = await segmentsFrom(tier, inventory, from, signal);
  const startOffset = newest?.startOffset ?? current.startOffset;
  const laterEnd = later.at(-1)?.endOffset;
  // A predecessor's uncommitted upload has records that this replica has too. A restored cluster may have
  // written others at those offsets before this election.
  const isUncommitted = async (end: Offset) =>
    end <= inheritedEnd &&
    (await holdsLocalRecords(tier, { inventory, startOffset, unknown: later }, later[0]!.baseOffset, end, signal));
  const isAhead =
    unknown.length > 0 ||
    (newest?.endOffset ?? 0) > current.endOffset ||
    (laterEnd !== undefined && !(await isUncommitted(laterEnd)));
  await manifest.confirm();
  return { inventory, copy, startOffset, unknown: isAhead ? [...unknown, ...later] : [] };
}

/**
 * Finds the completely uploaded segments from an offset on, by their own objects. The bucket's list of segments
 * (the manifest) lags behind them, or may be corrupt.
 */
export function segmentsFrom(
  { log, archive }: Pick<Tier, "log" | "archive">,
  inventory: Inventory,
  from: number,
  signal: AbortSignal,
): Promise<RemoteSegment[]> {
  return uploadChain(inventory, (name) => archive.describe(log.id, name, signal), from);
}

/**
 * Whether the segments that only the bucket knows hold the same records in [from, below) as the local log. Leader
 * epochs prove nothing, since a restored cluster repeats them, so this compares the last batch.
 */
export async function holdsLocalRecords(
  { log, archive }: Tier,
  { inventory, startOffset, unknown }: Omit<BucketSurvey, "copy">,
  from: Offset,
  below: Offset,
  signal: AbortSignal,
): Promise<boolean> {
  if (from >= below) return true;
  // Nothing is left to compare with, and the records may have been written after the restore.
  if (below <= startOffset) return false;
  const last = (below - 1) as Offset;
  const read = await log.readStored(last, 1, log.logEnd);
  const local = read.kind === "batches" ? read.chunks[0] : undefined;
  if (local === undefined) return false;
  let covered = Math.max(from, startOffset);
  for (const segment of unknown.filter(({ endOffset }) => endOffset > covered)) {
    if (segment.baseOffset > covered || !inventory.has(segment)) return false;
    covered = segment.endOffset;
    if (covered < below) continue;
    const remote = (await archive.reader.read(log.id, segment, last, 1, signal).catch(unlessCorrupt))?.chunks[0];
    return remote?.length === local.length && remote.every((byte, at) => byte === local[at]);
  }
  return false;
}
