// Upgrades a request such as GET /mqtt to a WebSocket, and hands it to the connection host. The
// client logs in with its protocol, so cookies and the Authorization header are ignored.

import { createHash } from "node:crypto";
import type { IncomingMessage, Server } from "node:http";
import type { Socket } from "node:net";
import { LimitedLog } from "@varve/listener";
import type { ProtocolDescriptor } from "@varve/model";
import { adoptSocket } from "@varve/runtime/node";
import { type RequestSource, TrustedProxies } from "../access/proxies.ts";
import { SiteCheck } from "../access/site-check.ts";
import type { Connections } from "../connections.ts";
import type { HttpGatewayOptions } from "../options.ts";
import { HttpError, writeProblem } from "../problem.ts";
import { protocolAt } from "./upgrade.ts";

/** The GUID from which the `Sec-WebSocket-Accept` header is computed (RFC 6455, 1.3). */
const acceptSuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

/**
 * Hands WebSocket upgrades for protocols such as MQTT to their gateways. They bypass the routes, so that an open
 * socket keeps no request in memory.
 */
export function serveProtocolSockets(server: Server, options: HttpGatewayOptions, connections: Connections): void {
  const sites = new SiteCheck(options);
  const proxies = new TrustedProxies(options.trustedProxies);
  const { logger, clock } = options.gateway.ports;
  const log = new LimitedLog(logger, clock, "rejecting a WebSocket");
  const routes = server.listeners("upgrade");

  function upgrade(protocol: ProtocolDescriptor, request: IncomingMessage, head: Buffer<ArrayBuffer>): void {
    const { socket } = request;
    const security = connections.securityOf(socket);
    const source = proxies.sourceOf(request, security);
    // Another site's page can misuse only what needs no login, or a certificate that the browser adds.
    const hasCertificate = security.certificate !== undefined && !source.isForwarded;
    if (options.accessControl !== "enforce" || hasCertificate)
      sites.check(request, { headers() {} }, withOriginPort(source, request));
    const host = options.protocols?.host;
    if (host === undefined || options.protocols?.addresses[protocol.name] === undefined) throw notEnabled(protocol);
    const response = handshakeResponse(protocol, request);
    const { address, isTls, certificate, isLoopback } = connections.handOver(socket, source);
    const client = {
      remoteAddress: address,
      security: { isTls, certificate, serverName: security.serverName },
      isLoopback: source.isForwarded ? isLoopback : undefined,
    };
    socket.setTimeout(0).write(response);
    if (head.length > 0) socket.unshift(head);
    adoptSocket(socket, client.security, (tcp) => host.acceptWebSocket(protocol.name, tcp, client));
  }

  server
    .removeAllListeners("upgrade")
    .on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer<ArrayBuffer>) => {
      const protocol = protocolAt(request.url);
      if (protocol === undefined) {
        for (const route of routes) route.call(server, request, socket, head);
        return;
      }
      try {
        upgrade(protocol, request, head);
      } catch (error) {
        if (!(error instanceof HttpError)) throw error;
        // No MQTT or STOMP client shows the response.
        log.write("warn", {
          protocol: protocol.name,
          reason: error.status === 403 ? "denied" : "protocol",
          address: socket.remoteAddress ?? "",
          cause: error.message,
          advice: error.help,
        });
        // Node no longer watches this socket.
        socket.on("error", () => {});
        // A rejected version must be told the supported one. Source: RFC 6455, 4.4.
        writeProblem(socket, error, "sec-websocket-version: 13\r\n");
      }
    });
}

/** Restores the port that a proxy has removed from Host, as nginx does with `Host $host`. */
function withOriginPort(source: RequestSource, { headers: { origin = "" }, socket }: IncomingMessage): RequestSource {
  // On a default port, Host has no port without any proxy.
  if (socket.localPort === 80 || socket.localPort === 443) return source;
  const [, host, name] = /^https?:\/\/((.+):\d+)$/.exec(origin) ?? [];
  return host !== undefined && name === source.host ? { ...source, host } : source;
}

/** The error for a request to a protocol's path that is not an upgrade. */
export function upgradeRequired(protocol: ProtocolDescriptor, { protocols }: HttpGatewayOptions): HttpError {
  if (protocols?.addresses[protocol.name] === undefined) return notEnabled(protocol);
  return new HttpError(426, "INVALID_REQUEST", `this path takes only ${protocol.title} over WebSocket`, {
    advice: "Connect with a ws:// or wss:// URL. A proxy must use HTTP/1.1, and pass on Upgrade and Connection.",
  });
}

export function notEnabled({ name, title }: ProtocolDescriptor): HttpError {
  return new HttpError(404, "RESOURCE_NOT_FOUND", `${title} is not enabled on this node`, {
    advice: `Set ${name}.listener, or use varve up --enable ${name}.`,
  });
}

/**
 * Builds the HTTP response that accepts a WebSocket upgrade.
 * @throws {HttpError} 400
 */
function handshakeResponse({ title, webSocket }: ProtocolDescriptor, { headers }: IncomingMessage): string {
  const key = headers["sec-websocket-key"] ?? "";
  if (headers["sec-websocket-version"] !== "13" || !/^[A-Za-z0-9+/]{22}==$/.test(key))
    throw new HttpError(400, "INVALID_REQUEST", "a WebSocket needs Sec-WebSocket-Version: 13 and a Sec-WebSocket-Key");
  const offered = headers["sec-websocket-protocol"]?.split(",").map((name) => name.trim());
  const subprotocol = webSocket?.subprotocols.find((name) => offered?.includes(name));
  if (offered !== undefined && subprotocol === undefined) {
    const names = webSocket?.subprotocols.join(" or ");
    throw new HttpError(400, "INVALID_REQUEST", `${title} needs the WebSocket subprotocol ${names}`);
  }
  return [
    "HTTP/1.1 101 Switching Protocols",
    "Upgrade: websocket",
    "Connection: Upgrade",
    `Sec-WebSocket-Accept: ${createHash("sha1").update(`${key}${acceptSuffix}`).digest("base64")}`,
    ...(subprotocol === undefined ? [] : [`Sec-WebSocket-Protocol: ${subprotocol}`]),
    "\r\n",
  ].join("\r\n");
}
