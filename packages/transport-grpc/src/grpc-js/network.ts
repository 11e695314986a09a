// Implements `MessageNetwork` on grpc-js. Import it lazily: grpc-js costs 40 ms and 20 MB to load.

import { logVerbosity, setLogVerbosity } from "@grpc/grpc-js";
import type {
  ConnectOptions,
  IncomingStream,
  ListenOptions,
  MessageListener,
  MessageNetwork,
  StreamEvents,
  StreamStatus,
} from "@varve/runtime";
import { GrpcConnection } from "./connection.ts";
import { GrpcListener } from "./listener.ts";
import { connectMsMaxDefault, flushStallMsMaxDefault, receiveWindowBytesDefault } from "./settings.ts";

export interface GrpcNetworkOptions {
  /** HTTP/2 receive window of a bulk stream. Raise it for links with a high bandwidth-delay product. */
  readonly receiveWindowBytes?: number;
  /** Connect timeout. */
  readonly connectMsMax?: number;
  /** How long a client may read nothing from a finished stream before it is reset. */
  readonly flushStallMsMax?: number;
}

export interface GrpcNetwork extends MessageNetwork {
  /** Inbound connections that acked the larger receive window. Zero under load means slow uploads. */
  readonly widenedConnections: number;
}

export function grpcNetwork(options: GrpcNetworkOptions = {}): GrpcNetwork {
  const {
    receiveWindowBytes = receiveWindowBytesDefault,
    connectMsMax = connectMsMaxDefault,
    flushStallMsMax = flushStallMsMaxDefault,
  } = options;
  let widened = 0;
  const onWidened = () => {
    widened += 1;
  };
  return {
    get widenedConnections() {
      return widened;
    },
    listen(listening: ListenOptions, accept: (stream: IncomingStream) => StreamEvents | StreamStatus): Promise<MessageListener> {
      // grpc-js prints a taken port to the console, which a server reports itself. The setting is
      // process-wide, so clients and listeners on a free port, which run inside applications, leave it.
      if (!listening.address.endsWith(":0")) setLogVerbosity(logVerbosity.NONE);
      return GrpcListener.bind(listening, accept, { receiveWindowBytes, onWidened, flushStallMsMax });
    },
    connect: (address: string, connecting: ConnectOptions) => new GrpcConnection(address, connecting, receiveWindowBytes, connectMsMax),
  };
}
