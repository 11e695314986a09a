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
  /** Including this one. They share the node's memory. */
  readonly brokerCount: number;
  /** Returns networks whose gateway listeners share their ports with the other brokers. */
  sharePorts(networks: Networks): Networks;
  /** Takes the place of `serve`: the first broker serves the probes and metrics of all. */
  serveHttp(
    address: string,
    observed: Observed,
    serve: (address: string, observed: Observed) => Promise<HttpListener>,
  ): Promise<HttpListener>;
  onServing(serving: ServingBroker): void;
  /** Call once this broker's gateways are drained. The others' may need its partitions until this resolves. */
  whenGatewaysDrained(): Promise<void>;
  /** The first broker stops last, because the others may need its controller. */
  whenDependentsStopped(): Promise<void>;
}
