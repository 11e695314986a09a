// Finds out when a socket has stopped reading the bytes that its HTTP/2 session gave it. The session
// writes to the socket's handle directly, so the socket emits no event for this.

import type { Socket } from "node:net";
import { writeQueueBytes } from "@varve/runtime/node";

const pollMs = 100;

/** Calls `done` once the writes so far have reached the kernel, or the socket has closed. */
export function afterPendingWrites(socket: Socket, done: () => void): void {
  let endBytes: number | undefined;
  const timer = setInterval(() => {
    // Not read earlier: the session may be about to write when one of its streams closes.
    endBytes ??= socket.bytesWritten;
    // If the queue's size is not known, only the socket's close ends the wait.
    const queuedBytes = writeQueueBytes(socket) ?? Number.POSITIVE_INFINITY;
    if (!socket.closed && socket.bytesWritten - queuedBytes < endBytes) return;
    clearInterval(timer);
    done();
  }, pollMs).unref();
}
