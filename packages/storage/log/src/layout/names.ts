// The names of a partition's files, which follow Kafka's. Files with other names are ignored.

import type { Offset } from "@varve/model";

/**
 * Only Kafka writes `txnindex` files; Varve deletes them with their segment, and uses their names
 * as cache keys for aborted transactions.
 */
export type SegmentSuffix = "log" | "index" | "timeindex" | "txnindex" | "snapshot";

export const epochCheckpointName = "leader-epoch-checkpoint";
export const cleanerCheckpointName = "cleaner-checkpoint";
/** The temporary files to which a compaction pass spills keys and superseded offsets. */
export const cleanerKeysName = "cleaner-keys";
export const cleanerSupersededName = "cleaner-superseded";

const offsetDigits = 20;
const pattern = /^([0-9]{20})\.(log|index|timeindex|txnindex|snapshot)$/;

/** `<directory>/00000000000000000042.log` */
export function segmentPath(directory: string, offset: number, suffix: SegmentSuffix): string {
  return `${directory}/${String(offset).padStart(offsetDigits, "0")}.${suffix}`;
}

export interface SegmentFileName {
  readonly offset: Offset;
  readonly suffix: SegmentSuffix;
}

/** @returns undefined for an unrecognized name. */
export function parseSegmentName(name: string): SegmentFileName | undefined {
  const match = pattern.exec(name);
  if (match === null) return undefined;
  const offset = Number(match[1]);
  if (!Number.isSafeInteger(offset)) return undefined;
  return { offset: offset as Offset, suffix: match[2] as SegmentSuffix };
}

/** Ends the name of a truncated segment's copy. A compaction pass may be writing the segment's `.tmp` file meanwhile. */
export const truncationCopySuffix = ".truncated";
/** Likewise for a repaired segment's copy. */
export const repairCopySuffix = ".repaired";
