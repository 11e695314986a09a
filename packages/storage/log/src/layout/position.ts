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
  /** After a clean shutdown, at which the log ended at `end`. */
  | { readonly kind: "all"; readonly end?: Offset | undefined }
  /** Everything below the recovery point. With `isSettled`, a log that ends there also does so on disk. */
  | { readonly kind: "position"; readonly position: LogPosition; readonly isSettled?: boolean }
  /**
   * Everything below an offset whose byte position is unknown: the start of a log without a
   * recovery point, or a batch boundary to which the log was truncated below its recovery point.
   */
  | { readonly kind: "offset"; readonly offset: Offset };

/** The result of `SegmentedLog.adoptTail`. */
export interface AdoptedTail {
  /** The new log end. */
  readonly end: Offset;
  readonly keptBytes: number;
  readonly truncatedBytes: number;
  /** Undefined if nothing was truncated. */
  readonly truncationReason: string | undefined;
}

/** `records` leaves out the indexes and snapshot that only speed up the next startup. */
export type SyncScope = "records" | "all";
