// Serves Pub/Sub's REST API: each request becomes a call of the method that gRPC serves.

import { hasTooManyJsonValues } from "@varve/gateway";
import {
  HttpLogins,
  type HttpRequest,
  type HttpResponse,
  type HttpService,
  parseTarget,
  RestError,
} from "@varve/listener";
import { decodeUtf8Strictly, withoutBom } from "@varve/model";
import type { Counter, StatusName, StreamStatus } from "@varve/runtime";
import { invalidArgument, statusOf } from "../errors.ts";
import { publishBytesMax, restBodyBytesMax, restJsonValuesMax, restParametersMax } from "../limits.ts";
import type { Message } from "../records.ts";
import type { Services } from "../services.ts";
import { decode } from "../wire/decode.ts";
import { errorInfo, rpcStatus } from "../wire/messages.ts";
import { fromJson, isObject, toJson } from "./json-mapping.ts";
import { parseSelection, select } from "./partial-response.ts";
import { findRoute, withField } from "./routes.ts";

/** The HTTP status for each gRPC status, from google/rpc/code.proto. One that is not listed gives a 500. */
const httpStatuses: { readonly [Name in StatusName]?: number } = {
  INVALID_ARGUMENT: 400,
  FAILED_PRECONDITION: 400,
  OUT_OF_RANGE: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
  ALREADY_EXISTS: 409,
  ABORTED: 409,
  RESOURCE_EXHAUSTED: 429,
  CANCELLED: 499,
  UNIMPLEMENTED: 501,
  UNAVAILABLE: 503,
  DEADLINE_EXCEEDED: 504,
};
/** The gRPC status for each of the HTTP server's own errors. One that is not listed gives INVALID_ARGUMENT. */
const statusNames: Readonly<Record<number, StatusName>> = {
  401: "UNAUTHENTICATED",
  403: "PERMISSION_DENIED",
  408: "DEADLINE_EXCEEDED",
  500: "INTERNAL",
  503: "UNAVAILABLE",
};
/**
 * Matches the query parameters that Google's clients add to any request, to choose the form of the JSON or a
 * project to bill.
 */
const systemParameter = /^(?:\$.*|alt|fields|prettyPrint|key|quotaUser)$/;

export class RestService implements HttpService {
  readonly bodyBytesMax: number = restBodyBytesMax;
  readonly allowedHosts: readonly string[];
  readonly #services: Services;
  readonly #logins = new HttpLogins();
  readonly #requests: Counter<"method" | "result">;

  constructor(services: Services, allowedHosts: readonly string[]) {
    this.#services = services;
    this.allowedHosts = allowedHosts;
    this.#requests = services.registries.gateway.ports.metrics.counter({
      name: "varve_pubsub_rest_requests_total",
      help: "Pub/Sub's REST requests, by method and by status.",
      labels: ["method", "result"],
    });
  }

  async handle(request: HttpRequest): Promise<HttpResponse> {
    let label = "unknown";
    try {
      const { segments, query } = parseTarget(request.target);
      // Readiness probes that were written for Google's emulator ask for this.
      if (segments.length === 0 && ["GET", "HEAD"].includes(request.method))
        return { status: 200, headers: { "content-type": "text/plain" }, body: "Ok\n" };
      const session = await this.#logins.sessionOf(request);
      const { name, method, requestOf } = findRoute(request.method, segments);
      label = name;
      const selection = parseSelection(query.get("fields") || query.get("$fields") || "*");
      const message = fromJson(method.request, withQuery(requestOf(parseBody(request.body)), query), "the request");
      if (method.label === "publish") requirePublishSize(message.messages as unknown as readonly Message[]);
      const call = { caller: { protocol: "pubsub", session, clientId: "" }, signal: request.signal } as const;
      const response = await method.handle(this.#services, call, message);
      this.#requests.add(1, { method: label, result: "OK" });
      return jsonResponse(200, select(toJson(method.response, response), selection) as object);
    } catch (error) {
      const status = error instanceof RestError ? statusOfHttp(error.status, error.message) : statusOf(error);
      this.#requests.add(1, { method: label, result: status.status });
      return errorResponse(httpStatuses[status.status] ?? 500, status);
    }
  }

  reject(status: number, message: string): HttpResponse {
    return errorResponse(status, statusOfHttp(status, message));
  }
}

function parseBody(body: Uint8Array): object {
  let value: unknown;
  try {
    const text = withoutBom(decodeUtf8Strictly(body));
    value = hasTooManyJsonValues(text, restJsonValuesMax) ? undefined : JSON.parse(text || "{}");
  } catch {}
  if (isObject(value)) return value;
  throw invalidArgument(`the body must be a JSON object in UTF-8, with at most ${restJsonValuesMax} values`);
}

/** Adds the query's parameters to a request. Fields from the path and the body take precedence. */
function withQuery(request: object, query: ReadonlyMap<string, string>): object {
  if (query.size > restParametersMax) throw invalidArgument(`the query may have ${restParametersMax} parameters`);
  let fields = {};
  for (const [name, value] of query) if (!systemParameter.test(name)) fields = withField(fields, name, value);
  return { ...fields, ...request };
}

function requirePublishSize(messages: readonly Message[]): void {
  let bytes = 0;
  for (const { data, attributes, orderingKey } of messages) {
    bytes += data.length + orderingKey.length;
    for (const [key, value] of attributes) bytes += key.length + value.length;
  }
  if (bytes > publishBytesMax) throw invalidArgument(`the messages of a request may have ${publishBytesMax} bytes`);
}

function statusOfHttp(code: number, message: string): StreamStatus {
  return { status: statusNames[code] ?? "INVALID_ARGUMENT", message };
}

/** Builds a REST error response. Its only details are the `ErrorInfo` of exactly-once delivery. */
function errorResponse(code: number, { status, message, details: encoded }: StreamStatus): HttpResponse {
  const details =
    encoded &&
    decode(rpcStatus, encoded).details.map(({ typeUrl, value }) => ({
      "@type": typeUrl,
      ...toJson(errorInfo, decode(errorInfo, value) as never),
    }));
  return jsonResponse(code, { error: { code, message, status, details } });
}

function jsonResponse(status: number, json: object): HttpResponse {
  return { status, headers: { "content-type": "application/json; charset=utf-8" }, body: JSON.stringify(json) };
}
