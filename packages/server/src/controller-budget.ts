// Gives a node that is only a controller its memory budget.

import { type ControllerBudget, startControllerBudget } from "@varve/broker";
import type { Controller } from "@varve/controller";
import type { ServerConfig } from "@varve/model";
import type { ServerHooks } from "./contract.ts";
import type { ServerPorts } from "./server-ports.ts";

/**
 * Returns the memory budget for a controller's metadata. On a node that is also a broker, the broker's budget
 * counts the metadata; any other node gets its own.
 */
export function controllerBudgetOf(
  controller: Controller,
  config: ServerConfig,
  { clock, logger, metrics }: ServerPorts,
  { memoryCapacity, heapGauge }: ServerHooks,
  closeSignal: AbortSignal,
): ControllerBudget | undefined {
  if (config.roles.includes("broker") || memoryCapacity === undefined) return undefined;
  return startControllerBudget({
    nodeId: config["node.id"],
    clock,
    logger,
    metrics,
    closeSignal,
    capacity: memoryCapacity,
    heapGauge,
    metadata: controller,
    controller: controller.api,
    settings: config,
  });
}
