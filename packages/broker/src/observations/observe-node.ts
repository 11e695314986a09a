// Collects the observations that a heartbeat carries. See docs/decisions/0064-degraded-nodes.md.

import type { NodeObservations } from "@varve/api";
import type { LogStore } from "@varve/log";
import type { PeerMonitor } from "./peer-monitor.ts";
import type { ResourceMonitor } from "./resource-monitor.ts";
import type { StallMonitor } from "./stall-monitor.ts";

export interface Observers {
  readonly logs: Pick<LogStore, "commitTotals">;
  readonly stallMonitor: StallMonitor;
  readonly resourceMonitor: ResourceMonitor;
  readonly peerMonitor: PeerMonitor;
  /**
   * Returns this node's wall clock minus that of most other nodes, or undefined while the error is tolerable or
   * unknown.
   */
  readonly clockErrorMs: (() => number | undefined) | undefined;
}

export function observeNode(observers: Observers): NodeObservations {
  const { logs, stallMonitor, resourceMonitor, peerMonitor } = observers;
  const { pendingMs, isStalled } = logs.commitTotals;
  const clockErrorMs = observers.clockErrorMs?.();
  // Hung reads can fill the thread pool and so block fsyncs, or the reverse, so both are named.
  const stalls = [isStalled && `an fsync has been pending for ${Math.round(pendingMs / 1_000)} s`, stallMonitor.stall];
  return {
    ...resourceMonitor.observations,
    ...peerMonitor.observations,
    pendingCommitMs: Math.round(pendingMs),
    stall: stalls.filter(Boolean).join(", and ") || undefined,
    clockErrorMs: clockErrorMs === undefined ? undefined : Math.round(clockErrorMs),
  };
}
