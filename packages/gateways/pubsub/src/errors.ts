// Failures as Pub/Sub's clients expect them: a gRPC status with a message.

import { withoutRelayAddresses } from "@varve/model";
import type { StatusName, StreamStatus } from "@varve/runtime";
import { errorStatus } from "@varve/transport-grpc";

export class StatusError extends Error {
  readonly status: StreamStatus;

  /**
   * Creates an error with a gRPC status.
   * @param details an encoded `google.rpc.Status`.
   */
  constructor(status: StatusName, message: string, details?: Uint8Array) {
    super(message);
    this.status = { status, message, ...(details && { details }) };
  }
}

export function invalidArgument(message: string): StatusError {
  return new StatusError("INVALID_ARGUMENT", message);
}

export function notFound(name: string): StatusError {
  return new StatusError("NOT_FOUND", `Resource not found (resource=${name}).`);
}

export function alreadyExists(name: string): StatusError {
  return new StatusError("ALREADY_EXISTS", `Resource already exists (resource=${name}).`);
}

export function unimplemented(what: string): StatusError {
  return new StatusError("UNIMPLEMENTED", `Varve does not support ${what}`);
}

/** Converts an error to a gRPC status. Rethrows invariant and corruption errors, which must end the process. */
export function statusOf(error: unknown): StreamStatus {
  if (error instanceof StatusError) return error.status;
  const status = errorStatus(error);
  return { ...status, message: withoutRelayAddresses(status.message) };
}

/** A client's text, short enough for an error message. */
export function quoted(text: string): string {
  return JSON.stringify(text.length > 100 ? `${text.slice(0, 100)}...` : text);
}
