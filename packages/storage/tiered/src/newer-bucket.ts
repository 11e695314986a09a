// Handles a bucket that is ahead of the catalog. If the partition's records are a prefix of the
// bucket's, or the reverse, the catalog catches up. Otherwise the bucket's segments are kept elsewhere.

import { ClusterError, type Offset } from "@varve/model";
import { type BucketSurvey, holdsLocalRecords } from "./bucket-survey.ts";
import { copyManifest, type TopicFacts } from "./cleanup.ts";
import { compareManifests, type KeptHistory, type RemoteSegment } from "./contract.ts";
import { adoptedEpoch, isListed, liveSegments, type Manifest, withSegments, withStart } from "./manifest.ts";
import { changedSegmentsMax } from "./manifest-records.ts";
import type { Tier } from "./tier.ts";

/**
 * Adds the segments and start offset that only the bucket knows to the cluster's own list of the partition's
 * remote segments, if they belong to the same history as its records.
 * @param canReset whether the caller will reset a log that ends before the bucket does.
 * @returns whether the list changed.
 * @throws {ClusterError}
 */
export async function continueFromBucket(
  tier: Tier,
  survey: BucketSurvey,
  canReset: boolean,
  signal: AbortSignal,
): Promise<boolean> {
  const { log, manifest } = tier;
  const { unknown, startOffset } = survey;
  const before = manifest.current;
  if (unknown.length === 0 && startOffset <= before.startOffset) return false;
  const end = unknown.at(-1)?.endOffset ?? startOffset;
  if (!continuesCatalog(before, survey) || (log.logEnd < end && !canReset)) return false;
  const localStart = Math.max(before.endOffset, log.logStart) as Offset;
  if (!(await holdsLocalRecords(tier, survey, localStart, Math.min(log.logEnd, end) as Offset, signal))) return false;

  // This cluster will use the leader epochs and producer ids of the records that it lacks again.
  const isAdopted = log.logEnd < end;
  const epochs = isAdopted ? [{ epoch: adoptedEpoch, startOffset }] : log.tiering.epochsBetween(localStart, end);
  const keepsEpochs = end <= before.endOffset || (!isAdopted && log.logStart <= before.endOffset);
  for (let at = 0; at === 0 || at < unknown.length; at += changedSegmentsMax) {
    const segments = unknown.slice(at, at + changedSegmentsMax);
    await manifest.change((current) => {
      if (segments[0] !== undefined && segments[0].baseOffset < current.endOffset)
        throw new ClusterError("OFFSET_NOT_AVAILABLE", `${tier.name}: records were deleted during the comparison`);
      const base = keepsEpochs ? current : { ...current, epochs: [] };
      const next = withStart(segments.length > 0 ? withSegments(base, segments, epochs) : base, startOffset, epochs);
      return isAdopted ? { ...next, adoptedEnd: next.endOffset } : next;
    });
  }
  return true;
}

/**
 * Saves the segments in the bucket that the cluster's own list still lacks, by copying them to a topic of their
 * own. It also moves the log start past the segments that the bucket has already expired.
 * @returns undefined if the list lacks none.
 * @throws {ClusterError}
 */
export async function keepUnknown(
  { log, manifest, archive, clock, signal }: Tier,
  { inventory, copy, startOffset, unknown }: BucketSurvey,
  topic: TopicFacts,
): Promise<KeptHistory | undefined> {
  await manifest.change((current) => {
    let start = current.startOffset;
    for (const segment of liveSegments(current)) {
      if (segment.endOffset > startOffset || inventory.has(segment)) break;
      start = segment.endOffset;
    }
    return withStart(current, start, []);
  });
  const segments = unknown.filter((segment) => !isListed(manifest.current, segment));
  const endOffset = segments.at(-1)?.endOffset;
  if (endOffset === undefined) return undefined;
  const facts = copy ?? { ...topic, leaderEpoch: 0, writtenAtMs: Math.floor(clock.wallMs()) };
  return archive.keep(log.id, { ...facts, startOffset, endOffset, segments }, signal);
}

/**
 * Makes this leader's list of remote segments (its manifest) the newest in the bucket, and deletes the originals
 * of the segments that were copied aside to a topic of their own. Call it once each segment found only in the
 * bucket is in that list or copied aside.
 * @throws {ClusterError}
 */
export async function supersede(
  tier: Tier,
  { inventory }: BucketSurvey,
  kept: readonly RemoteSegment[],
  topic: TopicFacts,
): Promise<void> {
  const { log, manifest, archive, signal } = tier;
  const { current } = manifest;
  if (kept.length === 0 && inventory.manifests.every((name) => name.leaderEpoch < current.leaderEpoch)) return;
  const own = await copyManifest(tier, topic);
  const ownName = { ...own, endOffset: liveSegments(own).at(-1)?.endOffset ?? own.startOffset };
  await manifest.confirm();
  // The newest goes last, so that a successor finds the same one.
  for (const name of inventory.manifests)
    if (compareManifests(name, ownName) > 0) await archive.delete(log.id, { kind: "manifest", ...name }, signal);
  for (const segment of kept) await archive.delete(log.id, { kind: "segment", ...segment }, signal);
}

/**
 * Whether the segments that only the bucket knows continue the cluster's own list of remote segments, so that both
 * describe one history of the partition.
 */
function continuesCatalog(current: Manifest, { copy, unknown }: BucketSurvey): boolean {
  if (unknown[0] !== undefined && unknown[0].baseOffset < current.endOffset) return false;
  const last = current.segments.at(-1);
  if (last === undefined || copy === undefined) return last === undefined || unknown.length > 0;
  return copy.segments.some((segment) => isListed(current, segment)) || last.uploadedAtMs <= copy.writtenAtMs;
}
