// The failures of the shared model, which each protocol maps to its own codes.

export type ExchangeErrorKind =
  | "denied"
  | "not-found"
  /** The queue is exclusive to another connection. */
  | "locked"
  /** The queue has an exclusive consumer, or an exclusive consumer was requested while it has others. */
  | "in-use"
  /**
   * A redeclaration differs from the existing queue or exchange, an argument is invalid, or an `ifUnused` or
   * `ifEmpty` condition does not hold.
   */
  | "precondition"
  /** An unknown exchange type, or a bad selector or address. */
  | "invalid"
  | "too-large"
  /** A limit on declarations or memory was reached, or a full queue rejects messages. */
  | "limit"
  /** The cluster cannot serve the request now. A message may have been stored anyway. */
  | "unavailable";

/** A failed operation on an exchange or queue. Its message is safe to send to the client. */
export class ExchangeError extends Error {
  readonly kind: ExchangeErrorKind;

  constructor(kind: ExchangeErrorKind, message: string) {
    super(message);
    this.name = "ExchangeError";
    this.kind = kind;
  }
}

/** Thrown when a redeclaration differs from the existing queue or exchange. */
export class InequivalentError extends ExchangeError {
  constructor(message: string) {
    super("precondition", message);
  }
}
