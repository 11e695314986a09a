// The I/O that a server runs on: Node's or the simulator's.

import type { MessageNetwork, Ports, TcpNetwork } from "@varve/runtime";
import type { serveKafka } from "@varve/transport-kafka";

export interface ServerPorts extends Omit<Ports, "network"> {
  /** Lazy, because on Node it imports a library. */
  readonly loadNetwork: () => Promise<MessageNetwork>;
  readonly tcp: TcpNetwork;
  /** Imported on demand if absent. A simulation passes it in, since an import takes real time. */
  readonly kafkaTransport?: { readonly serveKafka: typeof serveKafka } | undefined;
}
