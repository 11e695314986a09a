// The controller's API as other nodes reach it.

import type { ControllerApi } from "@varve/api";
import { startControllerBudget } from "@varve/broker";
import type { Controller } from "@varve/controller";
import type { ServerConfig } from "@varve/model";
import type { ServerHooks } from "./contract.ts";
import type { ServerPorts } from "./server-ports.ts";

/** On a node that is also a broker, the broker's memory budget counts the metadata. Any other gets its own. */
export function servedControllerApi(
  controller: Controller,
  config: ServerConfig,
  { clock, logger, metrics }: ServerPorts,
  { memoryCapacity }: ServerHooks,
  closeSignal: AbortSignal,
): ControllerApi {
  if (config.roles.includes("broker") || memoryCapacity === undefined) return controller.api;
  const admitted = startControllerBudget({
    nodeId: config["node.id"],
    clock,
    logger,
    metrics,
    closeSignal,
    capacity: memoryCapacity,
    metadata: controller,
    controller: controller.api,
    settings: config,
  });
  return { ...controller.api, ...admitted };
}
