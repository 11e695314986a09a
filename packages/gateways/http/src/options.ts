// What a server gives its HTTP gateway.

import type { Gateway } from "@varve/gateway";
import type { ServerConfig } from "@varve/model";
import type { ServerTls } from "@varve/runtime";
import type { Gatekeeper } from "@varve/security";
import type { Monitoring } from "./monitoring/contract.ts";

export interface HttpGatewayOptions {
  /** `host:port`; port 0 picks a free one. */
  readonly address: string;
  readonly gateway: Gateway;
  readonly gatekeeper: Gatekeeper<unknown>;
  readonly accessControl: ServerConfig["access.control"];
  /** The user names in this node's `super.users`. */
  readonly superUsers: readonly string[];
  readonly monitoring: Monitoring;
  readonly tls: ServerTls | undefined;
  /** This node's host names, besides IP addresses and localhost. */
  readonly allowedHosts: readonly string[];
  readonly allowedOrigins: readonly string[];
  /** IP addresses and CIDR ranges. */
  readonly trustedProxies: readonly string[];
}
