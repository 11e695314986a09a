// Logs a request in, finds its route, and gives responses and errors RabbitMQ's form.

import { holderOf, type ProtocolContext } from "@varve/gateway";
import { ExchangeError, type ExchangeErrorKind, Management } from "@varve/gateway-exchanges";
import {
  HttpLogins,
  type HttpRequest,
  type HttpResponse,
  type HttpService,
  parseTarget,
  RestError,
  RouteTable,
} from "@varve/listener";
import { ClusterError, type ErrorCode } from "@varve/model";
import { type Call, FailedCheck, type Routes, Status } from "./call.ts";
import { Fields } from "./fields.ts";
import { requestBytesMax, requestsPerUserMax } from "./limits.ts";
import { jsonOf } from "./listing.ts";
import { bindingRoutes } from "./routes/bindings.ts";
import { clusterRoutes } from "./routes/cluster.ts";
import { connectionRoutes } from "./routes/connections.ts";
import { definitionRoutes } from "./routes/definitions.ts";
import { exchangeRoutes } from "./routes/exchanges.ts";
import { healthRoutes } from "./routes/health.ts";
import { messageRoutes } from "./routes/messages.ts";
import { policyRoutes } from "./routes/policies.ts";
import { queueRoutes } from "./routes/queues.ts";
import { userRoutes } from "./routes/users.ts";
import { hostRoutes } from "./routes/virtual-hosts.ts";

export const routes: Routes = {
  ...clusterRoutes,
  ...hostRoutes,
  ...queueRoutes,
  ...exchangeRoutes,
  ...bindingRoutes,
  ...policyRoutes,
  ...connectionRoutes,
  ...userRoutes,
  ...definitionRoutes,
  ...messageRoutes,
  ...healthRoutes,
};

const table = new RouteTable(routes);
/** The HTTP status for each kind of exchange error. A denial is a 401, as on RabbitMQ. */
const statusOfKind: Readonly<Record<ExchangeErrorKind, number>> = {
  denied: 401,
  "not-found": 404,
  locked: 400,
  "in-use": 400,
  precondition: 400,
  invalid: 400,
  "too-large": 413,
  limit: 400,
  unavailable: 503,
};
/** The HTTP status for each cluster error code. A code that is not listed gives a 503. */
const statusOfCode: { readonly [Code in ErrorCode]?: number } = {
  SASL_AUTHENTICATION_FAILED: 401,
  CLUSTER_AUTHORIZATION_FAILED: 401,
  RESOURCE_NOT_FOUND: 404,
  INVALID_REQUEST: 400,
  UNACCEPTABLE_CREDENTIAL: 400,
  SECURITY_DISABLED: 400,
  POLICY_VIOLATION: 400,
  THROTTLING_QUOTA_EXCEEDED: 429,
};
const errorNames: Readonly<Record<number, string>> = {
  401: "not_authorized",
  404: "Object Not Found",
  429: "too_many_requests",
  500: "internal_server_error",
  503: "service_unavailable",
};

export function managementService(context: ProtocolContext): HttpService {
  const logins = new HttpLogins();
  /** The number of requests in progress for each user, or for each address that has no login. */
  const running = new Map<string, number>();
  return {
    bodyBytesMax: requestBytesMax,
    allowedHosts: context.config["gateway.allowed.hosts"],
    reject: errorResponse,
    async handle(request) {
      try {
        const session = await logins.sessionOf(request);
        const holder = holderOf(session.principal, request.connection.remoteAddress);
        const count = running.get(holder) ?? 0;
        if (count >= requestsPerUserMax)
          throw new RestError(429, `a user may have ${requestsPerUserMax} requests in progress`);
        running.set(holder, count + 1);
        return await respond(context, session, request).finally(() => {
          const left = running.get(holder)! - 1;
          if (left === 0) running.delete(holder);
          else running.set(holder, left);
        });
      } catch (error) {
        return errorResponse(request.signal.aborted ? 503 : statusOf(error), (error as Error).message);
      }
    },
  };
}

async function respond(
  context: ProtocolContext,
  session: Call["session"],
  request: HttpRequest,
): Promise<HttpResponse> {
  const { method, target, headers, signal } = request;
  const { segments, query } = parseTarget(target);
  if (segments[0] !== "api")
    throw new RestError(404, "only /api is served here; Varve's console is on gateway.listener");
  const { handler, wildcards } = table.find(method, segments.slice(1));
  const route = typeof handler === "function" ? { handle: handler } : handler;
  const known = [...(route.query ?? []), ...(method === "GET" || method === "HEAD" ? ["columns"] : [])];
  for (const name of query.keys())
    if (!known.includes(name)) throw new RestError(400, `the parameter '${name.slice(0, 100)}' is not supported`);
  const body = Fields.parse(request.body);
  const management = await Management.open(context, session);
  const result = await route.handle({ context, session, management, query, headers, body, signal }, ...wildcards);
  if (result instanceof Status)
    return { status: result.code, headers: result.location ? { location: result.location } : {} };
  const [status, json] = result instanceof FailedCheck ? [503, result.json] : [200, result];
  return { status, headers: { "content-type": "application/json" }, body: jsonOf(json, query.get("columns")) };
}

/**
 * Returns the HTTP status for an error.
 * @throws the error, if it is unexpected.
 */
function statusOf(error: unknown): number {
  if (error instanceof RestError) return error.status;
  if (error instanceof ExchangeError) return statusOfKind[error.kind];
  if (error instanceof ClusterError) return statusOfCode[error.code] ?? 503;
  throw error;
}

function errorResponse(status: number, reason: string): HttpResponse {
  const challenge = status === 401 ? { "www-authenticate": 'Basic realm="Varve management API"' } : {};
  const body = JSON.stringify({ error: errorNames[status] ?? "bad_request", reason });
  return { status, body, headers: { "content-type": "application/json", ...challenge } };
}
