// Chooses the addresses that a broker gives to clients.

import { hostOf, isLoopback, isWildcard, replaceWildcard, type ServerConfig } from "@varve/model";
import type { Logger } from "@varve/runtime";

/**
 * A wildcard host becomes the one that other nodes use. Without such a host it stays, and the SDK
 * substitutes the host that it dialled. The machine's own name would break port forwarding.
 * @param bound the client listeners, with their real ports.
 * @param clusterAddress empty on a single node.
 */
export function advertisedAddresses(
  config: ServerConfig,
  bound: readonly string[],
  clusterAddress: string,
  logger: Logger,
): readonly string[] {
  const configured = config["advertised.listener"].length === 0 ? bound : config["advertised.listener"];
  return configured.map((address) => {
    if (!isWildcard(hostOf(address) ?? "")) return address;
    const advertised = isLoopback(hostOf(clusterAddress) ?? "localhost") ? address : replaceWildcard(address, clusterAddress);
    logger.warn("remote clients cannot dial a wildcard address; set advertised.listener", { address, advertised });
    return advertised;
  });
}
