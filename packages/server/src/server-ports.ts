// The I/O that a server runs on: Node's or the simulator's.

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

/** What the security settings refer to, already loaded. */
export interface SecurityPorts {
  readonly hashing: Hashing;
  /** For the client and HTTP listeners, and for connections between nodes. */
  readonly tls?: { readonly clients: ServerTls; readonly cluster: ServerTls } | undefined;
  readonly verifyToken?: VerifyToken | undefined;
  readonly oidc?: OidcLogins | undefined;
  readonly superUserPassword?: string | undefined;
  /** Defaults to the server's logger. */
  readonly auditLogger?: Logger | undefined;
}

export interface ServerPorts extends Omit<Ports, "network"> {
  /** Lazy, because on Node it imports a library. */
  readonly loadNetwork: () => Promise<MessageNetwork>;
  readonly tcp: TcpNetwork;
  /** Without it, push subscriptions fail. */
  readonly post?: HttpPost | undefined;
  /** For gateways, on a node without `security`. */
  readonly hashing?: Hashing | undefined;
  /** Required with TLS or access control. */
  readonly security?: SecurityPorts | undefined;
  /** The store that `remote.storage.url` names. Without one, topics cannot be tiered. */
  readonly objectStore?: ObjectStore | undefined;
  /** Imported on demand if absent. A simulation passes it in, since an import takes real time. */
  readonly kafkaTransport?: { readonly serveKafka: typeof serveKafka } | undefined;
  /** Like `kafkaTransport`. */
  readonly gateway?: { readonly Gateway: typeof Gateway } | undefined;
  /** Like `kafkaTransport`. */
  readonly grpcGateway?: CreateGrpcGateway | undefined;
  /** Like `kafkaTransport`. */
  readonly mirror?: { readonly Mirrors: typeof Mirrors } | undefined;
  /** Like `kafkaTransport`, for all enabled protocols. See `loadProtocolModules`. */
  readonly protocols?: ProtocolModules | undefined;
}
