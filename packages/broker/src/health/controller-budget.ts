// The memory budget of a node that is only a controller. Its one owner is the metadata.

import type { MemoryReport, NodeApi } from "@varve/api";
import { MemoryMonitor, type MemoryMonitorOptions } from "../budget/memory-monitor.ts";
import { type MetadataChanges, MetadataMemory, type MetadataMemoryOptions } from "../budget/metadata-memory.ts";
import { gather, type LocalFinding, sourceMsMax } from "../health-sources.ts";
import type { WaitingFindingsOptions } from "./waiting-findings.ts";

/** One controller that is down must not cost the findings of the others. */
const findingsWaitMsMax = 0.9 * sourceMsMax;

export type ControllerBudgetOptions = Omit<MemoryMonitorOptions, "role" | "peers" | "controllerIds"> &
  Pick<MetadataMemoryOptions, "controller" | "settings">;

export interface ControllerBudget extends Pick<NodeApi, "healthFindings"> {
  /** The controller's calls, which now reject what the node has no memory for. */
  readonly changes: MetadataChanges;
  /** This node's response to `NodeApi.exchangeMemory`. */
  exchangeMemory(): MemoryReport;
}

export function startControllerBudget(options: ControllerBudgetOptions): ControllerBudget {
  const monitor = new MemoryMonitor({ ...options, role: "controller" });
  const admission = new MetadataMemory({ ...options, memory: monitor.budget });
  monitor.start();
  const { alterConfigs, alterSettings, alterUsers, createAcls } = admission;
  const changes: MetadataChanges = {
    alterConfigs,
    alterSettings,
    alterUsers,
    createAcls,
    createTopics: (...call) => admission.createTopics(...call),
    createPartitions: (...call) => admission.createPartitions(...call),
  };
  const healthFindings = async () =>
    (await monitor.findings()).map((finding) => ({ ...finding, brokerId: options.nodeId }));
  return { changes, healthFindings, exchangeMemory: () => monitor.budget.current.report };
}

/** A broker's source of health: the findings of the controllers that are not brokers, which report their own. */
export function controllerBudgetFindings(
  {
    clock,
    connect,
    controllers,
    metadata,
  }: Pick<WaitingFindingsOptions, "clock" | "connect" | "controllers" | "metadata">,
  signal: AbortSignal,
): Promise<readonly LocalFinding[]> {
  const apart = controllers.filter(({ nodeId }) => !metadata.image.brokers.has(nodeId));
  return gather(clock, findingsWaitMsMax, signal, apart, async ({ address, nodeId }, within) => {
    const connection = connect(address, nodeId);
    const findings = await connection.node.healthFindings(within).finally(() => void connection.close());
    // A node whose broker is not registered responds with all of that broker's findings.
    return findings.filter(({ kind }) => kind === "memory-budget" || kind === "largest-holders");
  });
}
