// A partition's remote segments as an immutable value, and the changes that its leader makes to it.
// The end only grows: what is committed here is part of the log for good, whichever replica leads.

import type { EpochEnd } from "@varve/log";
import { countWhile, type Offset } from "@varve/model";
import type { EpochStart, RemoteSegment, SegmentName } from "./contract.ts";

/** The most leader epochs that a partition remembers for its remote segments. Beyond this, the oldest are dropped. */
const epochsMax = 256;
/** The leader epoch with which restored batches are served, since their own epochs are from another cluster. */
export const adoptedEpoch = 0;

export interface Manifest {
  /** The epoch of the last leader that took over this list of remote segments, and so fenced earlier ones. */
  readonly leaderEpoch: number;
  /** The offset at which this list of remote segments began. It knows nothing of objects below this offset. */
  readonly originOffset: Offset;
  /**
   * The offset below which the records came from a restore, and so carry another cluster's leader epochs and
   * producer ids.
   */
  readonly adoptedEnd: Offset;
  /** The partition's log start offset. */
  readonly startOffset: Offset;
  /** Where the next upload starts. Replicas may delete their records below it. */
  readonly endOffset: Offset;
  /** The leader epochs of the records below `endOffset`. */
  readonly epochs: readonly EpochStart[];
  /** The number of segments that were ever removed from the front of `segments`, and so the index of its first. */
  readonly firstIndex: number;
  /** The remote segments, ascending. Those that end at or below `startOffset` have expired, and await deletion. */
  readonly segments: readonly RemoteSegment[];
}

export function emptyManifest(leaderEpoch: number, start: Offset): Manifest {
  const offsets = { originOffset: start, adoptedEnd: 0 as Offset, startOffset: start, endOffset: start };
  return { leaderEpoch, ...offsets, epochs: [], firstIndex: 0, segments: [] };
}

/** The index of the first segment that ends after `offset`, or the number of segments. */
export function indexAfter({ segments }: Manifest, offset: number): number {
  return countWhile(segments, ({ endOffset }) => endOffset <= offset);
}

/** Returns the remote segments that have not expired: those that end after the log start offset. */
export function liveSegments(manifest: Manifest): readonly RemoteSegment[] {
  return manifest.segments.slice(indexAfter(manifest, manifest.startOffset));
}

export function bytesOf(segments: readonly RemoteSegment[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes, 0);
}

/**
 * Returns a partition's list of remote segments with its end, where the next upload starts, raised to `endOffset`.
 * @param epochs of the records from the old end to `endOffset`.
 */
export function withEnd(manifest: Manifest, endOffset: Offset, epochs: readonly EpochStart[]): Manifest {
  if (endOffset <= manifest.endOffset) return manifest;
  const latest = manifest.epochs.at(-1)?.epoch ?? -1;
  const newer = epochs.filter(({ epoch }) => epoch > latest);
  return { ...manifest, endOffset, epochs: [...manifest.epochs, ...newer].slice(-epochsMax) };
}

/**
 * Returns a partition's list of remote segments with newly uploaded ones added.
 * @param segments at least one, from the list's end on.
 */
export function withSegments(
  manifest: Manifest,
  segments: readonly RemoteSegment[],
  epochs: readonly EpochStart[],
): Manifest {
  return { ...withEnd(manifest, segments.at(-1)!.endOffset, epochs), segments: manifest.segments.concat(segments) };
}

/**
 * Returns a partition's list of remote segments with its log start offset raised.
 * @param epochs of any records between the end and `startOffset`.
 */
export function withStart(manifest: Manifest, startOffset: Offset, epochs: readonly EpochStart[]): Manifest {
  return startOffset <= manifest.startOffset ? manifest : { ...withEnd(manifest, startOffset, epochs), startOffset };
}

/**
 * Returns a partition's list of remote segments without the oldest ones, whose objects are deleted. The segment
 * with the index `firstIndex` becomes the first.
 */
export function withFirstIndex(manifest: Manifest, firstIndex: number): Manifest {
  if (firstIndex <= manifest.firstIndex) return manifest;
  return { ...manifest, firstIndex, segments: manifest.segments.slice(firstIndex - manifest.firstIndex) };
}

/**
 * Where a leader epoch ends, as in `PartitionLog.endOfEpoch`, for an epoch whose records all lie below
 * `localStart`.
 */
export function endOfRemoteEpoch({ epochs }: Manifest, epoch: number, localStart: Offset): EpochEnd | undefined {
  const at = epochs.findLastIndex((entry) => entry.epoch <= epoch);
  if (at < 0) return undefined;
  return {
    epoch: epochs[at]!.epoch,
    endOffset: Math.min(epochs[at + 1]?.startOffset ?? localStart, localStart) as Offset,
  };
}

export function isListed(manifest: Manifest, { baseOffset, uploadId }: SegmentName): boolean {
  const segment = manifest.segments[indexAfter(manifest, baseOffset)];
  return segment?.baseOffset === baseOffset && segment.uploadId === uploadId;
}

/**
 * Whether a remote object is left over and may be deleted: its first record is deleted, or is in another segment.
 * An upload commits only at the manifest's end, so this is false for any that still can, even in a stale manifest.
 */
export function isLeftover(manifest: Manifest, name: SegmentName): boolean {
  const { baseOffset } = name;
  if (baseOffset < manifest.originOffset || isListed(manifest, name)) return false;
  const segment = manifest.segments[indexAfter(manifest, baseOffset)];
  return baseOffset < manifest.startOffset || (segment !== undefined && segment.baseOffset <= baseOffset);
}
