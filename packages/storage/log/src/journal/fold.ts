// Reduces the journal's frames to the state that each log must be recovered to. No I/O.
// Rules: docs/formats/journal.md, "Recovery".

import { InvariantError, type Offset, offsetZero } from "@varve/model";
import type { Trusted } from "../layout/position.ts";
import type { Frame, RecoveryPoint } from "./frame.ts";
import { isNewer } from "./journal-partition.ts";

/** What recovery knows of a partition from its directory and the checkpoints, before it reads the journal. */
export interface KnownPartition {
  /**
   * The sequence number (LSN) of the journal entry that created the log in this directory. Older entries belong to
   * a deleted log with the same id.
   */
  readonly incarnation: number;
  /** The log's recovery point according to the checkpoint, if it has one. */
  readonly recoveryPoint: RecoveryPoint | undefined;
  /**
   * The log's start offset according to the checkpoint, with the journal sequence number (LSN) as of which it
   * holds.
   */
  readonly start: { readonly offset: Offset; readonly lsn: number } | undefined;
}

/** A journal entry that truncated or reset a log, and so moved its end to `offset`. */
interface Truncation {
  readonly kind: "truncate" | "reset";
  readonly lsn: number;
  readonly offset: Offset;
}

/** The state to recover one log to. */
export type RecoveryPlan =
  | { readonly kind: "gone" }
  | {
      readonly kind: "present";
      /** The point below which the log's segments are known to be correct. */
      readonly trusted: Trusted;
      /** If set, recovery empties the log and restarts it at this offset before it replays the journal's appends. */
      readonly resetAt: Offset | undefined;
      readonly logStart: Offset;
      /**
       * Whether the journal's entries determine where the log ends. If not, recovery keeps the valid batches that
       * follow the part known to be correct (`trusted`).
       */
      readonly isBounded: boolean;
      /**
       * The highest sequence number (LSN) among the partition's journal frames; at least that of its `create`
       * frame.
       */
      readonly lastLsn: number;
    };

/** Accumulates one partition's journal frames into the state to which its log must be recovered. */
class PartitionFold {
  readonly known: KnownPartition;
  recoveryPoint: RecoveryPoint | undefined;
  start: { readonly offset: Offset; readonly lsn: number };
  truncations: Truncation[] = [];
  lastAppendLsn = 0;
  lastLsn: number;
  isGone = false;

  constructor(known: KnownPartition) {
    this.known = known;
    this.recoveryPoint =
      known.recoveryPoint !== undefined && known.recoveryPoint.coveredLsn >= known.incarnation
        ? known.recoveryPoint
        : undefined;
    this.start =
      known.start !== undefined && known.start.lsn >= known.incarnation
        ? known.start
        : { offset: offsetZero, lsn: known.incarnation };
    this.lastLsn = Math.max(known.incarnation, this.recoveryPoint?.coveredLsn ?? 0, this.start.lsn);
  }

  /**
   * The sequence number (LSN) up to which this partition's journal entries need no replay, because its segments
   * have them.
   */
  get covered(): number {
    return this.recoveryPoint?.coveredLsn ?? this.known.incarnation;
  }

  add(frame: Frame): void {
    if (frame.lsn <= this.known.incarnation) return;
    this.lastLsn = Math.max(this.lastLsn, frame.lsn);
    switch (frame.kind) {
      case "append":
        if (frame.lsn > this.covered) this.lastAppendLsn = frame.lsn;
        return;
      case "truncate":
        if (frame.lsn > this.covered) this.truncations.push({ kind: "truncate", lsn: frame.lsn, offset: frame.end });
        return;
      case "reset":
        if (frame.lsn > this.start.lsn) this.start = { offset: frame.start, lsn: frame.lsn };
        if (frame.lsn > this.covered) this.truncations.push({ kind: "reset", lsn: frame.lsn, offset: frame.start });
        return;
      case "start":
        if (frame.lsn > this.start.lsn)
          this.start = { offset: Math.max(frame.start, this.start.offset) as Offset, lsn: frame.lsn };
        return;
      case "mark":
        if (this.recoveryPoint !== undefined && !isNewer(frame.recoveryPoint, this.recoveryPoint)) return;
        this.recoveryPoint = frame.recoveryPoint;
        this.truncations = this.truncations.filter(({ lsn }) => lsn > frame.recoveryPoint.coveredLsn);
        return;
      case "drop":
        this.isGone = true;
        return;
      case "create":
        throw new InvariantError(
          `${frame.key}: frame ${frame.lsn} creates it, but its directory is older (${this.known.incarnation})`,
        );
    }
  }

