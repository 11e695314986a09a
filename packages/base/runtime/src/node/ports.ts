// Assembles the Node ports, except the message network, which transport-grpc provides.

import { resolve } from "node:path";
import type { Compression } from "@varve/model";
import type { Logger } from "../logger.ts";
import type { Metrics } from "../metrics.ts";
import type { Ports } from "../ports.ts";
import type { TcpNetwork } from "../tcp.ts";
import { nodeClock } from "./clock.ts";
import type { DataPath } from "./data-path.ts";
import { nodeDisk } from "./disk.ts";
import { nodeEntropy } from "./entropy.ts";
import { relaySignalsIfNeeded } from "./signal-relays.ts";
import { reuseSlabs } from "./slab-reuse.ts";
import { nodeStores } from "./store.ts";
import { nodeTcp } from "./tcp.ts";

export interface NodePortsOptions {
  /** The data directory, which is created if it is missing. */
  readonly dataFolder: string;
  readonly compression: Compression;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Selects native or portable I/O. Portable if omitted. */
  readonly dataPath?: DataPath;
  /** Work to run on this thread while LevelDB opens on another. */
  readonly whileStoreOpens?: () => void;
}

/**
 * Assembles a server's clock, disk and other I/O on Node, except the gRPC network.
 * @throws {DiskError} if the data directory cannot be created.
 */
export function nodePorts(options: NodePortsOptions): Omit<Ports, "network"> & { readonly tcp: TcpNetwork } {
  const { dataFolder, compression, logger, metrics, whileStoreOpens } = options;
  relaySignalsIfNeeded();
  reuseSlabs();
  return {
    clock: nodeClock,
    entropy: nodeEntropy(),
    disk: nodeDisk(dataFolder, options.dataPath),
    openStore: nodeStores(resolve(dataFolder), whileStoreOpens),
    tcp: nodeTcp,
    compression,
    logger,
    metrics,
  };
}
