// Watches how a request ends.

import type { ServerResponse } from "node:http";

/** Calls back once. After an upgrade, or behind a pipelined request, only the socket reports the end. */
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

/** Call it before sending. False means that the connection closed before the whole response had left the process. */
export function whenSent(response: ServerResponse): Promise<boolean> {
  const { socket } = response.req;
  return new Promise((resolve) => {
    response.prependOnceListener("finish", () => resolve(!socket.destroyed && socket.errored === null));
    onRequestEnd(response, () => resolve(false));
  });
}
