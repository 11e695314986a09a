// What the SDK throws beyond `ClusterError` itself: the same class with what a sender or a reader needs to decide what to do next.

import { ClusterError, type ErrorCode, type Offset, toFailure } from "@varve/model";

/**
 * Whether a failed write can still be in the log. `refused`: no attempt was stored, and none will be. `unknown`: an attempt ended without
 * an answer, so the record may be in the log, may come into it yet, or may never have reached it. Source: correctness.md 3.2.
 */
export type DeliveryOutcome = "refused" | "unknown";

/** No broker has answered where the cluster should be. */
export class ConnectError extends ClusterError {
  override readonly name = "ConnectError";

  override get help(): string {
    return "No broker has answered. See that the cluster is up and that its address is right, or name another broker.";
  }
}

/** A record was not acknowledged. */
export class DeliveryError extends ClusterError {
  override readonly name = "DeliveryError";
  readonly topic: string;
  /** Undefined when the record had not been given a partition. */
  readonly partition: number | undefined;
  readonly outcome: DeliveryOutcome;
  /** With `stopOnError`: the record failed only because an earlier one did, whose `code` it carries. */
  readonly skipped: boolean;

  constructor(code: ErrorCode, message: string, about: DeliveryErrorFields) {
    super(code, message, { cause: about.cause });
    this.topic = about.topic;
    this.partition = about.partition;
    this.outcome = about.outcome;
    this.skipped = about.skipped ?? false;
  }
}

export interface DeliveryErrorFields {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly outcome: DeliveryOutcome;
  readonly skipped?: boolean;
  readonly cause?: unknown;
}

/** An administrative change failed as a whole. Failures of single topics are part of the answer. */
export class ChangeError extends ClusterError {
  override readonly name = "ChangeError";
  /** `refused`: nothing was changed. `unknown`: it may have taken effect, or may yet; look before it is made again. */
  readonly outcome: DeliveryOutcome;

  constructor(code: ErrorCode, message: string, outcome: DeliveryOutcome, options?: { cause?: unknown }) {
    super(code, message, options);
    this.outcome = outcome;
  }
}

/** Records cannot be read: what stands in the log, or what came from it, is damaged. */
export class DamagedRecordsError extends ClusterError {
  override readonly name = "DamagedRecordsError";
  readonly topic: string;
  readonly partition: number;
  /** The first record that cannot be read. */
  readonly from: Offset;
  /** Where reading can go on: `seek` there to step over the damage. */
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
  override readonly name = "ProcessingTimeoutError";

  constructor(what: string, timeoutMs: number) {
    super(`${what} took longer than processingTimeoutMs (${timeoutMs} ms)`);
  }
}

/** `run` could neither handle a record nor dead-letter it. The record is not committed. */
export class HandlerError extends Error {
  override readonly name = "HandlerError";
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;

  constructor({ topic, partition, offset }: Pick<HandlerError, "topic" | "partition" | "offset">, problem: string, cause: unknown) {
    super(`${topic}-${partition} offset ${offset}: ${problem}: ${toFailure(cause).message}`, { cause });
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
  }
}
