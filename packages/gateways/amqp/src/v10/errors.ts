// Error conditions (AMQP 1.0, 2.8.14 to 2.8.18 and 4.5.8), and how other failures map to them.

import { PoolError } from "@varve/gateway";
import { ExchangeError, type ExchangeErrorKind } from "@varve/gateway-exchanges";
import type { CloseReason } from "@varve/listener";
import { ClusterError } from "@varve/model";

export type Condition =
  | "amqp:internal-error"
  | "amqp:not-found"
  | "amqp:unauthorized-access"
  | "amqp:decode-error"
  | "amqp:resource-limit-exceeded"
  | "amqp:not-allowed"
  | "amqp:invalid-field"
  | "amqp:not-implemented"
  | "amqp:resource-locked"
  | "amqp:precondition-failed"
  | "amqp:resource-deleted"
  | "amqp:illegal-state"
  | "amqp:connection:forced"
  | "amqp:connection:framing-error"
  | "amqp:session:handle-in-use"
  | "amqp:session:unattached-handle"
  | "amqp:link:transfer-limit-exceeded"
  | "amqp:link:message-size-exceeded"
  | "amqp:transaction:unknown-id"
  | "amqp:transaction:rollback";

/** An AMQP 1.0 error. It ends a delivery, link, session or connection, depending on where it is caught. */
export class AmqpError extends Error {
  override readonly name = "AmqpError";
  readonly condition: Condition;

  constructor(condition: Condition, description: string) {
    super(description);
    this.condition = condition;
  }
}

const exchangeConditions: Readonly<Record<ExchangeErrorKind, Condition>> = {
  denied: "amqp:unauthorized-access",
  "not-found": "amqp:not-found",
  locked: "amqp:resource-locked",
  "in-use": "amqp:resource-locked",
  precondition: "amqp:precondition-failed",
  invalid: "amqp:invalid-field",
  "too-large": "amqp:link:message-size-exceeded",
  limit: "amqp:resource-limit-exceeded",
  unavailable: "amqp:internal-error",
};

export const closeConditions: Readonly<Record<CloseReason["kind"], Condition>> = {
  malformed: "amqp:connection:framing-error",
  "too-large": "amqp:connection:framing-error",
  "login-timeout": "amqp:unauthorized-access",
  "login-ended": "amqp:unauthorized-access",
  idle: "amqp:resource-limit-exceeded",
  "slow-reader": "amqp:resource-limit-exceeded",
  overloaded: "amqp:resource-limit-exceeded",
  shutdown: "amqp:connection:forced",
  internal: "amqp:internal-error",
};

/**
 * Converts an error to its AMQP 1.0 form.
 * @throws `error` itself, if it is a fault of the node.
 */
export function amqpErrorOf(error: unknown): AmqpError {
  if (error instanceof AmqpError) return error;
  if (error instanceof ExchangeError) return new AmqpError(exchangeConditions[error.kind], error.message);
  if (error instanceof PoolError) return new AmqpError("amqp:resource-limit-exceeded", error.message);
  if (error instanceof ClusterError) return new AmqpError("amqp:internal-error", error.message);
  throw error;
}

export function decodeError(description: string): AmqpError {
  return new AmqpError("amqp:decode-error", description);
}

export function hasKind(error: unknown, kind: ExchangeErrorKind): boolean {
  return error instanceof ExchangeError && error.kind === kind;
}
