// Records in a seed's trace counters which operations and CLI commands are called while its clients run.

import type { Trace } from "@varve/sim";

/** The simulated network counts each stream that a node accepts under this prefix and the method's path. */
const streamPrefix = "network.call.";

/** @param row such as `Admin/CreateTopics` or `varve topic create`. */
export function callCounter(row: string): string {
  return `called.${row}`;
}

export function rowOfMethod(path: string): string {
  return path.replace("/varve.v1.", "");
}

export function rowOfCommand(path: readonly string[]): string {
  return `varve ${path.join(" ")}`;
}

/** @returns a function that records the operations which have been called since this call. */
export function watchCalls(trace: Trace): () => void {
  const before = new Map(trace.counts);
  return () => {
    for (const [name, count] of [...trace.counts])
      if (name.startsWith(streamPrefix) && count !== before.get(name))
        trace.count(callCounter(rowOfMethod(name.slice(streamPrefix.length))));
  };
}
