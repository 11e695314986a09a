// Recognizes a health report that another broker may be able to improve on.

import type { ClusterHealth } from "@varve/api";

/**
 * How long to wait for a better health report than one from a doubtful broker. A healthy broker waits a second for
 * a sick one, whose own report therefore tends to arrive first.
 */
export const freshHealthWaitMs = 3_000;

/**
 * Whether a health report may come from a broker with an outdated view. One that has just been cut off does not
 * know it yet, but already finds no active controller.
 */
export function isFromDoubtfulView({ view, controllerId }: ClusterHealth): boolean {
  return view?.isStale === true || controllerId === undefined;
}
