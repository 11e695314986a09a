// Drops connections whose peer is silent. grpc-js sends the keepalive pings, but its own timeout
// counts only their acks, which queue behind the data on a slow link. Here any byte counts.

import type { Socket } from "node:net";
import { type ChannelCredentials, credentials } from "@grpc/grpc-js";

/** Silence is counted in checks, not in time, so that a stall of this process blames no peer. */
const quietChecksMax = 20;

interface SocketInternals {
  readonly _handle?: { readonly writeQueueSize?: number } | null;
}

export interface Watched {
  /** Undefined once the connection is closed, which ends the watch. */
  socket(): Socket | undefined;
  /** Whether pings are being sent, so that a live peer cannot be silent. */
  isPinged(): boolean;
  drop(): void;
}

export function watchLiveness(watched: Watched, silenceMsMax: number): void {
  let [read, queued, quietChecks] = [0, 0, 0];
  const timer = setInterval(() => {
    const socket = watched.socket();
    if (socket === undefined) return clearInterval(timer);
    // Node's HTTP/2 reads nothing while a write is blocked. The write advances only if the peer acks.
    const queuedNow = (socket as SocketInternals)._handle?.writeQueueSize ?? 0;
    if (socket.bytesRead !== read || (queued > 0 && queuedNow !== queued)) quietChecks = 0;
    else if (watched.isPinged()) quietChecks += 1;
    [read, queued] = [socket.bytesRead, queuedNow];
    if (quietChecks === quietChecksMax) watched.drop();
  }, silenceMsMax / quietChecksMax);
  timer.unref();
}

/** Plaintext credentials that report each new socket: grpc-js shows a channel's sockets invalidTopicId else. */
export function observingCredentials(onSocket: (socket: Socket) => void): ChannelCredentials {
  const plain = credentials.createInsecure();
  const createConnector = plain._createSecureConnector.bind(plain);
  plain._createSecureConnector = (...args) => {
    const connector = createConnector(...args);
    const connect = connector.connect.bind(connector);
    connector.connect = (socket) => {
      onSocket(socket);
      return connect(socket);
    };
    return connector;
  };
  return plain;
}
