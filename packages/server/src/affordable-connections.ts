// How many connections a listener may accept before the node runs out of file descriptors.

import type { ServerPorts } from "./server-ports.ts";

/** Of the process's file descriptors. The rest is for the log and the other listeners. */
const descriptorShare = 0.8;
/** That rest is at least this many, or half of a lower limit. */
const otherDescriptorsMin = 640;

export function affordableConnections(configured: number, { disk }: Pick<ServerPorts, "disk">): number {
  const limit = disk.descriptorLimit?.() ?? Number.POSITIVE_INFINITY;
  const affordable = Math.min(limit * descriptorShare, Math.max(limit / 2, limit - otherDescriptorsMin));
  return Math.min(configured, Math.floor(affordable));
}
