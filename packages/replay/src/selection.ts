// Which records a replay or a comparison reads.

import type { Isolation, LogPlaceInput } from "@varve/client";

/**
 * The start or end of a replay's range. A relative time counts back from the first run. `{ group }`
 * stands for that group's committed offsets.
 */
export type Bound = LogPlaceInput | { readonly group: string };

/** Selects the records of one topic to replay or compare. */
export interface Selection {
  readonly topic: string;
  /** Where the range starts, inclusive. Default "earliest". */
  readonly from?: Bound | undefined;
  /** Where the range ends, exclusive. Default "latest". */
  readonly until?: Bound | undefined;
  /** The partitions to read. Default: all. */
  readonly partitions?: readonly number[] | undefined;
  /** A CEL expression. Only records for which it is true are selected. */
  readonly where?: string | undefined;
  /**
   * Which transactional records are read. Default "read-committed": no aborted records, and
   * "latest" is the last stable offset.
   */
  readonly isolation?: Isolation | undefined;
  /** Skips offsets that retention has deleted instead of failing. */
  readonly skipExpired?: boolean | undefined;
}
