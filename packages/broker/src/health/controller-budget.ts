// The memory budget of a node that is only a controller. The metadata is the only state that it counts.

import type { MemoryReport, NodeApi } from "@varve/api";
import { MemoryMonitor, type MemoryMonitorOptions } from "../budget/memory-monitor.ts";
import { type MetadataChanges, MetadataMemory, type MetadataMemoryOptions } from "../budget/metadata-memory.ts";
import { gather, type LocalFinding, sourceMsMax } from "../health-sources.ts";
import type { WaitingFindingsOptions } from "./waiting-findings.ts";

/**
 * How long a broker waits for each controller's health findings, so that one that is down does not cost the
 * others' findings.
 */
const findingsWaitMsMax = 0.9 * sourceMsMax;

export type ControllerBudgetOptions = Omit<MemoryMonitorOptions, "role" | "peers" | "link" | "controllerIds"> &
  Pick<MetadataMemoryOptions, "controller" | "settings">;

export interface ControllerBudget extends Pick<NodeApi, "healthFindings"> {
  /** The controller calls that enlarge the metadata, wrapped to reject what this node has no memory for. */
  readonly changes: MetadataChanges;
  /** Returns this node's memory report, as the response to `NodeApi.exchangeMemory`. */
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

/**
 * Collects the health findings of the nodes that are only controllers. A node that is also a broker reports its
 * own.
 */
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
