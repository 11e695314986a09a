// Types for positions in a log, and for how much of a log is trusted when it is opened.

import type { Offset } from "@varve/model";

/** An offset, with its segment and its byte position in that segment. */
export interface LogPosition {
  readonly offset: Offset;
  readonly segmentBase: Offset;
  readonly bytes: number;
}

/** The part of a log that `openSegmentedLog` assumes to be intact. */
export type Trusted =
  /** The whole log is intact, after a clean shutdown at which it ended at `end`. */
  | { readonly kind: "all"; readonly end?: Offset | undefined }
  /**
   * Everything below the recovery point is intact. With `isSettled`, a segment file that appears to end there is
   * known to end there on disk too, so it needs no fsync.
   */
  | { readonly kind: "position"; readonly position: LogPosition; readonly isSettled?: boolean }
  /**
   * Everything is intact below an offset whose byte position is unknown: the start of a log without a recovery
   * point, or a batch boundary to which the log was truncated below its recovery point.
   */
  | { readonly kind: "offset"; readonly offset: Offset };

/**
 * How much of the data past a log's recovery point was kept, and how much was truncated, when the log was opened
 * after a crash. See `SegmentedLog.adoptTail`.
 */
export interface AdoptedTail {
  /** The new log end. */
  readonly end: Offset;
  readonly keptBytes: number;
  readonly truncatedBytes: number;
  /** Why the rest of the log was truncated. Undefined if nothing was. */
  readonly truncationReason: string | undefined;
}

/** What a sync of a log covers. `records` leaves out the indexes and snapshot that only speed up the next startup. */
export type SyncScope = "records" | "all";
