// How many connections the listeners may accept before the node runs out of file descriptors.

import { enabledProtocols, type ServerConfig } from "@varve/model";
import type { ServerPorts } from "./server-ports.ts";

/** 0 for listeners that are off. The log leaves a file descriptor for each connection. */
export interface ConnectionLimits {
  /** Of all protocol gateways together. */
  readonly gateways: number;
  readonly kafka: number;
}

/** Of the descriptors that are left. The rest is for the log and the other listeners. */
const descriptorShare = 0.8;
/** That rest is at least this many, or half of a lower limit. */
const otherDescriptorsMin = 640;

export function connectionLimits(config: ServerConfig, { disk }: Pick<ServerPorts, "disk">): ConnectionLimits {
  const limit = disk.descriptorLimit?.() ?? Number.POSITIVE_INFINITY;
  const gateways = enabledProtocols(config).length === 0 ? 0 : affordable(config["gateway.connections"], limit);
  const kafka = config["kafka.listener"].length === 0 ? 0 : affordable(config.connections, limit - gateways);
  return { gateways, kafka };
}

function affordable(configured: number, descriptors: number): number {
  const share = Math.min(descriptors * descriptorShare, Math.max(descriptors / 2, descriptors - otherDescriptorsMin));
  return Math.min(configured, Math.floor(share));
}
