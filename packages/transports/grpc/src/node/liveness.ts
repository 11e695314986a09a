// Drops connections whose peer is silent. Any byte counts as a sign of life, because the acks of
// keepalive pings queue behind the data on a slow link.

import type { Socket } from "node:net";
import { repeatInBackground, tcpSocketOf, writeQueueBytes } from "@varve/runtime/node";

/**
 * The number of checks without input after which a peer counts as dead. Silence is counted in checks, not in time,
 * so that a stall of this process blames no peer.
 */
const quietChecksMax = 20;
/** The number of checks without input, or without output, after which a ping is sent. */
const checksPerPing = quietChecksMax / 2;

export interface Watched {
  /** Returns the connection's socket, or undefined once it is closed, which ends the watch. */
  socket(): Socket | undefined;
  /** Whether pings are being sent, so that a live peer cannot be silent. */
  isPinged(): boolean;
  /**
   * Sends a ping. It asks a silent peer for a sign of life, or gives one to a peer that has been sent nothing, whose
   * own ping may be waiting behind its data. Omitted if a library sends the pings.
   */
  ping?(): void;
  drop(): void;
}

export function watchLiveness(watched: Watched, silenceMsMax: number): void {
  let [read, written, queued, quietChecks, muteChecks] = [0, 0, 0, 0, 0];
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
    // The latest write may be almost a check old.
    muteChecks = watchedSocket.bytesWritten === written ? muteChecks + 1 : 1;
    [read, written, queued] = [socket.bytesRead, watchedSocket.bytesWritten, queuedNow];
    if (quietChecks === quietChecksMax) return watched.drop();
    if ((quietChecks === checksPerPing || muteChecks >= checksPerPing) && watched.isPinged()) {
      watched.ping?.();
      muteChecks = 0;
    }
  });
}
