// What the parts of a logged-in connection share.

import type { BusCaller, FairPool, Gateway, GatewayPorts, SubscriptionAccount } from "@varve/gateway";
import type { Exchanges, HostSession } from "@varve/gateway-exchanges";
import type { Connection } from "@varve/listener";
import type { Version } from "./codec.ts";
import type { HostHeaders } from "./host-header.ts";
import type { Steps } from "./steps.ts";

/** The state and services that the STOMP connections of one node share. */
export interface StompNode {
  readonly ports: GatewayPorts;
  readonly exchanges: Exchanges;
  readonly ignoredOptions: Gateway["ignoredOptions"];
  /** The value of the `server` header, by which clients learn the broker's name. */
  readonly server: string;
  readonly hostHeaders: HostHeaders;
  readonly transactionMemory: FairPool;
  readonly subscriptionMemory: FairPool;
}

export interface Client {
  readonly node: StompNode;
  readonly connection: Connection;
  readonly caller: BusCaller;
  readonly host: HostSession;
  readonly account: SubscriptionAccount;
  readonly steps: Steps;
  readonly version: Version;
  /** The connection's random id, with which every message id starts. */
  readonly id: string;
  readonly output: {
    /**
     * Whether the client can receive messages. False while it is behind with reading, and once the connection is
     * ending.
     */
    readonly takesMessages: boolean;
    send(frame: Uint8Array): void;
    /** Sends ERROR after the receipts that are due, and closes. */
    failLater(error: unknown): void;
  };
}
