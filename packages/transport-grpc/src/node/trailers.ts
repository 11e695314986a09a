// Converts between `StreamStatus` and gRPC's trailers. Source: grpc/doc/PROTOCOL-HTTP2.md.

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import { type StatusName, type StreamStatus, statusNumbers } from "@varve/runtime";
import { statusMessageCharactersMax } from "./settings.ts";

export const errorTrailer = "varve-error";

const names = Object.keys(statusNumbers) as readonly StatusName[];

export function statusName(code: number): StatusName {
  return names[code] ?? "UNKNOWN";
}

export function toTrailers({ status, message, error }: StreamStatus): OutgoingHttpHeaders {
  // encodeURI throws on half a surrogate pair.
  const text = encodeURI(message.slice(0, statusMessageCharactersMax).toWellFormed());
  const trailers = { "grpc-status": statusNumbers[status], "grpc-message": text };
  return error === undefined ? trailers : { ...trailers, [errorTrailer]: error };
}

/** @returns undefined if the headers hold no status. */
export function fromTrailers(trailers: IncomingHttpHeaders): StreamStatus | undefined {
  const { "grpc-status": code, "grpc-message": text = "", [errorTrailer]: error } = trailers;
  if (code === undefined) return undefined;
  const status = { status: statusName(Number(code)), message: decoded(String(text)) };
  return typeof error === "string" ? { ...status, error } : status;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // The specification asks for the raw text rather than an error.
    return text;
  }
}