  outcome(): RecoveryPlan {
    if (this.isGone) return { kind: "gone" };
    const { trusted, resetAt } = this.trusted();
    const isBounded = this.lastAppendLsn > this.covered || this.truncations.length > 0;
    return { kind: "present", trusted, resetAt, logStart: this.start.offset, isBounded, lastLsn: this.lastLsn };
  }

  /**
   * Returns the point up to which the log's segments are known to be correct: the recovery point, unless a later
   * journal entry truncated below it or reset the log.
   */
  trusted(): { readonly trusted: Trusted; readonly resetAt: Offset | undefined; readonly redoAfterLsn: number } {
    // Without a recovery point nothing is known to be synced, not even below a raised log start.
    let trusted: Trusted =
      this.recoveryPoint === undefined
        ? { kind: "offset", offset: offsetZero }
        : { kind: "position", position: this.recoveryPoint.position };
    let resetAt: Offset | undefined;
    let redoAfterLsn = this.covered;
    for (const truncation of this.truncations) {
      const offset =
        trusted.kind === "position"
          ? trusted.position.offset
          : trusted.kind === "offset"
            ? trusted.offset
            : truncation.offset;
      if (truncation.kind === "truncate" && truncation.offset >= offset) continue;
      trusted = { kind: "offset", offset: truncation.offset };
      redoAfterLsn = truncation.lsn;
      if (truncation.kind === "reset") resetAt = truncation.offset;
    }
    return { trusted, resetAt, redoAfterLsn };
  }
}

/**
 * Works out from the journal's entries (frames) the state to which each log must be recovered. Frames must be
 * added in the order of their sequence numbers.
 */
export class Fold {
  readonly #partitions = new Map<string, PartitionFold>();
  readonly #dropped = new Set<string>();
  readonly #missing = new Set<string>();

  constructor(known: ReadonlyMap<string, KnownPartition>) {
    for (const [key, partition] of known) this.#partitions.set(key, new PartitionFold(partition));
  }

  add(frame: Frame): void {
    const partition = this.#partitions.get(frame.key);
    if (partition !== undefined) partition.add(frame);
    else if (frame.kind === "drop") {
      this.#dropped.add(frame.key);
      this.#missing.delete(frame.key);
      // A `create` frame alone may belong to a creation that failed.
    } else if (frame.kind !== "create") this.#missing.add(frame.key);
  }

  /** The keys of deleted partitions that have no complete directory. Any leftover files must be deleted. */
  get dropped(): ReadonlySet<string> {
    return this.#dropped;
  }

  /**
   * The keys of partitions that have entries in the journal, but neither a directory nor an entry that deletes
   * them.
   */
  get missing(): ReadonlySet<string> {
    return this.#missing;
  }

  outcomes(): ReadonlyMap<string, RecoveryPlan> {
    return new Map([...this.#partitions].map(([key, partition]) => [key, partition.outcome()]));
  }

  /** Returns the filter that decides which appends the second pass over the journal replays. */
  redo(): RedoFilter {
    return new RedoFilter(
      new Map(
        [...this.#partitions]
          .filter(([, { isGone }]) => !isGone)
          .map(([key, partition]) => [
            key,
            { afterLsn: partition.trusted().redoAfterLsn, truncations: partition.truncations },
          ]),
      ),
    );
  }
}

/** Decides which of the journal's append frames recovery replays. */
export class RedoFilter {
  readonly #partitions: ReadonlyMap<string, { readonly afterLsn: number; readonly truncations: readonly Truncation[] }>;

  constructor(
    partitions: ReadonlyMap<string, { readonly afterLsn: number; readonly truncations: readonly Truncation[] }>,
  ) {
    this.#partitions = partitions;
  }

  /**
   * Returns the offset below which the batches of the journaled append with sequence number `lsn` survive later
   * truncations. Undefined means that recovery skips the append.
   */
  limit(key: string, lsn: number): number | undefined {
    const partition = this.#partitions.get(key);
    if (partition === undefined || lsn <= partition.afterLsn) return undefined;
    let limit = Number.POSITIVE_INFINITY;
    for (const truncation of partition.truncations)
      if (truncation.lsn > lsn) limit = Math.min(limit, truncation.offset);
    return limit;
  }
}
