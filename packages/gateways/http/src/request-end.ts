// Watches how a request ends.

import type { ServerResponse } from "node:http";

/**
 * Calls back once when a request has ended. After an upgrade, or behind a pipelined request, only the socket
 * reports that.
 */
export function onRequestEnd(response: ServerResponse, callback: () => void): void {
  const { socket } = response.req;
  if (socket.destroyed || response.closed) return callback();
  let hasEnded = false;
  const end = () => {
    response.off("close", end);
    socket.off("close", end);
    // The socket closes its response from within its own event, whose listeners are already chosen.
    if (!hasEnded) callback();
    hasEnded = true;
  };
  response.on("close", end);
  socket.on("close", end);
}

/** Resolves with whether the whole response left the process before the connection closed. Call it before sending. */
export function whenSent(response: ServerResponse): Promise<boolean> {
  const { socket } = response.req;
  return new Promise((resolve) => {
    response.prependOnceListener("finish", () => resolve(!socket.destroyed && socket.errored === null));
    onRequestEnd(response, () => resolve(false));
  });
}
