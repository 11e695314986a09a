// Reply codes, and the failures of the shared model as AMQP 0-9-1 reports them.

import { PoolError } from "@varve/gateway";
import { ExchangeError, type ExchangeErrorKind } from "@varve/gateway-exchanges";
import type { CloseLabel } from "@varve/listener";

const replyCodes = {
  CONNECTION_FORCED: 320,
  ACCESS_REFUSED: 403,
  NOT_FOUND: 404,
  RESOURCE_LOCKED: 405,
  PRECONDITION_FAILED: 406,
  FRAME_ERROR: 501,
  SYNTAX_ERROR: 502,
  COMMAND_INVALID: 503,
  CHANNEL_ERROR: 504,
  UNEXPECTED_FRAME: 505,
  RESOURCE_ERROR: 506,
  NOT_ALLOWED: 530,
  NOT_IMPLEMENTED: 540,
  INTERNAL_ERROR: 541,
} as const;

export type ReplyName = keyof typeof replyCodes;

const closeLabels: { readonly [Name in ReplyName]?: CloseLabel } = {
  CONNECTION_FORCED: "unavailable",
  ACCESS_REFUSED: "denied",
  RESOURCE_ERROR: "quota",
  INTERNAL_ERROR: "unavailable",
};

/**
 * An AMQP 0-9-1 channel or connection error. The message has RabbitMQ's form, `NOT_FOUND - cause`, which
 * frameworks parse.
 */
export class AmqpError extends Error {
  override readonly name = "AmqpError";
  readonly replyCode: number;
  /** How the node logs and counts a connection that it closes. */
  readonly closeLabel: CloseLabel;

  constructor(reply: ReplyName, cause: string) {
    super(`${reply} - ${cause}`);
    this.replyCode = replyCodes[reply];
    this.closeLabel = closeLabels[reply] ?? "protocol";
  }

  /** Whether this error closes the whole connection, and not only the channel. */
  get closesConnection(): boolean {
    return this.replyCode < 400 || this.replyCode >= 500;
  }
}

const replyOfKind: Record<ExchangeErrorKind, ReplyName> = {
  denied: "ACCESS_REFUSED",
  "not-found": "NOT_FOUND",
  locked: "RESOURCE_LOCKED",
  "in-use": "ACCESS_REFUSED",
  precondition: "PRECONDITION_FAILED",
  invalid: "PRECONDITION_FAILED",
  "too-large": "PRECONDITION_FAILED",
  limit: "PRECONDITION_FAILED",
  // Clients recover by themselves from a closed connection, but not from a closed channel.
  unavailable: "INTERNAL_ERROR",
};

/**
 * Converts an error to its AMQP 0-9-1 form.
 * @returns undefined for an error that is a bug.
 */
export function amqpErrorOf(error: unknown): AmqpError | undefined {
  if (error instanceof AmqpError) return error;
  if (error instanceof ExchangeError) return new AmqpError(replyOfKind[error.kind], error.message);
  return error instanceof PoolError ? new AmqpError("RESOURCE_ERROR", error.message) : undefined;
}

export function preconditionFailed(cause: string): AmqpError {
  return new AmqpError("PRECONDITION_FAILED", cause);
}
