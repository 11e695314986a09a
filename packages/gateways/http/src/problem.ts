// Turns errors into problem details (RFC 9457) with Varve's error code and advice.

import { Buffer } from "node:buffer";
import { STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";
import { ChangeError } from "@varve/client";
import { RecordError } from "@varve/gateway";
import { ClusterError, type ErrorCode, errorTable, withoutRelayAddresses } from "@varve/model";
import type { Problem } from "@varve/rest-api";
import type { Logger } from "@varve/runtime";
import type { FastifyReply, FastifyRequest } from "fastify";
import { remedyOf } from "./remedy.ts";

interface ProblemExtras {
  /** Advice for the client, in place of that from the error table. */
  readonly advice?: string;
  /** Additional members of the problem's JSON. */
  readonly members?: Readonly<Record<string, unknown>>;
}

/** A failure whose HTTP status or advice differs from that of its error code. For any other, throw a `ClusterError`. */
export class HttpError extends ClusterError {
  override readonly name = "HttpError";
  readonly status: number;
  readonly extras: ProblemExtras;

  constructor(status: number, code: ErrorCode, message: string, extras: ProblemExtras = {}) {
    super(code, message);
    this.status = status;
    this.extras = extras;
  }

  override get help(): string {
    return this.extras.advice ?? super.help;
  }
}

/** The HTTP status of each error code. A code that is not listed gives 503 if it is retriable, and 400 if not. */
// biome-ignore format: keeps the list compact
const codesOfStatus: Readonly<Record<number, readonly ErrorCode[]>> = {
  401: ["SASL_AUTHENTICATION_FAILED", "UNSUPPORTED_SASL_MECHANISM"],
  403: ["TOPIC_AUTHORIZATION_FAILED", "GROUP_AUTHORIZATION_FAILED", "CLUSTER_AUTHORIZATION_FAILED", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"],
  404: [
    "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "GROUP_ID_NOT_FOUND", "RESOURCE_NOT_FOUND", "TRANSACTIONAL_ID_NOT_FOUND",
    "BROKER_ID_NOT_REGISTERED",
  ],
  409: [
    "TOPIC_ALREADY_EXISTS", "NON_EMPTY_GROUP", "GROUP_SUBSCRIBED_TO_TOPIC", "INCONSISTENT_TOPIC_ID", "DUPLICATE_RESOURCE",
    "INVALID_RECORD_STATE", "SECURITY_DISABLED", "UNSUPPORTED_VERSION", "UNRELEASED_INSTANCE_ID",
  ],
  413: ["MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE"],
  429: ["THROTTLING_QUOTA_EXCEEDED"],
  500: ["UNKNOWN_SERVER_ERROR", "CORRUPT_MESSAGE", "OUT_OF_ORDER_SEQUENCE_NUMBER"],
  503: ["BROKER_NOT_AVAILABLE"],
  504: ["REQUEST_TIMED_OUT"],
};
const statusOfCode = new Map(
  Object.entries(codesOfStatus).flatMap(([status, codes]) => codes.map((code) => [code, Number(status)])),
);

export function statusOf(code: ErrorCode): number {
  return statusOfCode.get(code) ?? (errorTable[code].retriable ? 503 : 400);
}

/**
 * Converts any thrown value to the problem JSON of an error response. The message of an unexpected error is not
 * revealed.
 */
export function problemOf(thrown: unknown): Problem {
  const error = asClusterError(thrown);
  const { code } = error;
  const advice = remedyOf(error);
  const detail = withoutRelayAddresses(error.message);
  const status = error instanceof HttpError ? error.status : statusOf(code);
  return {
    title: STATUS_CODES[status]!,
    status,
    code,
    detail,
    advice,
    retriable: status === 429 || status === 503 || status === 504,
    ...(error instanceof RecordError && { index: error.index }),
    ...(error instanceof ChangeError && { outcome: error.outcome }),
    ...(error instanceof HttpError && error.extras.members),
  };
}

function asClusterError(thrown: unknown): ClusterError {
  if (thrown instanceof ClusterError) return thrown;
  // Fastify's own errors, such as a malformed URL.
  const { statusCode = 500, message = "" } = (thrown ?? {}) as {
    readonly statusCode?: number;
    readonly message?: string;
  };
  if (statusCode >= 400 && statusCode < 500) return new HttpError(statusCode, "INVALID_REQUEST", message.slice(0, 300));
  return new ClusterError("UNKNOWN_SERVER_ERROR", "the request failed unexpectedly");
}

export function sendProblem(reply: FastifyReply, thrown: unknown, logger: Logger): void {
  const problem = problemOf(thrown);
  const { request } = reply;
  if (problem.status === 500 && !request.raw.socket.destroyed) {
    logger.error("an HTTP request failed", {
      route: request.routeOptions.url ?? "",
      error: thrown instanceof Error ? thrown : String(thrown),
    });
  }
  if (problem.retriable) reply.header("retry-after", "1");
  if (problem.status === 401) reply.header("www-authenticate", challengeOf(request));
  reply.removeHeader("content-disposition");
  void reply
    .code(problem.status)
    .type("application/problem+json")
    .send(`${JSON.stringify(problem)}\n`);
}

function challengeOf({ headers }: FastifyRequest): string {
  // RFC 6750, 3.1.
  if (/^bearer /i.test(headers.authorization ?? "")) return 'Bearer realm="varve", error="invalid_token"';
  // A Basic challenge would make a browser show its own login dialog over the page.
  const isScript = headers["sec-fetch-site"] !== undefined && headers["sec-fetch-mode"] !== "navigate";
  return isScript || headers.origin ? 'Bearer realm="varve"' : 'Basic realm="varve", charset="UTF-8"';
}

/**
 * Writes an error response directly to a socket that has no request, and closes it.
 * @param moreHeaders lines that each end with CRLF.
 */
export function writeProblem(socket: Duplex, error: HttpError, moreHeaders = ""): void {
  const problem = problemOf(error);
  const body = `${JSON.stringify(problem)}\n`;
  const headers = `${moreHeaders}content-type: application/problem+json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close`;
  socket.end(`HTTP/1.1 ${problem.status} ${problem.title}\r\n${headers}\r\n\r\n${body}`, () => socket.destroy());
}

/** Handles what Node's HTTP parser rejects. */
export function rejectMalformed({ code }: { readonly code: string }, socket: Duplex): void {
  if (!socket.writable || socket.writableLength > 0) socket.destroy();
  else if (code === "HPE_HEADER_OVERFLOW")
    writeProblem(socket, new HttpError(431, "INVALID_REQUEST", "the URL and headers are too long"));
  else if (code === "ERR_HTTP_REQUEST_TIMEOUT")
    writeProblem(socket, new HttpError(408, "REQUEST_TIMED_OUT", "the request arrived too slowly"));
  else
    writeProblem(
      socket,
      new HttpError(
        400,
        "INVALID_REQUEST",
        "this port serves HTTP/1.1; the SDK, the CLI and Kafka clients use other ports",
      ),
    );
}
