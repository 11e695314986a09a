// The message network over grpc-js. It decides nothing: settings.ts says what grpc-js is told, the rest carries bytes and ends.
// Loading it loads grpc-js (40 ms, 20 MB), so everything but a process that serves or calls loads it late.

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
import { connectMsMaxDefault, receiveWindowBytesDefault, untakenMsMaxDefault } from "./settings.ts";

export interface GrpcNetworkOptions {
  /** How much may be on the way to us in one stream of bulk bytes: bandwidth times round trip, for a long way more than the default. */
  readonly receiveWindowBytes?: number;
  /** How long a peer may take to take up a connection. */
  readonly connectMsMax?: number;
  /** How long a caller may take nothing of what a stream still holds for it once that is finished. */
  readonly untakenMsMax?: number;
}

export interface GrpcNetwork extends MessageNetwork {
  /** How many connections with bulk methods came in and confirmed a wide receive window: 0 under load says that uploads crawl. */
  readonly widenedConnections: number;
}

export function grpcNetwork(options: GrpcNetworkOptions = {}): GrpcNetwork {
  const {
    receiveWindowBytes = receiveWindowBytesDefault,
    connectMsMax = connectMsMaxDefault,
    untakenMsMax = untakenMsMaxDefault,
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
      return GrpcListener.bind(listening, accept, { receiveWindowBytes, onWidened, untakenMsMax });
    },
    connect: (address: string, connecting: ConnectOptions) => new GrpcConnection(address, connecting, receiveWindowBytes, connectMsMax),
  };
}
