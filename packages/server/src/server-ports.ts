// The I/O that a server runs on: Node's or the simulator's.

import type { LocalFinding } from "@varve/broker";
import type { Gateway } from "@varve/gateway";
import type { CreateGrpcGateway } from "@varve/gateway-grpc";
import type { Mirrors } from "@varve/mirror";
import type {
  Hashing,
  HttpPost,
  Logger,
  MessageNetwork,
  ObjectStore,
  Ports,
  ServerTls,
  TcpNetwork,
} from "@varve/runtime";
import type { OidcLogins, VerifyToken } from "@varve/security";
import type { serveKafka } from "@varve/transport-kafka";
import type { ProtocolModules } from "./protocol-modules.ts";

/** The certificates, token checks and password that the security settings refer to, already loaded. */
export interface SecurityPorts {
  readonly hashing: Hashing;
  /** The TLS settings for the client and HTTP listeners, and for connections between nodes. */
  readonly tls?: { readonly clients: ServerTls; readonly cluster: ServerTls } | undefined;
  /** Verifies a client's token. Its `findings` tell health whether the issuer's keys can be loaded. */
  readonly verifyToken?: (VerifyToken & { readonly findings?: () => readonly LocalFinding[] }) | undefined;
  readonly oidc?: OidcLogins | undefined;
  readonly superUserPassword?: string | undefined;
  /** The logger for audit events. Defaults to the server's logger. */
  readonly auditLogger?: Logger | undefined;
}

export interface ServerPorts extends Omit<Ports, "network"> {
  /** Loads the gRPC network. It is lazy, because on Node it imports a library. */
  readonly loadNetwork: () => Promise<MessageNetwork>;
  readonly tcp: TcpNetwork;
  /** Sends HTTP POST requests. Without it, push subscriptions fail. */
  readonly post?: HttpPost | undefined;
  /** The hash functions for the gateways, on a node without `security`. */
  readonly hashing?: Hashing | undefined;
  /** The loaded certificates and secrets. Required with TLS or access control. */
  readonly security?: SecurityPorts | undefined;
  /** The store that `remote.storage.url` names. Without one, topics cannot be tiered. */
  readonly objectStore?: ObjectStore | undefined;
  /**
   * The Kafka protocol's module, imported on demand if absent. A simulation passes it in, since an import takes
   * real time.
   */
  readonly kafkaTransport?: { readonly serveKafka: typeof serveKafka } | undefined;
  /** The gateway module, imported on demand if absent. A simulation passes it in. */
  readonly gateway?: { readonly Gateway: typeof Gateway } | undefined;
  /** Creates the gRPC gateway; imported on demand if absent. A simulation passes it in. */
  readonly grpcGateway?: CreateGrpcGateway | undefined;
  /** The mirror module, imported on demand if absent. A simulation passes it in. */
  readonly mirror?: { readonly Mirrors: typeof Mirrors } | undefined;
  /**
   * The modules of all enabled protocols, which `loadProtocolModules` imports if absent. A simulation passes them
   * in.
   */
  readonly protocols?: ProtocolModules | undefined;
}
