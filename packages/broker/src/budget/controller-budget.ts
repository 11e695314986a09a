// The memory budget of a node that is only a controller. Its one owner is the metadata.

import type { NodeApi } from "@varve/api";
import type { LocalFinding } from "../health/health-sources.ts";
import type { WaitingFindingsOptions } from "../health/waiting-findings.ts";
import { MemoryMonitor, type MemoryMonitorOptions } from "./memory-monitor.ts";
import { type MetadataChanges, MetadataMemory, type MetadataMemoryOptions } from "./metadata-memory.ts";

export type ControllerBudgetOptions = Omit<MemoryMonitorOptions, "role" | "peers"> &
  Pick<MetadataMemoryOptions, "controller" | "settings">;

export interface ControllerBudget extends Pick<NodeApi, "healthFindings"> {
  /** The controller's calls, which now reject what the node has no memory for. */
  readonly changes: MetadataChanges;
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
  return { changes, healthFindings };
}

/** A broker's source of health: the findings of the active controller, unless that is a broker and reports its own. */
export async function controllerBudgetFindings(
  {
    connect,
    controllers,
    link,
    metadata,
  }: Pick<WaitingFindingsOptions, "connect" | "controllers" | "link" | "metadata">,
  signal: AbortSignal,
): Promise<readonly LocalFinding[]> {
  const active = controllers.find(({ nodeId }) => nodeId === link.likelyId);
  if (active === undefined || metadata.image.brokers.has(active.nodeId)) return [];
  const connection = connect(active.address, active.nodeId);
  const findings = await connection.node.healthFindings(signal).finally(() => void connection.close());
  // A node whose broker is not registered responds with all of that broker's findings.
  return findings.filter(({ kind }) => kind === "memory-budget" || kind === "largest-holders");
}
