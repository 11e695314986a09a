// Asks a node for figures that a page can do without.

import { ClusterError } from "@varve/model";
import { withinDeadline } from "../deadline.ts";
import { nodeResponseMs } from "./limits.ts";

/** Resolves with undefined if the node is down, slow, or of a release that lacks the call. */
export function askNode<Result>(
  signal: AbortSignal,
  call: (signal: AbortSignal) => Promise<Result>,
): Promise<Result | undefined> {
  // A derived signal keeps one listener per node off the caller's.
  return withinDeadline(nodeResponseMs, "asking a node", AbortSignal.any([signal]), call).catch((error: unknown) => {
    if (error instanceof ClusterError) return undefined;
    throw error;
  });
}
