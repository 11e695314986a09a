// Injects faults into partition leaders under load, for both process and container clusters.
// Another node must take over, and the victim must rejoin the ISR afterwards.

import type { NodeId } from "@varve/model";
import type { Load } from "./load.ts";

export interface Fault {
  /** A past participle for the output, such as "killed". */
  readonly name: string;
  /** The fault's name in the history. */
  readonly fault: string;
  readonly inject: (nodeId: NodeId) => Promise<void>;
  readonly heal: (nodeId: NodeId) => Promise<void>;
}

/** These timeouts only catch hangs. */
const progressMsMax = 60_000;
const healedMsMax = 90_000;
/** How long a fault continues after failover. */
const holdMs = 2_000;

/** @throws if there is no failover, or the node does not rejoin the ISR. */
export async function injectFaults(load: Load, faults: readonly Fault[], print: (line: string) => void): Promise<void> {
  await load.progress(progressMsMax);
  for (const [round, { name, fault, inject, heal }] of faults.entries()) {
    const nodeId = await load.leaderOf(round % 3);
    load.fault(fault, nodeId);
    const acked = load.acked;
    const startedMs = performance.now();
    await inject(nodeId);
    const gapMs = await load.progress(progressMsMax);
    await new Promise((resolve) => setTimeout(resolve, holdMs));
    const meanwhile = load.acked - acked;
    const endedMs = performance.now();
    await heal(nodeId);
    await load.healed(healedMsMax);
    const back = `in sync again ${seconds(performance.now() - endedMs)} after it`;
    print(
      `node ${nodeId} ${name} for ${seconds(endedMs - startedMs)}: all partitions written to after ${seconds(gapMs)}, ${meanwhile} records meanwhile, ${back}`,
    );
  }
}

function seconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(2)} s`;
}
