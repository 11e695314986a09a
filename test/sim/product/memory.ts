// The memory budget in a product seed: its size, its reports, and the check of its estimates.

import { ledgerLimits, queueLimits } from "@varve/coordinators";
import { type MemoryOwner, memoryOwners, memoryReporting } from "@varve/runtime";
import { scaled } from "../scaled-limits.ts";
import type { SupervisedServer } from "../supervised-server.ts";

/** The workloads stay well below it, so a rejection or a finding is a failure. */
export const usualBudgetBytes = 67_108_864;

/** Makes a broker report to its successors whenever it leads any state, until the result is disposed. */
export function reportAllState(): Disposable {
  return scaled(memoryReporting, { ledBytesMin: 1 });
}

/** Makes queues and their coordinators spill all their state to disk, until the result is disposed. */
export function spillAllQueues(): Disposable {
  return scaled(queueLimits, { residentBytesMax: 0, cachedScratchPagesMax: 1 });
}

/** Makes coordinators load nearly all job results in the background, until the result is disposed. */
export function deferAllResults(): Disposable {
  return scaled(ledgerLimits, { promptLoadBytes: 1_024 });
}

/** The sum of one owner's estimates on the servers that are up. */
export function estimateOf(owner: MemoryOwner, servers: readonly SupervisedServer[]): number {
  return servers.reduce(
    (sum, { ports }) => sum + (ports?.metrics.value("varve_memory_state_bytes", { owner }) ?? 0),
    0,
  );
}

/** An estimate is a running sum, which turns negative or NaN if it subtracts what it never added. */
export function invalidEstimates(servers: readonly SupervisedServer[]): string[] {
  return servers.flatMap((server) =>
    memoryOwners.flatMap((owner) => {
      const bytes = estimateOf(owner, [server]);
      return bytes >= 0 ? [] : `${server.name} estimates the memory of ${owner} at ${bytes} bytes`;
    }),
  );
}
