// What a broker needs from the other brokers of its node, if the node runs several.
// packages/tools/local-cluster implements it.

import type { Broker } from "@varve/broker";
import type { LogStore } from "@varve/log";
import type { Logger } from "@varve/runtime";
import type { HttpListener, Observed } from "./observed.ts";
import type { ServerPorts } from "./server-ports.ts";

type Networks = Pick<ServerPorts, "tcp" | "loadNetwork">;

export interface ServingBroker {
  readonly broker: Pick<Broker, "api" | "image" | "incarnation" | "nextImage">;
  readonly logs: Pick<LogStore, "logs">;
  readonly logger: Logger;
}

export interface Siblings {
  /** The number of brokers on this node, including this one. They share the node's memory. */
  readonly brokerCount: number;
  /** Returns networks whose gateway listeners share their ports with the other brokers. */
  sharePorts(networks: Networks): Networks;
  /**
   * Replaces `serve` on a node with several brokers, so that the first broker serves the HTTP probes and metrics
   * of all.
   */
  serveHttp(
    address: string,
    observed: Observed,
    serve: (address: string, observed: Observed) => Promise<HttpListener>,
  ): Promise<HttpListener>;
  onServing(serving: ServingBroker): void;
  /**
   * Resolves once the gateways of all brokers on this node are drained; until then they may need this broker's
   * partitions. Call it once this broker's own are drained.
   */
  whenGatewaysDrained(): Promise<void>;
  /**
   * On a node's first broker, resolves once its other brokers have stopped. The first stops last, because they may
   * need its controller.
   */
  whenDependentsStopped(): Promise<void>;
}
