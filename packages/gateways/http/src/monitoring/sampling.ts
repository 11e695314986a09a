// Samples the live brokers at intervals, for the history.

import type { NodeId } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import { askNode } from "./ask-node.ts";
import type { Monitoring } from "./contract.ts";
import type { History } from "./history.ts";
import { historyIntervalMs } from "./limits.ts";

/** The first sampling interval. Intervals double from it, so that a node that has just started soon has rates. */
const firstIntervalMs = 500;

/**
 * Samples all brokers for the monitoring history, and resolves when `signal` aborts. Its reason must be a
 * `ClusterError`.
 */
export async function keepSampling(
  history: History,
  monitoring: Pick<Monitoring, "liveBrokers" | "sample">,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const sample = async (nodeId: NodeId) =>
    [nodeId, await askNode(signal, (within) => monitoring.sample(nodeId, within))] as const;
  for (let intervalMs = firstIntervalMs; !signal.aborted; intervalMs = Math.min(2 * intervalMs, historyIntervalMs)) {
    const atMs = clock.monotonicMs();
    history.add(atMs, new Map(await Promise.all(monitoring.liveBrokers().map(sample))));
    // The interval starts after the responses. Otherwise the next sample could follow a late one at
    // once, and one batch in that millisecond would count as a huge rate.
    await sleep(clock, intervalMs, signal).catch(() => {});
  }
}
