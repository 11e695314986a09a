// The SDK's error classes, which carry what an application needs to recover.

import { brandClass, brandKey, ClusterError, type ErrorCode, type Offset, toFailure } from "@varve/model";
import type { Receipt } from "../receipt.ts";

/**
 * Whether a failed write may have taken effect.
 * - `refused`: no attempt was stored, and none will be.
 * - `unknown`: the record may be in the log, may arrive later, or may never arrive.
 */
export type DeliveryOutcome = "refused" | "unknown";

/** Thrown if no bootstrap broker responded. */
export class ConnectError extends ClusterError {
  static {
    brandClass(ConnectError, "ConnectError");
  }

  override readonly name = "ConnectError";

  override get help(): string {
    return "No broker responded. Check that the cluster is running and the address is correct, or try another broker.";
  }
}

/** The error for a sent record that was not acknowledged, or for a list of records with such a one. */
export class DeliveryError extends ClusterError {
  static {
    brandClass(DeliveryError, "DeliveryError");
  }

  override readonly name = "DeliveryError";
  readonly topic: string;
  /** The record's partition. Undefined if the record failed before it was assigned a partition. */
  readonly partition: number | undefined;
  /** "refused" if certainly no record of the call is stored, so that it is safe to repeat; otherwise "unknown". */
  readonly outcome: DeliveryOutcome;
  /**
   * Whether the record failed only because another did, whose `code` it carries: an invalid one in its list, or with
   * `stopOnError` an earlier one.
   */
  readonly skipped: boolean;
  /** For a list: the index of the first record that failed by itself. `code` and `partition` are that record's. */
  readonly index: number | undefined;
  readonly #results: DeliveryErrorFields["results"];

  constructor(code: ErrorCode, message: string, about: DeliveryErrorFields) {
    super(code, message, { cause: about.cause });
    this.topic = about.topic;
    this.partition = about.partition;
    this.outcome = about.outcome;
    this.skipped = about.skipped ?? false;
    this.index = about.index;
    this.#results = about.results;
  }

  /** For a list: each record's receipt, or its own error. Loggers leave it out, since it can be long. */
  get results(): readonly (Receipt | DeliveryError)[] | undefined {
    return this.#results;
  }
}

/** A delivery callback. Called once, with either an error or a receipt. */
export type Settled = (error: DeliveryError | undefined, receipt: Receipt | undefined) => void;

export interface DeliveryErrorFields {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly outcome: DeliveryOutcome;
  readonly skipped?: boolean;
  readonly index?: number;
  readonly results?: readonly (Receipt | DeliveryError)[];
  readonly cause?: unknown;
}

/** A conditional append stored nothing, because its key has changed since the version that it names. */
export class ConflictError extends Error {
  static {
    brandClass(ConflictError, "ConflictError");
  }

  override readonly name = "ConflictError";
  readonly topic: string;
  readonly key: Uint8Array;

  constructor(topic: string, key: Uint8Array) {
    super(
      `${topic}: the key has changed since the version in ifUnchanged, or the log can no longer tell; read it again, and repeat the decision`,
    );
    this.topic = topic;
    this.key = key;
  }
}

/** An admin request failed as a whole. Per-topic failures are returned as outcomes instead. */
export class ChangeError extends ClusterError {
  static {
    brandClass(ChangeError, "ChangeError");
  }

  override readonly name = "ChangeError";
  /**
   * `refused`: nothing changed. `unknown`: the change may take or have taken effect; check before
   * retrying.
   */
  readonly outcome: DeliveryOutcome;

  constructor(code: ErrorCode, message: string, outcome: DeliveryOutcome, options?: { cause?: unknown }) {
    super(code, message, options);
    this.outcome = outcome;
  }
}

/** Fetched records are corrupt. */
export class DamagedRecordsError extends ClusterError {
  static {
    brandClass(DamagedRecordsError, "DamagedRecordsError");
  }

  override readonly name = "DamagedRecordsError";
  readonly topic: string;
  readonly partition: number;
  /** The offset of the first corrupt record. */
  readonly from: Offset;
  /** The offset to `seek` to in order to skip the corrupt records. */
  readonly resumeAt: Offset;

  constructor(code: ErrorCode, message: string, about: DamageFields) {
    super(code, message, { cause: about.cause });
    this.topic = about.topic;
    this.partition = about.partition;
    this.from = about.from;
    this.resumeAt = about.resumeAt;
  }
}

export interface DamageFields {
  readonly topic: string;
  readonly partition: number;
  readonly from: Offset;
  readonly resumeAt: Offset;
  readonly cause?: unknown;
}

/** A loop body, handler or callback of a group member exceeded `processingTimeoutMs`. */
export class ProcessingTimeoutError extends Error {
  static {
    brandClass(ProcessingTimeoutError, "ProcessingTimeoutError");
  }

  override readonly name = "ProcessingTimeoutError";

  constructor(what: string, timeoutMs: number, option = "processingTimeoutMs") {
    super(`${what} took longer than ${option} (${timeoutMs} ms)`);
  }
}

/**
 * A handler throws this to wait for something that is down, such as its database. The record or job is tried
 * again, for as long as it takes and without using an attempt, and the client warns with this error's message.
 * It works in `run`, pipelines and queue workers. See docs/groups.md.
 *
 * ```ts
 * if (error.code === "ECONNREFUSED") throw new OutageError("the database is down", { cause: error });
 * ```
 */
export class OutageError extends Error {
  static {
    brandClass(OutageError, "OutageError");
  }

  override readonly name = "OutageError";
}

/** `run` or a pipeline could neither handle a record nor dead-letter it. The record is not committed. */
export class HandlerError extends Error {
  static {
    brandClass(HandlerError, "HandlerError");
  }

  override readonly name = "HandlerError";
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  /** The `code` of `cause`, if it has one. */
  declare readonly code?: unknown;

  constructor(
    { topic, partition, offset }: Pick<HandlerError, "topic" | "partition" | "offset">,
    problem: string,
    cause: unknown,
  ) {
    super(`${topic}-${partition} offset ${offset}: ${problem}: ${toFailure(cause).message}`, { cause });
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    if (typeof cause === "object" && cause !== null && "code" in cause) this.code = cause.code;
  }
}

/**
 * Makes `error` also an instance of its cause's class, with the cause's fields and methods. The manual promises this
 * for a pipeline without failure options, so that an application's `catch` can test for its own error classes.
 */
export function blendWithCause(error: HandlerError): HandlerError {
  const { cause } = error;
  if (!(cause instanceof Error)) return error;
  // Getters and methods may use private fields, which only the cause itself has.
  const get = (_: object, key: string | symbol): unknown => {
    const value: unknown = Reflect.get(cause, key);
    return typeof value === "function" && !(key in Error.prototype) ? value.bind(cause) : value;
  };
  const prototype = Object.create(cause, { [brandKey("HandlerError")]: { configurable: true } });
  return Object.setPrototypeOf(error, new Proxy(prototype, { get }));
}
