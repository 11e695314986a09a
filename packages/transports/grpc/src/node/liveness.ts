// Drops connections whose peer is silent. Any byte counts as a sign of life, because the acks of
// keepalive pings queue behind the data on a slow link.

import type { Socket } from "node:net";
import { repeatInBackground, tcpSocketOf, writeQueueBytes } from "@varve/runtime/node";

/**
 * The number of checks without input after which a peer counts as dead. Silence is counted in checks, not in time,
 * so that a stall of this process blames no peer.
 */
const quietChecksMax = 20;

export interface Watched {
  /** Returns the connection's socket, or undefined once it is closed, which ends the watch. */
  socket(): Socket | undefined;
  /** Whether pings are being sent, so that a live peer cannot be silent. */
  isPinged(): boolean;
  /** Sends a ping, twice per timeout. Omitted if a library sends them. */
  ping?(): void;
  drop(): void;
}

export function watchLiveness(watched: Watched, silenceMsMax: number): void {
  let [read, queued, quietChecks, checks] = [0, 0, 0, 0];
  const timer = repeatInBackground(silenceMsMax / quietChecksMax, () => {
    const watchedSocket = watched.socket();
    if (watchedSocket === undefined) return timer.cancel();
    // A TLS socket's counters move only by whole records and whole writes.
    const socket = tcpSocketOf(watchedSocket);
    // A ping waits behind a blocked write, and node:http2 then reads nothing.
    // The write advances only if the peer acks.
    const queuedNow = writeQueueBytes(socket) ?? 0;
    if (socket.bytesRead !== read || (queued > 0 && queuedNow !== queued)) quietChecks = 0;
    else if (watched.isPinged()) quietChecks += 1;
    [read, queued] = [socket.bytesRead, queuedNow];
    checks += 1;
    if (quietChecks === quietChecksMax) watched.drop();
    else if (checks % (quietChecksMax / 2) === 0 && watched.isPinged()) watched.ping?.();
  });
}
