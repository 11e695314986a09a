// Builds the fastify application: checks that apply to every request, then the route modules.

import { anonymousHolder } from "@varve/gateway";
import Fastify, { type FastifyInstance, type FastifyPluginAsync, type FastifyRequest } from "fastify";
import { authenticate } from "./access/authenticate.ts";
import { TrustedProxies } from "./access/proxies.ts";
import { SiteCheck } from "./access/site-check.ts";
import { parseJsonBodies } from "./body.ts";
import type { AppContext } from "./context.ts";
import { httpHeaderBytesMax, httpHeadersMs, httpIdleMs, httpRequestMs } from "./limits.ts";
import { holdResponses } from "./memory-budget.ts";
import { registerOpenApi } from "./openapi.ts";
import { HttpError, rejectMalformed, sendProblem } from "./problem.ts";
import { type RouteModule, routeModules } from "./routes.ts";
import { upgradeRequired } from "./streams/protocol-sockets.ts";
import { protocolAt, SelectiveUpgradeRequest } from "./streams/upgrade.ts";
import { schemaError, schemaValidator } from "./validation.ts";

/**
 * The security headers of every response. Their content security policy, which a page may replace, lets a rendered
 * response do nothing.
 */
const securityHeaders = {
  "cache-control": "no-store",
  "content-security-policy": "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "same-origin",
  "x-content-type-options": "nosniff",
};

export async function createApp(context: AppContext): Promise<FastifyInstance> {
  const { logger } = context.gateway.ports;
  const app = Fastify({
    http: {
      IncomingMessage: SelectiveUpgradeRequest,
      maxHeaderSize: httpHeaderBytesMax,
      headersTimeout: httpHeadersMs,
      connectionsCheckingInterval: 1_000,
    },
    requestTimeout: httpRequestMs,
    connectionTimeout: httpIdleMs,
    keepAliveTimeout: httpIdleMs,
    routerOptions: { maxParamLength: httpHeaderBytesMax },
    // The listener closes connections itself, and a request that has arrived is served.
    forceCloseConnections: false,
    return503OnClosing: false,
    clientErrorHandler: rejectMalformed,
    frameworkErrors: (error, _request, reply) => sendProblem(reply.headers(securityHeaders), error, logger),
    schemaErrorFormatter: schemaError,
    // Neither compiles at startup. Response schemas only document.
    schemaController: {
      compilersFactory: { buildValidator: schemaValidator as never, buildSerializer: () => () => JSON.stringify },
    },
  });
  for (const name of ["caller", "source", "holder"]) app.decorateRequest(name);
  app.setErrorHandler((error, _request, reply) => sendProblem(reply, error, logger));
  parseJsonBodies(app, context);
  addChecks(app, context);
  holdResponses(app, context.memory);
  addMetrics(app, context);
  addNotFound(app, context);
  await registerOpenApi(app);
  for (const module of routeModules) await app.register(scopeOf(module, context));
  await app.ready();
  return app;
}

function scopeOf(module: RouteModule, context: AppContext): FastifyPluginAsync {
  return async (scope) => module(scope, context);
}

function addChecks(app: FastifyInstance, context: AppContext): void {
  const { options, connections } = context;
  const sites = new SiteCheck(options);
  const proxies = new TrustedProxies(options.trustedProxies);
  app.addHook("onRequest", async (request, reply) => {
    reply.headers(securityHeaders);
    connections.track(request.raw, reply.raw);
    request.source = proxies.sourceOf(request.raw, connections.securityOf(request.raw.socket));
    const isPreflight = sites.check(request.raw, reply, request.source);
    if (isPreflight) return reply.code(204).send();
    if (!request.is404 && !request.routeOptions.config.isPublic)
      request.caller = await authenticate(context, request, reply.raw);
    request.holder = request.caller?.holder ?? anonymousHolder(request.source.ip);
    connections.admit(reply.raw, request.holder);
    auditPerson(request);
  });
}

/** Audits which person asked for a change. Brokers audit it only under the user, which several people may share. */
function auditPerson(request: FastifyRequest): void {
  if (request.caller?.person === undefined) return;
  const { caller, method, url, routeOptions } = request;
  const isRead = method === "GET" || method === "HEAD" || routeOptions.url!.startsWith("/v1/session");
  if (!isRead)
    caller.permissions.auditChange(
      "request",
      `${method} ${url.split("?")[0]!.slice(0, 500)} by ${caller.person}`,
      "ok",
    );
}

function addMetrics(app: FastifyInstance, { gateway, connections, memory }: AppContext): void {
  const { metrics } = gateway.ports;
  const requests = metrics.counter({
    name: "varve_http_requests_total",
    help: "Completed requests of the HTTP gateway.",
    labels: ["route", "status"],
  });
  const seconds = metrics.histogram({
    name: "varve_http_request_seconds",
    help: "Time from a request's headers to the end of its response.",
    labels: ["route"],
    buckets: [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10],
  });
  metrics.gauge(
    { name: "varve_http_connections", help: "Open connections of the HTTP gateway." },
    () => connections.size,
  );
  metrics.gauge(
    { name: "varve_http_held_bytes", help: "Request bodies, parsed records and unsent pages." },
    () => memory.heldBytes,
  );
  app.addHook("onResponse", (request, reply, done) => {
    const route = request.is404 ? "unknown" : `${request.method} ${request.routeOptions.url}`;
    requests.add(1, { route, status: String(reply.statusCode) });
    seconds.observe(reply.elapsedTime / 1_000, { route });
    done();
  });
}

function addNotFound(app: FastifyInstance, { options }: AppContext): void {
  app.setNotFoundHandler((request, reply) => {
    const protocol = protocolAt(request.url);
    if (protocol !== undefined) throw upgradeRequired(protocol, options);
    const url = request.url.split("?")[0]!;
    const methods = (["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"] as const).filter(
      (method) => app.findRoute({ method, url }) !== null,
    );
    const advice = "GET /v1/openapi.json describes the routes.";
    if (methods.length === 0)
      throw new HttpError(404, "RESOURCE_NOT_FOUND", `there is no route ${url.slice(0, 200)}`, { advice });
    reply.header("allow", methods.join(", "));
    throw new HttpError(405, "INVALID_REQUEST", `this route takes ${methods.join(", ")}, not ${request.method}`, {
      advice,
    });
  });
}
