// What an ERROR frame says. Every error closes its connection, as STOMP requires.

import { ExchangeError, type ExchangeErrorKind } from "@varve/gateway-exchanges";
import { type CloseLabel, type CloseReason, FrameError } from "@varve/listener";
import { ClusterError } from "@varve/model";

export class StompError extends Error {
  override readonly name = "StompError";
  /** The `message` header of the ERROR frame. The error's own message is the frame's body. */
  readonly summary: string;

  constructor(summary: string, detail: string) {
    super(detail);
    this.summary = summary;
  }

  /** The label under which the node logs and counts the connection's close. */
  get closeLabel(): CloseLabel {
    return closeLabels[this.summary] ?? "protocol";
  }
}

/** The `message` header of an ERROR frame for each kind of error, in RabbitMQ's words where it has some. */
const summaries: Record<ExchangeErrorKind, string> = {
  denied: "access_refused",
  "not-found": "not_found",
  locked: "resource_locked",
  "in-use": "access_refused",
  precondition: "precondition_failed",
  invalid: "Invalid frame",
  "too-large": "Frame too large",
  limit: "resource_error",
  unavailable: "Unavailable",
};

const closeLabels: Record<string, CloseLabel> = {
  "Bad CONNECT": "denied",
  [summaries.denied]: "denied",
  [summaries["too-large"]]: "too-large",
  [summaries.limit]: "quota",
  [summaries.unavailable]: "unavailable",
};

export function invalidFrame(detail: string): StompError {
  return new StompError(summaries.invalid, detail);
}

export function overLimit(detail: string): StompError {
  return new StompError(summaries.limit, detail);
}

export function closingError({ kind, message }: CloseReason): StompError {
  if (kind === "malformed") return invalidFrame(message);
  return new StompError(kind === "too-large" ? summaries[kind] : "Connection closed", message);
}

/** Converts an error to its STOMP form. Undefined for an error that is a bug. */
export function stompErrorOf(error: unknown): StompError | undefined {
  if (error instanceof StompError) return error;
  if (error instanceof FrameError) return closingError(error);
  if (error instanceof ExchangeError) return new StompError(summaries[error.kind], error.message);
  if (!(error instanceof ClusterError)) return undefined;
  return new StompError(summaries[error.code === "THROTTLING_QUOTA_EXCEEDED" ? "limit" : "unavailable"], error.message);
}

/** Shortens a client's text for quoting in an error message. */
export function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 80));
}
