// Computes the high watermark from the end offsets of the in-sync replicas.

import type { Offset, TopicConfig } from "@varve/model";

export interface ReplicaEnds {
  /** The log end offset, including batches that are only in the page cache. */
  readonly logEnd: Offset;
  /** Records below this offset are fsynced. */
  readonly durableEnd: Offset;
}

/** The end offset that counts toward a commit: fsynced under `durability=fsync`, otherwise appended. */
export function securedEnd({ logEnd, durableEnd }: ReplicaEnds, durability: TopicConfig["durability"]): Offset {
  return durability === "fsync" ? durableEnd : logEnd;
}

/**
 * Returns the lowest end offset that counts toward a commit (fsynced under `durability=fsync`, otherwise appended)
 * among all replicas that may be in the ISR, or undefined if any is unknown. Does not allocate.
 * @param own the leader's offsets.
 * @param others the other members' offsets; undefined for one that has not reported in this epoch.
 */
export function leastSecuredEnd(
  own: ReplicaEnds,
  others: readonly (ReplicaEnds | undefined)[],
  durability: TopicConfig["durability"],
): Offset | undefined {
  let least = securedEnd(own, durability);
  for (const ends of others) {
    if (ends === undefined) return undefined;
    const end = securedEnd(ends, durability);
    if (end < least) least = end;
  }
  return least;
}
