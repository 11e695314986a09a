// Chooses the addresses that a broker gives to clients.

import type { AdvertisedAddresses } from "@varve/broker";
import { hostOf, isLoopback, isWildcard, replaceWildcard, type ServerConfig } from "@varve/model";
import type { Logger } from "@varve/runtime";

/** Names the entries of `kafka.listener`: "kafka", "kafka-2", and so on. */
export function kafkaListenerName(position: number): string {
  return position === 0 ? "kafka" : `kafka-${position + 1}`;
}

/**
 * Chooses the addresses that a broker advertises to clients. A wildcard host becomes the one that other nodes use.
 * Without such a host it stays, and each client gets the host that it connected to. The machine's own name would
 * break port forwarding.
 * @param bound the client listeners, with their real ports.
 * @param clusterAddress empty on a single node.
 */
export function advertisedAddresses(
  config: ServerConfig,
  bound: { readonly addresses: readonly string[]; readonly kafkaAddresses: readonly string[] },
  clusterAddress: string,
  logger: Logger,
): AdvertisedAddresses {
  const resolve = (key: "advertised.listener" | "advertised.kafka.listener", fallback: readonly string[]) =>
    (config[key].length === 0 ? fallback : config[key]).map((address) => {
      if (!isWildcard(hostOf(address) ?? "")) return address;
      const advertised = isLoopback(hostOf(clusterAddress) ?? "localhost")
        ? address
        : replaceWildcard(address, clusterAddress);
      logger.warn(`remote clients cannot dial a wildcard address; set ${key}`, { address, advertised });
      return advertised;
    });
  const listeners = resolve("advertised.kafka.listener", bound.kafkaAddresses).map((address, at) => ({
    name: kafkaListenerName(at),
    protocol: "kafka",
    security: config["tls.cert.file"] === "" ? "plaintext" : "tls",
    address,
  }));
  return { addresses: resolve("advertised.listener", bound.addresses), listeners, clusterAddress };
}
