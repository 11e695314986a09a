// The fixed limits on state that accumulates. A watched limit has a fill ratio and a health finding.

import type { AclResource } from "@varve/model";
import type { Holder } from "./state-memory.ts";

export interface StateLimit {
  /** What the limit counts, in the plural. */
  readonly counts: string;
  /** What happens at the limit. */
  readonly effect: string;
  readonly remedy: string;
}

/** The keys are the values of the label `limit`. Each belongs to a row of the limits page. */
export const stateLimits = {
  producers: {
    counts: "entries of idempotent producers",
    effect: "the longest idle producer is evicted, and its retries are rejected",
    remedy: "reuse producers instead of creating new ones, or lower producer.id.expiration.ms",
  },
  "open-transactions": {
    counts: "open transactions",
    effect: "a transaction's first write to a partition is rejected",
    remedy: "end transactions sooner, or write to fewer partitions in each",
  },
  groups: {
    counts: "consumer groups",
    effect: "a new group evicts an unused one, or is rejected",
    remedy: "delete unused groups with `varve group delete`, or lower offsets.retention.minutes",
  },
} as const satisfies Record<string, StateLimit>;

export type StateLimitName = keyof typeof stateLimits;

/** The use of a limit in one of the places to which it applies, such as a shard. */
export interface LimitUse {
  /** As health prints it: "__consumer_offsets-3", "the cluster". */
  readonly place: string;
  readonly used: number;
  readonly max: number;
  /** What a caller must be allowed to describe to see `place`. */
  readonly resources?: readonly AclResource[];
  /** As `MemorySource.holders`. */
  holders?(): Iterable<Holder>;
}

export interface LimitWatcher {
  /** `read` runs at each scrape and health check, so it must only read counters. */
  watch(limit: StateLimitName, read: () => Iterable<LimitUse>): void;
}

/** The text of the error at a limit. */
export function limitMessage(limit: StateLimitName, place: string, max: number): string {
  const { counts, remedy } = stateLimits[limit];
  return `${place} is at its limit of ${max} ${counts}; ${remedy}`;
}
