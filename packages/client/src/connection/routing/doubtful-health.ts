// Recognizes a health report from a broker whose metadata may be outdated.

import type { ClusterHealth } from "@varve/api";

/**
 * How long to wait for another broker's health report, after one from a broker whose metadata may be outdated. The
 * outdated report tends to arrive first, because a healthy broker waits a second for the unhealthy one before it
 * responds.
 */
export const freshHealthWaitMs = 3_000;

/**
 * Whether a health report may come from a broker with outdated metadata. That includes a broker that finds no
 * active controller, since it may have just been partitioned from the cluster without knowing it yet.
 */
export function isFromDoubtfulView({ view, controllerId }: ClusterHealth): boolean {
  return view?.isStale === true || controllerId === undefined;
}
