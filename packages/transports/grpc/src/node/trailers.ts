// Converts between `StreamStatus` and gRPC's trailers. Source: grpc/doc/PROTOCOL-HTTP2.md.

import type { ErrorReason } from "@varve/model";
import { type StatusName, type StreamStatus, statusNumbers } from "@varve/runtime";
import type { Headers } from "./session.ts";
import { statusMessageCharactersMax } from "./settings.ts";

const errorTrailer = "varve-error";
const reasonTrailer = "varve-reason";
const detailsTrailer = "grpc-status-details-bin";
const tlsFailureTrailer = "varve-tls-failure";

const names = Object.keys(statusNumbers) as readonly StatusName[];

export function toTrailers({ status, message, error, reason, details, isTlsFailure }: StreamStatus): Headers {
  const trailers: Headers = { "grpc-status": String(statusNumbers[status]), "grpc-message": encoded(message) };
  if (error !== undefined) trailers[errorTrailer] = error;
  if (reason !== undefined) trailers[reasonTrailer] = reason;
  if (details !== undefined) trailers[detailsTrailer] = Buffer.from(details).toString("base64");
  if (isTlsFailure) trailers[tlsFailureTrailer] = "1";
  return trailers;
}

/**
 * Reads the gRPC status from trailers.
 * @returns undefined if they hold none.
 */
export function fromTrailers(trailers: Headers): StreamStatus | undefined {
  const { "grpc-status": code, "grpc-message": text = "" } = trailers;
  if (code === undefined) return undefined;
  return toStatus(Number(code), decoded(text), (name) => trailers[name]);
}

export function toStatus(code: number, message: string, trailer: (name: string) => unknown): StreamStatus {
  const status = { status: names[code] ?? "UNKNOWN", message };
  const error = trailer(errorTrailer);
  if (typeof error !== "string") return status;
  const named: StreamStatus = {
    ...status,
    error,
    ...(trailer(tlsFailureTrailer) !== undefined && { isTlsFailure: true }),
  };
  const reason = trailer(reasonTrailer) as ErrorReason | undefined;
  return reason === undefined ? named : { ...named, reason };
}

export interface TlsFailure {
  readonly message: string;
  readonly reason?: ErrorReason | undefined;
}

export function tlsFailure({ message, reason }: TlsFailure): StreamStatus {
  return {
    status: "UNAUTHENTICATED",
    error: "SASL_AUTHENTICATION_FAILED",
    isTlsFailure: true,
    message,
    ...(reason && { reason }),
  };
}

/**
 * Builds the status for a failed connection.
 * @param cause an error message of Node or grpc-js, which quotes Node's errors only as text.
 */
export function connectionFailure(cause: string): StreamStatus {
  const status = { status: "UNAVAILABLE", message: `the connection failed: ${cause}` } as const;
  return /HTTP\/2 handshake|ECONNRESET|EPIPE|Protocol error/.test(cause)
    ? { ...status, reason: "connection-broken" }
    : status;
}

/** Percent-encodes the message, and truncates the result between two characters. */
function encoded(message: string): string {
  // encodeURI throws on half a surrogate pair.
  const text = encodeURI(message.slice(0, statusMessageCharactersMax).toWellFormed());
  if (text.length <= statusMessageCharactersMax) return text;
  let end = statusMessageCharactersMax;
  // Steps back out of an escape, and over UTF-8's continuation bytes.
  while (text[end - 1] === "%" || text[end - 2] === "%" || /^%[89AB]/.test(text.slice(end, end + 2))) end -= 1;
  return text.slice(0, end);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // The specification asks for the raw text rather than an error.
    return text;
  }
}
