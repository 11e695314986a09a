// Tells the records written after a promotion or a restore from the lost ones whose offsets they reuse.

import { epochMargin } from "@varve/client/tooling";

/**
 * Returns the era of a leader epoch. An era is a span of epochs: a topic starts in era 0, and each failover to a
 * mirror (a promotion) or restore from a backup moves it to a later one. A copied record keeps its epoch, and so
 * its era.
 */
export function eraOf(leaderEpoch: number | undefined): number {
  return Math.floor(Math.max(0, leaderEpoch ?? 0) / epochMargin);
}
