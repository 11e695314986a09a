// Asks a node for figures that a page can do without.

import { ClusterError } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import { withinDeadline } from "../deadline.ts";
import { nodeResponseMs } from "./limits.ts";

/** Asks a node for monitoring data. Resolves with undefined if the node is down or slow. */
export function askNode<Result>(
  signal: AbortSignal,
  call: (signal: AbortSignal) => Promise<Result>,
): Promise<Result | undefined> {
  // This node's own call ignores its signal while the disk stalls.
  const work = (within: AbortSignal) => untilAborted(call(within), within);
  return withinDeadline(nodeResponseMs, "asking a node", signal, work).catch((error) => {
    if (error instanceof ClusterError) return undefined;
    throw error;
  });
}
