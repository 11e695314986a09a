// How many connections the listeners may accept before the node runs out of file descriptors.

import { enabledProtocols, type ServerConfig } from "@varve/model";
import type { ServerPorts } from "./server-ports.ts";

/**
 * The most connections that the gateway and Kafka listeners accept; 0 for listeners that are off. The log leaves a
 * file descriptor for each.
 */
export interface ConnectionLimits {
  /** The most connections of all protocol gateways together. */
  readonly gateways: number;
  readonly kafka: number;
}

/**
 * The largest fraction of the remaining file descriptors that one kind of listener may use. The rest is for the
 * log and the other listeners.
 */
const descriptorShare = 0.8;
/**
 * The file descriptors that one kind of listener must leave to the log and the other listeners: this many, or half
 * of a lower limit.
 */
const otherDescriptorsMin = 640;

export function connectionLimits(config: ServerConfig, { disk }: Pick<ServerPorts, "disk">): ConnectionLimits {
  const limit = disk.descriptorLimit?.() ?? Number.POSITIVE_INFINITY;
  const gateways = enabledProtocols(config).length === 0 ? 0 : affordable(config["gateway.connections"], limit);
  const kafka = config["kafka.listener"].length === 0 ? 0 : affordable(config.connections, limit - gateways);
  return { gateways, kafka };
}

/** How the process's descriptors are divided between sockets and the log. */
export interface DescriptorBudget {
  /** The file descriptors reserved for connections. The log gets a share of the rest. */
  readonly promised: number;
  /** The most sockets of all client listeners together: gRPC, Kafka, HTTP and the protocol gateways. */
  readonly clientSocketsMax: number;
  /** The most sockets of the cluster listener (used by other nodes) that may be open without a call in progress. */
  readonly idlePeerSocketsMax: number;
}

/** The descriptors that the log leaves to the runtime, the journal and the metadata store. */
const runtimeDescriptors = 64;
/**
 * The sockets allowed even under a tiny file descriptor limit: this many client sockets beyond the reserved ones,
 * and this many idle sockets of other nodes.
 */
const socketsMin = 16;

export function descriptorBudget(config: ServerConfig, ports: Pick<ServerPorts, "disk">): DescriptorBudget {
  const limit = ports.disk.descriptorLimit?.() ?? Number.POSITIVE_INFINITY;
  const { gateways, kafka } = connectionLimits(config, ports);
  const promised = Math.max(gateways + kafka, Math.min(config.connections, Math.floor(limit / 2)));
  // The log takes five eighths of the rest. A last sixteenth stays for probes, busy peers and outgoing connections.
  const share = (divisor: number) =>
    Math.max(socketsMin, Math.floor((limit - runtimeDescriptors - promised) / divisor));
  return { promised, clientSocketsMax: promised + share(4), idlePeerSocketsMax: share(16) };
}

function affordable(configured: number, descriptors: number): number {
  const share = Math.min(descriptors * descriptorShare, Math.max(descriptors / 2, descriptors - otherDescriptorsMin));
  return Math.min(configured, Math.floor(share));
}
