// Failures of a replay itself. Failures of the cluster stay `ClusterError`s.

import { brandClass } from "@varve/model";

export type ReplayErrorKind =
  /** A bad range, target or option. Nothing was changed. */
  | "invalid"
  /** The group has no offsets, or there is no replay to verify. */
  | "not-found"
  /** Retention has deleted part of the range. */
  | "expired"
  /** The same replay is running elsewhere. */
  | "locked"
  /** The checkpoint is corrupt, or the source or target is no longer the one it describes. */
  | "stale"
  /** The source no longer has the topic or the records that a plan was made for. */
  | "outdated-plan"
  /** The target file has content and `overwrite` is not set. */
  | "exists"
  /** The target did not accept a record. */
  | "rejected";

export class ReplayError extends Error {
  static {
    brandClass(ReplayError, "ReplayError");
  }

  override readonly name = "ReplayError";
  readonly kind: ReplayErrorKind;

  constructor(kind: ReplayErrorKind, message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}
