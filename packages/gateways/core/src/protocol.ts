// What a node gives to a protocol's gateway when it starts.

import type { Catalog } from "@varve/api";
import type { ProtocolServer } from "@varve/listener";
import type { ServerConfig } from "@varve/model";
import type { Gateway } from "./gateway.ts";
import type { LocalBroker } from "./local-broker.ts";

export interface ProtocolContext {
  readonly gateway: Gateway;
  readonly config: ServerConfig;
  readonly catalog: Catalog;
  readonly broker: LocalBroker;
  readonly clusterId: string;
  /** The release that the node reports. */
  readonly version: string;
}

/** Starts a protocol's gateway. Each gateway package exports one as `start`. It must not wait for the cluster. */
export type StartProtocol = (context: ProtocolContext) => ProtocolServer;
