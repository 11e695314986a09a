// Recognizes a health report that another broker may be able to improve on.

import type { ClusterHealth } from "@varve/api";

/** A healthy broker waits a second for a sick one, whose own report therefore tends to arrive first. */
export const freshHealthWaitMs = 3_000;

/** A broker that has just been cut off does not know it yet, but already finds no active controller. */
export function isFromDoubtfulView({ view, controllerId }: ClusterHealth): boolean {
  return view?.isStale === true || controllerId === undefined;
}
