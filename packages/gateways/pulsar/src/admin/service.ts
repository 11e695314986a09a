// Serves Pulsar's REST API: logs a request in, finds its route, and gives responses and errors their form.

import type { ProtocolContext } from "@varve/gateway";
import { HttpLogins, type HttpResponse, type HttpService, parseTarget, RestError, RouteTable } from "@varve/listener";
import { ClusterError, type ErrorCode } from "@varve/model";
import { PulsarError, type ServerError } from "../errors.ts";
import { pulsarAdminBodyBytesMax, pulsarRequestMsMax } from "../limits.ts";
import type { PulsarNode } from "../node.ts";
import type { Routes } from "./call.ts";
import { namespaceRoutes } from "./namespace-routes.ts";
import type { Namespaces } from "./namespaces.ts";
import { policyRoutes } from "./policy-routes.ts";
import { schemaRoutes } from "./schema-routes.ts";
import { statsRoutes } from "./stats-routes.ts";
import { subscriptionRoutes } from "./subscription-routes.ts";
import { topicRoutes } from "./topic-routes.ts";

/** The HTTP status for each error code. A code that is not listed gives a 503. */
const statuses: { readonly [Code in ErrorCode | ServerError]?: number } = {
  SASL_AUTHENTICATION_FAILED: 401,
  TOPIC_AUTHORIZATION_FAILED: 403,
  GROUP_AUTHORIZATION_FAILED: 403,
  CLUSTER_AUTHORIZATION_FAILED: 403,
  UNKNOWN_TOPIC_OR_PARTITION: 404,
  TopicNotFound: 404,
  INVALID_PARTITIONS: 406,
  IncompatibleSchema: 409,
  INVALID_CONFIG: 412,
  INVALID_REQUEST: 412,
  INVALID_TOPIC_EXCEPTION: 412,
  InvalidTopicName: 412,
  NON_EMPTY_GROUP: 412,
  NotAllowedError: 412,
  POLICY_VIOLATION: 412,
  UNSUPPORTED_VERSION: 412,
  THROTTLING_QUOTA_EXCEEDED: 429,
};

export const adminRoutes: Routes = {
  ...namespaceRoutes,
  ...policyRoutes,
  ...topicRoutes,
  ...subscriptionRoutes,
  ...statsRoutes,
  ...schemaRoutes,
};

export function adminService(context: ProtocolContext, node: PulsarNode, namespaces: Namespaces): HttpService {
  const logins = new HttpLogins();
  const routes = new RouteTable(adminRoutes);
  return {
    bodyBytesMax: pulsarAdminBodyBytesMax,
    allowedHosts: context.config["gateway.allowed.hosts"],
    reject: errorResponse,
    async handle(http) {
      const request = new AbortController();
      const { signal } = request;
      const left = () => request.abort(new ClusterError("NETWORK_EXCEPTION", "the connection has closed"));
      const timer = node.gateway.ports.clock.setTimer(pulsarRequestMsMax, () =>
        request.abort(new ClusterError("REQUEST_TIMED_OUT", `the cluster did not respond in ${pulsarRequestMsMax} ms`)),
      );
      http.signal.addEventListener("abort", left);
      try {
        const caller = { protocol: "pulsar", session: await logins.sessionOf(http), clientId: "" } as const;
        const { segments, query } = parseTarget(http.target);
        if (segments[segments[0] === "lookup" ? 3 : 2] === "non-persistent")
          return nonPersistent(http.method, segments);
        const { handler, wildcards } = routes.find(http.method, segments);
        const result = await handler({ context, node, namespaces, caller, http, query, signal }, ...wildcards);
        return result === undefined ? { status: 204 } : jsonResponse(200, result);
      } catch (error) {
        if (error instanceof RestError) return errorResponse(error.status, error.message);
        if (!(error instanceof ClusterError || error instanceof PulsarError)) throw error;
        return errorResponse(statuses[error.code] ?? 503, error.message);
      } finally {
        timer.cancel();
        http.signal.removeEventListener("abort", left);
      }
    },
  };
}

/**
 * Responds to requests about non-persistent topics. Java's admin client lists a namespace by asking for both kinds
 * of topic.
 */
function nonPersistent(method: string, segments: readonly string[]): HttpResponse {
  const rest = segments.slice(5).join("/");
  const isListing = method === "GET" && segments[0] === "admin" && (rest === "" || rest === "partitioned");
  return isListing
    ? jsonResponse(200, [])
    : errorResponse(412, "Varve has no non-persistent topics; use persistent://");
}

function errorResponse(status: number, reason: string): HttpResponse {
  return jsonResponse(status, { reason });
}

function jsonResponse(status: number, json: unknown): HttpResponse {
  const challenge = status === 401 ? { "www-authenticate": 'Basic realm="Varve"' } : {};
  return { status, body: JSON.stringify(json), headers: { "content-type": "application/json", ...challenge } };
}
