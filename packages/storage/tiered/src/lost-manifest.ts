// Rebuilds a partition's manifest from the bucket, after the catalog has lost it.

import type { Offset } from "@varve/model";
import { segmentsFrom } from "./bucket-survey.ts";
import { Inventory } from "./inventory.ts";
import { adoptedEpoch, emptyManifest, type Manifest, withSegments } from "./manifest.ts";
import type { Tier } from "./tier.ts";
import { unlessCorrupt } from "./upload-chain.ts";

/**
 * Rebuilds a partition's lost list of remote segments (its manifest) from the segments in the bucket that lead up
 * to the local log. Later segments are left to `surveyBucket`, which compares them with the local records.
 * @throws {ClusterError}
 */
export async function rebuildManifest(
  source: Pick<Tier, "log" | "archive">,
  leaderEpoch: number,
  signal: AbortSignal,
): Promise<Manifest> {
  const { log, archive } = source;
  const { logStart } = log;
  if (logStart === 0) return emptyManifest(leaderEpoch, logStart);
  const inventory = await Inventory.take(source, signal);
  const newest = inventory.manifests.at(-1);
  const copy = newest && (await archive.readManifest(log.id, signal).catch(unlessCorrupt));
  const later = await segmentsFrom(source, inventory, copy?.endOffset ?? 0, signal);
  const bucketStart = newest?.startOffset ?? 0;
  const segments = [...(copy?.segments ?? []), ...later].filter(
    ({ baseOffset, endOffset }) => baseOffset < logStart && endOffset > bucketStart,
  );
  if (segments[0] === undefined) return emptyManifest(leaderEpoch, logStart);
  const start = Math.max(bucketStart, segments[0].baseOffset) as Offset;
  // The bucket does not say which segments a restore has adopted, so all of them count as adopted.
  const epochs = [
    { epoch: adoptedEpoch, startOffset: start },
    ...log.tiering.epochsBetween(logStart, segments.at(-1)!.endOffset),
  ];
  return { ...withSegments(emptyManifest(leaderEpoch, start), segments, epochs), adoptedEnd: logStart };
}
