// Converts between `StreamStatus` and gRPC's trailers. Source: grpc/doc/PROTOCOL-HTTP2.md.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import { type StatusName, type StreamStatus, statusNumbers } from "@varve/runtime";
import { statusMessageCharactersMax } from "./settings.ts";

const errorTrailer = "varve-error";
const tlsFailureTrailer = "varve-tls-failure";

const names = Object.keys(statusNumbers) as readonly StatusName[];

export function toTrailers({ status, message, error, isTlsFailure }: StreamStatus): OutgoingHttpHeaders {
  const trailers: OutgoingHttpHeaders = { "grpc-status": statusNumbers[status], "grpc-message": encoded(message) };
  if (error !== undefined) trailers[errorTrailer] = error;
  if (isTlsFailure) trailers[tlsFailureTrailer] = "1";
  return trailers;
}

/** @returns undefined if the headers hold no status. */
export function fromTrailers(trailers: IncomingHttpHeaders): StreamStatus | undefined {
  const { "grpc-status": code, "grpc-message": text = "" } = trailers;
  if (code === undefined) return undefined;
  return toStatus(Number(code), decoded(String(text)), (name) => trailers[name]);
}

export function toStatus(code: number, message: string, trailer: (name: string) => unknown): StreamStatus {
  const status = { status: names[code] ?? "UNKNOWN", message };
  const error = trailer(errorTrailer);
  if (typeof error !== "string") return status;
  return trailer(tlsFailureTrailer) === undefined ? { ...status, error } : { ...status, error, isTlsFailure: true };
}

export function tlsFailure(message: string): StreamStatus {
  return { status: "UNAUTHENTICATED", error: "SASL_AUTHENTICATION_FAILED", isTlsFailure: true, message };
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
