// Describes what a handler threw, for a dead letter's `varve.dlq.stack` header and for warnings.

import { deadLetterStackLengthMax } from "@varve/model";

const causesMax = 4;

/** The name, message and stack of an error and of its causes. Undefined for any other value. */
export function describeFailure(thrown: unknown): string | undefined {
  if (!isErrorLike(thrown)) return undefined;
  const chain: unknown[] = [thrown];
  for (let cause = thrown.cause; cause !== undefined && chain.length <= causesMax && !chain.includes(cause);) {
    chain.push(cause);
    cause = isErrorLike(cause) ? cause.cause : undefined;
  }
  // Each gets a share, so that a deep stack does not crowd out the root cause.
  const lengthMax = Math.floor(deadLetterStackLengthMax / chain.length) - 1;
  const parts = chain.map((error, at) =>
    `${at === 0 ? "" : "Caused by: "}${stackOf(error, lengthMax)}`.slice(0, lengthMax),
  );
  return parts.join("\n").toWellFormed();
}

/**
 * Whether a value looks like an error. Errors from another realm, as under Jest, are not instances of this one's
 * `Error`.
 */
function isErrorLike(value: unknown): value is Error {
  return typeof value === "object" && value !== null && typeof (value as Error).message === "string";
}

/**
 * Returns an error's stack with its current name and message. The first line of `stack` is fixed when an error is
 * created, and can lack a name that was set later.
 */
function stackOf(error: unknown, lengthMax: number): string {
  if (!isErrorLike(error)) return typeof error === "object" ? Object.prototype.toString.call(error) : String(error);
  const stack = typeof error.stack === "string" ? error.stack : "";
  const framesAt = stack.indexOf("\n    at ");
  return `${error.name ?? "Error"}: ${error.message.slice(0, lengthMax / 2)}${framesAt < 0 ? "" : stack.slice(framesAt)}`;
}
