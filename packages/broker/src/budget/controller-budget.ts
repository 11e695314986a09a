// The memory budget of a node that is only a controller. Its one owner is the metadata.

import { MemoryMonitor, type MemoryMonitorOptions } from "./memory-monitor.ts";
import { type MetadataChanges, MetadataMemory, type MetadataMemoryOptions } from "./metadata-memory.ts";

export type ControllerBudgetOptions = Omit<MemoryMonitorOptions, "role" | "peers"> &
  Pick<MetadataMemoryOptions, "controller" | "settings">;

/** @returns the controller's calls, which now reject what the node has no memory for. */
export function startControllerBudget(options: ControllerBudgetOptions): MetadataChanges {
  const monitor = new MemoryMonitor({ ...options, role: "controller" });
  const admission = new MetadataMemory({ ...options, memory: monitor.budget });
  monitor.start();
  const { alterConfigs, alterSettings, alterUsers, createAcls } = admission;
  return {
    alterConfigs,
    alterSettings,
    alterUsers,
    createAcls,
    createTopics: (...call) => admission.createTopics(...call),
    createPartitions: (...call) => admission.createPartitions(...call),
  };
}
