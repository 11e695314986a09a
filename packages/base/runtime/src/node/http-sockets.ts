// Lets a listener see each connection before node:http does, to put a TLS handshake first.
// An `https.Server` could not also serve plaintext.

import { once } from "node:events";
import type { Server as HttpServer, IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server, type Socket } from "node:net";
import { hasNativeHttpServer } from "./engine.ts";

export interface HttpSockets {
  /** Starts HTTP on a connection. */
  serve(socket: Socket): void;
  /**
   * Binds the address, and returns the server that holds the port.
   * @throws if the address is in use.
   */
  listen(address: { readonly host: string | undefined; readonly port: number }): Promise<Server>;
}

/** Removes the server's own handler of "connection". The caller handles that event, and passes sockets to `serve`. */
export function interceptHttpSockets(server: HttpServer): HttpSockets {
  const handlers = server.listeners("connection");
  server.removeAllListeners("connection");
  let watch: ((socket: Socket) => void) | undefined;
  return {
    serve(socket) {
      watch?.(socket);
      for (const handler of handlers) handler.call(server, socket);
    },
    async listen(address) {
      let port: Server = server;
      if (hasNativeHttpServer()) {
        port = createServer({ allowHalfOpen: true, noDelay: true }, (raw) => server.emit("connection", raw));
        watch = enforceTimeouts(server);
      }
      await once(port.listen(address), "listening");
      return port;
    },
  };
}

/**
 * Applies the server's timeouts, which Bun does only for the sockets of its own port.
 * @returns a function that adds a socket.
 */
function enforceTimeouts(server: HttpServer): (socket: Socket) => void {
  const timers = new WeakMap<Socket, NodeJS.Timeout>();
  const latestRequests = new WeakMap<Socket, IncomingMessage>();
  const disarm = (socket: Socket) => clearTimeout(timers.get(socket));
  function arm(socket: Socket, delayMs: number, awaited?: IncomingMessage): void {
    disarm(socket);
    if (!socket.destroyed) timers.set(socket, setTimeout(() => awaited?.complete || socket.destroy(), delayMs).unref());
  }
  server.prependListener("request", (request: IncomingMessage, response: ServerResponse) => {
    const { socket } = request;
    latestRequests.set(socket, request);
    arm(socket, server.requestTimeout, request);
    response.once("close", () => {
      if (latestRequests.get(socket) === request) arm(socket, server.keepAliveTimeout + server.headersTimeout);
    });
  });
  // A first listener would make the server hand over upgrades instead of responding to them.
  if (server.listenerCount("upgrade") > 0)
    server.prependListener("upgrade", ({ socket }) => {
      latestRequests.delete(socket);
      disarm(socket);
    });
  return (socket) => {
    arm(socket, server.headersTimeout);
    socket.setTimeout(server.timeout).on("timeout", () => socket.destroy());
    socket.once("close", () => disarm(socket));
    if (server.timeout > 0) closeWhenStalled(socket, server.timeout);
  };
}

/** Closes a socket whose peer has stopped reading. Bun's own timeout does not fire while output is waiting. */
function closeWhenStalled(socket: Socket, intervalMs: number): void {
  let waitingBytes = 0;
  const timer = setInterval(() => {
    // The owner of an upgraded socket turns the timeout off, and has limits of its own.
    if (socket.timeout && waitingBytes > 0 && socket.writableLength >= waitingBytes) socket.destroy();
    waitingBytes = socket.writableNeedDrain ? socket.writableLength : 0;
  }, intervalMs).unref();
  socket.on("drain", () => {
    waitingBytes = 0;
  });
  socket.once("close", () => clearInterval(timer));
}
