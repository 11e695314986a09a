// Lets an HTTP/1.0 client, such as nginx with its defaults, see that a download has failed. That
// version has no chunks, so a body that ends with a normal close looks complete (RFC 9112, 6.3).

import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { tcpSocketOf } from "@varve/runtime/node";

/** A fatal TLS internal_error alert (RFC 8446, 6). It is not encrypted, so a client that cannot read it fails too. */
const tlsAlert = Uint8Array.of(21, 3, 3, 0, 2, 2, 80);
/** How long the alert waits for the TLS records before it. */
const flushMsMax = 2_000;

/** Turns any close before the end of the body into an error of the connection. */
export function failIfCutShort(response: ServerResponse): void {
  const { socket, httpVersion } = response.req;
  if (httpVersion !== "1.0") return;
  const { destroy } = socket;
  const restore = () => {
    socket.destroy = destroy;
  };
  response.prependOnceListener("finish", restore);
  socket.destroy = (error) => {
    restore();
    const tcp = tcpSocketOf(socket);
    if (tcp.destroyed || !socket.writable) return socket.destroy(error);
    if (tcp === socket) return socket.resetAndDestroy();
    // Under TLS, nginx takes even a reset for a normal end.
    const fail = () => {
      clearTimeout(timer);
      if (socket.destroyed || tcp.destroyed) return;
      if (socket.writableLength > 0 || !sendAlert(tcp)) tcp.resetAndDestroy();
      socket.destroy(error);
    };
    const timer = setTimeout(fail, flushMsMax);
    socket.write("", () => setImmediate(fail));
    return socket;
  };
}

/**
 * Writes a TLS alert straight to the TCP socket, since Node has no API for that.
 * @returns whether the kernel took it at once.
 */
function sendAlert(tcp: Socket): boolean {
  tcp.write(tlsAlert);
  return tcp.writableLength === 0;
}
