// The failures of the shared model, which each protocol maps to its own codes.

export type ExchangeErrorKind =
  | "denied"
  | "not-found"
  /** The queue is exclusive to another connection. */
  | "locked"
  /** The queue has an exclusive consumer, or one was asked for beside others. */
  | "in-use"
  /** An unequal redeclaration, a bad argument, or an `ifUnused` or `ifEmpty` that does not hold. */
  | "precondition"
  /** An unknown exchange type, or a bad selector or address. */
  | "invalid"
  | "too-large"
  /** A limit on entries or memory, or a full queue that rejects messages. */
  | "limit"
  /** The cluster cannot do it now. A message may have been stored all the same. */
  | "unavailable";

/** Its message may be sent to the client. */
export class ExchangeError extends Error {
  readonly kind: ExchangeErrorKind;

  constructor(kind: ExchangeErrorKind, message: string) {
    super(message);
    this.name = "ExchangeError";
    this.kind = kind;
  }
}

/** A redeclaration differs from the queue or exchange that exists. */
export class InequivalentError extends ExchangeError {
  constructor(message: string) {
    super("precondition", message);
  }
}
