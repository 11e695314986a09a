// The committer's options and callbacks, and the control frames it accepts.

import type { Compression, Generation, Offset } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { JournalTuning } from "../journal-tuning.ts";
import type { CommitPacer } from "./commit-pacer.ts";
import type { JournalMetrics } from "./journal-metrics.ts";
import type { Ring } from "./ring.ts";
import type { StallDetector } from "./stall-detector.ts";

export interface CommitterOptions {
  readonly clock: Clock;
  readonly compression: Compression;
  readonly metrics: JournalMetrics;
  readonly ring: Ring;
  readonly pacer: CommitPacer;
  readonly generation: Generation;
  readonly nextLsn: number;
  readonly waitingBytesMax: number;
  readonly tuning: JournalTuning;
  readonly stallDetector: StallDetector;
  /** Called when a commit has completed and its partitions have been notified. */
  readonly onCommit: () => void;
  /** Called when no journal file can hold the pending commit. Call `resume` once one is free. */
  readonly onStarved: () => void;
  /** Reports a fatal disk error. */
  readonly onFailure: (error: unknown) => void;
}

/** The content of a journal frame that records a change to a log other than an append. */
export type Control =
  | { readonly kind: "truncate"; readonly end: Offset; readonly leaderEpoch: number }
  | { readonly kind: "reset" | "start"; readonly start: Offset }
  | { readonly kind: "drop" };
