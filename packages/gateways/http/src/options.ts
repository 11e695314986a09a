// What a server gives its HTTP gateway.

import type { Gateway } from "@varve/gateway";
import type { ConnectionHost } from "@varve/listener";
import type { ProtocolName, ServerConfig } from "@varve/model";
import type { ServerTls } from "@varve/runtime";
import type { Gatekeeper, OidcLogins } from "@varve/security";
import type { Monitoring } from "./monitoring/contract.ts";

export interface HttpGatewayOptions {
  /** The address to listen on, as `host:port`. Port 0 picks a free one. */
  readonly address: string;
  readonly gateway: Gateway;
  readonly gatekeeper: Gatekeeper<unknown>;
  readonly accessControl: ServerConfig["access.control"];
  /** The user names in this node's `super.users`. */
  readonly superUsers: readonly string[];
  readonly monitoring: Monitoring;
  readonly tls: ServerTls | undefined;
  /** The client for console logins through OpenID Connect, if they are configured. */
  readonly oidc?: OidcLogins | undefined;
  /** This node's host names, besides IP addresses and localhost. */
  readonly allowedHosts: readonly string[];
  readonly allowedOrigins: readonly string[];
  /** The IP addresses and CIDR ranges of the proxies whose forwarding headers are trusted. */
  readonly trustedProxies: readonly string[];
  /** The enabled protocol gateways. Those with a WebSocket path are served on this port too. */
  readonly protocols?:
    | {
        readonly host: Pick<ConnectionHost, "acceptWebSocket">;
        readonly addresses: { readonly [Name in ProtocolName]?: string };
      }
    | undefined;
}
