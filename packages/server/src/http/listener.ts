// Health and metrics over HTTP, for probes and Prometheus: five GET routes, and nothing else.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { type ErrorCode, foreignHostProblem, hostOf } from "@varve/model";
import type { HttpListener, Observed, ReadinessCheck } from "../observed.ts";
import { HttpAccess } from "./access.ts";
import { checkReport } from "./check-report.ts";

/**
 * The most connections to the health and metrics listener. One more closes the oldest, so that idle clients cannot
 * block a probe. Probes are short-lived, so a low cap is enough.
 */
export const connectionsMax = 64;
const requestTimeoutMs = 10_000;
const base = "http://localhost";

/** The HTTP status for each error of a login or its authorization. Any other error gives 401. */
const statusOfError: Readonly<Partial<Record<ErrorCode, number>>> = {
  CLUSTER_AUTHORIZATION_FAILED: 403,
  THROTTLING_QUOTA_EXCEEDED: 429,
  BROKER_NOT_AVAILABLE: 503,
};

/**
 * Serves the health probes and metrics over HTTP.
 * @param address `host:port`; port 0 picks a free one.
 * @throws if the address is in use.
 */
export async function serveHttp(address: string, observed: Observed): Promise<HttpListener> {
  const access = new HttpAccess(observed.gatekeeper);
  const server = createServer(
    { requestTimeout: requestTimeoutMs, headersTimeout: requestTimeoutMs, maxHeaderSize: 8192 },
    (request, response) => {
      respond(request, response, observed, access).catch((error: unknown) => {
        observed.logger.error("an HTTP request failed", {
          error: error instanceof Error ? error : new Error(String(error)),
        });
        response.destroy();
      });
    },
  );
  server.on("clientError", (_error, socket) => socket.destroy());
  const { interceptHttpSockets, tlsAcceptor } = await import("@varve/runtime/node");
  const sockets = interceptHttpSockets(server);
  const handshakes =
    observed.tls &&
    tlsAcceptor(observed.tls, { alpn: ["http/1.1"] }, (socket, security) => {
      access.secured(socket, security);
      sockets.serve(socket);
    });
  server.on("connection", (raw) => (handshakes ? handshakes.handle(raw) : sockets.serve(raw)));
  const open = limitConnections(server);
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  const listening = await sockets.listen({ host: hostOf(address), port });
  const bound = listening.address();
  const boundPort = typeof bound === "object" && bound !== null ? bound.port : port;
  return {
    address: `${address.slice(0, address.lastIndexOf(":"))}:${boundPort}`,
    close: () =>
      new Promise((resolve) => {
        listening.close(() => resolve());
        handshakes?.close();
        server.closeAllConnections();
        for (const socket of open) socket.destroy();
      }),
  };
}

/**
 * Limits the number of an HTTP server's connections by closing the oldest.
 * @returns the set of open connections, which is kept up to date.
 */
function limitConnections(server: Server): ReadonlySet<Socket> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => {
    sockets.add(socket.once("close", () => sockets.delete(socket)));
    if (sockets.size <= connectionsMax) return;
    const oldest = sockets.values().next().value!;
    sockets.delete(oldest);
    oldest.destroy();
  });
  return sockets;
}

async function respond(
  request: IncomingMessage,
  response: ServerResponse,
  observed: Observed,
  access: HttpAccess,
): Promise<void> {
  const send = (status: number, type: string, body: string) => {
    response
      .writeHead(status, { "content-type": type, "cache-control": "no-store" })
      .end(request.method === "HEAD" ? undefined : body);
  };
  if (request.method !== "GET" && request.method !== "HEAD")
    return send(405, "text/plain", "only GET and HEAD are supported\n");
  if (!URL.canParse(request.url ?? "/", base)) return send(400, "text/plain", "the URL is malformed\n");
  const { pathname, searchParams } = new URL(request.url ?? "/", base);
  const report = (summary: string, checks: readonly ReadinessCheck[]) => {
    const { passes, text } = checkReport(summary, checks, searchParams);
    send(passes ? 200 : 503, "text/plain", text);
  };
  switch (pathname) {
    case "/livez":
      return observed.liveness === undefined
        ? send(200, "text/plain", "live\n")
        : report("live", await observed.liveness());
    case "/healthz":
      return report(
        "ready",
        (await observed.readiness()).filter(({ isCatchUp }) => isCatchUp !== true),
      );
    case "/readyz":
      return report("ready", await observed.readiness());
    case "/stopz":
      return report("safe to stop", await observed.stopChecks());
    case "/metrics": {
      // The probes name no topic, so they respond under any name.
      const problem = observed.allowedHosts && foreignHostProblem(request.headers.host, observed.allowedHosts);
      if (problem !== undefined) return send(403, "text/plain; charset=utf-8", `${problem}\n`);
      if (observed.isAwaitingAcls?.() === true)
        return send(503, "text/plain", "the node is starting, and has not loaded the users and ACLs yet\n");
      const failure = await access.checkDescribe(request);
      if (failure !== undefined) {
        const status = statusOfError[failure.code] ?? 401;
        if (status === 401) response.setHeader("www-authenticate", 'Basic realm="varve", charset="UTF-8"');
        return send(status, "text/plain; charset=utf-8", `${failure.message}\n`);
      }
      const { contentType, text } = await observed.exposeMetrics();
      return send(200, contentType, text);
    }
    default:
      return send(404, "text/plain", "routes: /livez /healthz /readyz /stopz /metrics\n");
  }
}
