// The names of a partition's files, which follow Kafka's. Files with other names are ignored.

import type { Offset } from "@varve/model";

/**
 * The extensions of a segment's files. Only Kafka writes `txnindex` files; Varve deletes them with their segment,
 * and uses their names as cache keys for aborted transactions.
 */
export type SegmentSuffix = "log" | "index" | "timeindex" | "txnindex" | "snapshot";

export const epochCheckpointName = "leader-epoch-checkpoint";
export const writeTimesName = "write-times";
export const cleanerCheckpointName = "cleaner-checkpoint";
/** The temporary files to which a compaction pass spills keys and superseded offsets. */
export const cleanerKeysName = "cleaner-keys";
export const cleanerSupersededName = "cleaner-superseded";

const offsetDigits = 20;
const pattern = /^([0-9]{20})\.(log|index|timeindex|txnindex|snapshot)$/;

/** The path of one of a segment's files, such as `<directory>/00000000000000000042.log`. */
export function segmentPath(directory: string, offset: number, suffix: SegmentSuffix): string {
  return `${directory}/${String(offset).padStart(offsetDigits, "0")}.${suffix}`;
}

export interface SegmentFileName {
  readonly offset: Offset;
  readonly suffix: SegmentSuffix;
}

/** Parses the name of a segment's file into its offset and extension. Undefined for an unrecognized name. */
export function parseSegmentName(name: string): SegmentFileName | undefined {
  const match = pattern.exec(name);
  if (match === null) return undefined;
  const offset = Number(match[1]);
  if (!Number.isSafeInteger(offset)) return undefined;
  return { offset: offset as Offset, suffix: match[2] as SegmentSuffix };
}

/**
 * The suffix of a truncated segment's copy. It differs from `.tmp`, which a compaction pass may be writing
 * meanwhile.
 */
export const truncationCopySuffix = ".truncated";
/**
 * The suffix of a repaired segment's copy. It differs from `.tmp`, which a compaction pass may be writing
 * meanwhile.
 */
export const repairCopySuffix = ".repaired";
