// Serves Confluent's REST API: finds a request's route, and gives responses and errors their form.

import { SchemaError, schemaErrorCodes } from "@varve/api";
import type { ProtocolContext } from "@varve/gateway";
import {
  HttpLogins,
  type HttpRequest,
  type HttpResponse,
  type HttpService,
  RestError,
  RouteTable,
} from "@varve/listener";
import { ClusterError, type ErrorCode } from "@varve/model";
import { CallerApi } from "../api.ts";
import { requestBytesMax } from "../limits.ts";
import { registryOf } from "../registry.ts";
import { RestRequest } from "./request.ts";
import { type Call, RawText, type Routes } from "./route.ts";
import { schemaRoutes } from "./schema-routes.ts";
import { settingsRoutes } from "./settings-routes.ts";

const contentTypes = [
  "application/vnd.schemaregistry.v1+json",
  "application/vnd.schemaregistry+json",
  "application/json",
];

/** Confluent's codes for the cluster's errors. Any other is a 503, which clients retry. */
const codeOfError: { readonly [Code in ErrorCode]?: number } = {
  SASL_AUTHENTICATION_FAILED: 401,
  TOPIC_AUTHORIZATION_FAILED: 40301,
  CLUSTER_AUTHORIZATION_FAILED: 40301,
  POLICY_VIOLATION: schemaErrorCodes.notPermitted,
  MESSAGE_TOO_LARGE: schemaErrorCodes.invalidSchema,
  THROTTLING_QUOTA_EXCEEDED: 429,
  REQUEST_TIMED_OUT: 50002,
};

export function registryRoutes(clusterId: string): Routes {
  return {
    "GET /": () => ({}),
    "GET /contexts": () => ["."],
    "GET /v1/metadata/id": () => ({ scope: { path: [], clusters: { "kafka-cluster": clusterId } } }),
    ...schemaRoutes,
    ...settingsRoutes,
  };
}

export function registryService(context: ProtocolContext): HttpService {
  const { ignoredOptions } = context.gateway;
  const logins = new HttpLogins();
  const routes = new RouteTable(registryRoutes(context.clusterId));
  return {
    bodyBytesMax: requestBytesMax,
    allowedHosts: context.config["gateway.allowed.hosts"],
    reject: (status, message, headers) => errorResponse(status, message, headers),
    async handle(http) {
      try {
        const api = new CallerApi(registryOf(context), await logins.sessionOf(http));
        const request = new RestRequest(http.target, http.body);
        const warning: { warning?: string } = {};
        const warn = (ignored: readonly string[]): void => {
          for (const name of ignored) ignoredOptions.warn("registry", "setting", name);
          const names = ignored.join(", ").replace(/[^\w, ]/g, "?");
          warning.warning = `299 - "these settings have no effect: ${names.slice(0, 200)}"`;
        };
        const result = await dispatch(routes, http.method, { api, request, signal: http.signal, warn });
        for (const [kind, name] of request.ignored()) ignoredOptions.warn("registry", kind, name);
        const ok = response(200, result instanceof RawText ? result.text : JSON.stringify(result), http.headers);
        return { ...ok, headers: { ...ok.headers, ...warning } };
      } catch (error) {
        if (http.signal.aborted) return errorResponse(503, "The connection has closed.", http.headers);
        return errorResponse(codeOf(error), (error as Error).message, http.headers);
      }
    },
  };
}

async function dispatch(routes: RouteTable<Routes[string]>, method: string, call: Call): Promise<unknown> {
  const { segments } = call.request;
  // Newer serializers ask for /associations first, and need its 404 to go on.
  const { handler, wildcards } = routes.find(method, segments);
  const [first, ...rest] = wildcards;
  if (first === undefined) return handler(call);
  // Any other route starts with a subject. The default context itself has the global settings.
  const subject = segments[0] === "schemas" ? first : await call.api.unqualified(first, call.signal);
  const isGlobal = subject === "" && (segments[0] === "config" || segments[0] === "mode");
  return isGlobal ? handler(call) : handler(call, subject, ...rest);
}

/**
 * Returns Confluent's error code for an error.
 * @throws the error, if it is unexpected.
 */
function codeOf(error: unknown): number {
  if (error instanceof RestError) return error.status;
  if (error instanceof SchemaError) return schemaErrorCodes[error.reason];
  if (error instanceof ClusterError) return codeOfError[error.code] ?? 503;
  throw error;
}

function errorResponse(code: number, message: string, headers: HttpRequest["headers"] | undefined): HttpResponse {
  return response(code > 999 ? Math.floor(code / 100) : code, JSON.stringify({ error_code: code, message }), headers);
}

function response(status: number, body: string, request: HttpRequest["headers"] | undefined): HttpResponse {
  const accepted = request?.get("accept") ?? "";
  const contentType = contentTypes.find((type) => accepted.includes(type)) ?? (contentTypes[0] as string);
  const challenge = status === 401 ? { "www-authenticate": 'Basic realm="Varve schema registry"' } : {};
  return { status, body, headers: { "content-type": contentType, ...challenge } };
}
