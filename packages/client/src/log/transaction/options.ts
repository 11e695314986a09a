// The public types, defaults and bounds of `transaction` and `pipeline`.

import type { Codec, LogPlaceInput } from "@varve/model";
import type { Settled } from "../../base/errors/errors.ts";
import { type BoundsTable, consumerBounds, groupBounds } from "../../base/options/options.ts";
import type { Receipt } from "../../base/receipt.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { JobOptions } from "../../base/records/job-options.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { GroupOptions, Subscription } from "../group/group-options.ts";
import type { FailureOptions, GroupRun } from "../run/run-options.ts";

/** An open transaction. Any record that fails aborts it, whether or not the caller awaits the failure. */
export interface Transaction {
  /** Aborts, with the cause, as soon as the transaction can no longer commit. */
  readonly signal: AbortSignal;
  /**
   * Sends records in the transaction. Resolves when the records are stored, though not yet
   * committed. The commit waits for every send.
   * @throws as `Producer.send`; the cause of an earlier failure; INVALID_TXN_STATE after the end.
   */
  send(topic: string, record: ProducerRecord, options?: JobOptions): Promise<Receipt>;
  send(topic: string, records: readonly ProducerRecord[], options?: JobOptions): Promise<readonly Receipt[]>;
  send(
    topic: string,
    records: ProducerRecord | readonly ProducerRecord[],
    options?: JobOptions,
  ): Promise<Receipt | readonly Receipt[]>;
  /**
   * Buffers a record without creating a promise, as `Producer.post` does.
   * @returns false if the buffer is now full; await `ready` before posting again.
   */
  post(topic: string, record: ProducerRecord, settled?: Settled): boolean;
  /** Resolves when `post` may be called. */
  ready(): Promise<void>;
}

export type TransactionBody<T> = (tx: Transaction) => T | Promise<T>;

export interface TransactionOptions {
  /**
   * The transactional id. Calls with the same id run one after another, and the first one fences
   * other clients that use it. By default the client generates ids, and calls run concurrently.
   */
  readonly id?: string | undefined;
  /**
   * Whether to take over the transactional `id` again, even if another client has fenced this one since its first
   * use. Pass it when a leader election has made this process the id's owner. Default false.
   */
  readonly takeOver?: boolean | undefined;
  /** A transaction that has not begun to commit after this long aborts. Default 60,000. */
  readonly timeoutMs?: number | undefined;
  /** The codec for record batches. Default "none". */
  readonly compression?: Codec | undefined;
  /** Aborts the transaction. Once the commit is sent, it only ends the wait, with `CommitUnknownError`. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The `tx` that a pipeline's handler gets. Records sent through it commit atomically with the input record's
 * offset. One transaction usually covers many input records.
 */
export interface PipelineTransaction {
  /** Aborts, with the cause, as soon as the transaction can no longer commit. */
  readonly signal: AbortSignal;
  /**
   * Buffers the records, and resolves when the buffer has space for more. It does not wait for an
   * ack, which would cost a round trip for each input record; the commit does.
   */
  send(topic: string, records: ProducerRecord | readonly ProducerRecord[], options?: JobOptions): Promise<void>;
}

/**
 * A pipeline's handler. Called for one record at a time, and again for the records of an aborted
 * transaction.
 */
export type PipelineHandler = (record: ConsumerRecord, tx: PipelineTransaction) => unknown;

/**
 * The options of `varve.pipeline`. Without `retry` and `deadLetter`, a record gets one attempt.
 * Dead letters are written in the transaction, and nothing that a failed attempt has sent is
 * committed. The ranges of the numeric options are in `pipelineBounds`, `groupBounds` and
 * `consumerBounds`.
 */
export interface PipelineOptions extends Omit<GroupOptions, "group" | "from">, FailureOptions {
  /** The consumer group. Pipelines with the same id share the input's partitions. */
  readonly id: string;
  /** The input topics. */
  readonly topics?: Subscription | undefined;
  /**
   * With `topics`: where to start in partitions without a committed offset. Default "earliest".
   * Without `topics`: the input topics.
   */
  readonly from?: LogPlaceInput | Subscription | undefined;
  /** Where to start if `from` names the input topics. */
  readonly start?: LogPlaceInput | undefined;
  /**
   * The time limit of one transaction, and so how long a crashed instance blocks readers. Default
   * 10,000.
   */
  readonly timeoutMs?: number | undefined;
  /** How long a transaction takes in records; at most half of timeoutMs. Default 100. */
  readonly commitIntervalMs?: number | undefined;
  /** The most input records in one transaction. Default 100,000. */
  readonly commitRecordsMax?: number | undefined;
  /** The codec for the output. Default "none". */
  readonly compression?: Codec | undefined;
  /** Time limit for one rebalance callback. Default 300,000. */
  readonly processingTimeoutMs?: number | undefined;
  /**
   * Called when a transaction has aborted or has an unknown outcome. The pipeline continues at the
   * committed offsets.
   */
  readonly onAbort?: ((error: unknown) => void) | undefined;
}

/**
 * A running pipeline. As a promise, it settles after the last transaction has ended and the member
 * has left its group.
 */
export interface Pipeline extends GroupRun {
  /** Commits the records handled so far and ends the pipeline. It returns at once, so a handler may call it. */
  close(): void;
}

export const transactionBounds = {
  timeoutMs: {
    default: 60_000,
    min: 100,
    max: 86_400_000,
    about:
      "A transaction that has not begun to commit after this long aborts. At most the broker's transaction.max.timeout.ms.",
  },
} as const;
transactionBounds satisfies BoundsTable;

export const pipelineBounds = {
  timeoutMs: {
    default: 10_000,
    min: 100,
    max: 86_400_000,
    about: "Limits one transaction, and so how long a crashed instance blocks readers.",
  },
  commitIntervalMs: {
    default: 100,
    min: 0,
    max: 600_000,
    about: "How long a transaction takes in records; at most half of timeoutMs.",
  },
  commitRecordsMax: { default: 100_000, min: 1, max: 1_000_000_000, about: "Input records in one transaction." },
} as const;
pipelineBounds satisfies BoundsTable;

export const transactionOptionNames: Record<keyof TransactionOptions, unknown> = {
  id: true,
  takeOver: true,
  ...transactionBounds,
  compression: true,
  signal: true,
};

export const pipelineOptionNames: Record<keyof PipelineOptions, unknown> = {
  id: true,
  topics: true,
  from: true,
  start: true,
  until: true,
  compression: true,
  signal: true,
  isolation: true,
  assignor: true,
  instanceId: true,
  clientId: true,
  retry: true,
  deadLetter: true,
  onError: true,
  onAbort: true,
  onAssigned: true,
  onRevoked: true,
  onLost: true,
  onCommitted: true,
  onReset: true,
  onOutOfRange: true,
  onDamaged: true,
  ...consumerBounds,
  ...groupBounds,
  ...pipelineBounds,
};
