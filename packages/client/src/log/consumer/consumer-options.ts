// Consumer options.

import type { Isolation } from "@varve/api";
import { ClusterError, type LogPlaceInput, type Offset } from "@varve/model";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { DamagedRecordsError } from "../../base/errors/errors.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";

/** A partition to read. Its `from` and `until` override the consumer's. */
export interface Assignment extends TopicPartition {
  readonly from?: LogPlaceInput | undefined;
  readonly until?: Until | LogPlaceInput | undefined;
}

/** Where reading stops: never, at the initial end of the log, or before an offset or timestamp. */
export type Until = "never" | "end" | { readonly offset: Offset | number } | { readonly timestamp: number };

/**
 * The options of `varve.consume` without a group. The ranges of the numeric options are in
 * `consumerBounds`.
 */
export interface ConsumerOptions {
  /** Where to start. Default "latest": only new records. Also takes "start", "end", "@42", "-2h" and ISO times. */
  readonly from?: LogPlaceInput | undefined;
  /**
   * Where the consumer stops reading: at the "end" that the log has when it starts, or before an offset or time.
   * Default "never". If `from` is a time too, a consumer without a group delivers exactly the records whose
   * timestamps are in that range, wherever they lie in the log.
   */
  readonly until?: Until | LogPlaceInput | undefined;
  /**
   * "read-committed" (default) drops aborted records, and treats the start of the oldest open
   * transaction as the end of the log. "read-uncommitted" delivers records of any transaction.
   */
  readonly isolation?: Isolation | undefined;
  /** The partitions to read in each topic. Default: all, including new ones if `until` is "never". */
  readonly partitions?: readonly number[] | undefined;
  /** Closes the consumer immediately. Pending reads reject with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * What to do if the position is outside the log or the topic was recreated, like Kafka's
   * `auto.offset.reset`. Default "throw".
   */
  readonly onOutOfRange?: "throw" | "earliest" | "latest" | undefined;
  /** What to do with corrupt records. A function decides per error. Default "throw". */
  readonly onDamaged?: "throw" | "skip" | ((error: DamagedRecordsError) => "throw" | "skip") | undefined;
  /** How long a broker may wait for minBytes before it responds. Default 500. */
  readonly maxWaitMs?: number | undefined;
  /** A broker responds to a fetch as soon as this many bytes are available. Default 1. */
  readonly minBytes?: number | undefined;
  /** Size limit of a fetch response. A larger first batch is still returned whole. Default 4 MiB. */
  readonly maxBytes?: number | undefined;
  /** Size limit for one partition's data in a fetch response. Default 1 MiB. */
  readonly partitionMaxBytes?: number | undefined;
  /** Limit on fetched but unconsumed bytes per broker. The last response may exceed it. Default 8 MiB. */
  readonly prefetchBytes?: number | undefined;
  /** Delivers only this key's records. A topic's key index then spares it the other batches. @internal */
  readonly key?: Uint8Array | undefined;
  /** Whether a consumer without a group also gets the copies that redrives wrote for groups and queues. @internal */
  readonly includeRedriven?: boolean | undefined;
}

/**
 * Returns a consumer's isolation level.
 * @throws {ClusterError} INVALID_CONFIG for an unknown one.
 */
export function isolationOf({ isolation = "read-committed" }: ConsumerOptions): Isolation {
  if (isolation === "read-committed" || isolation === "read-uncommitted") return isolation;
  throw new ClusterError(
    "INVALID_CONFIG",
    `isolation is ${describeValue(isolation)}; expected "read-committed" or "read-uncommitted"`,
  );
}
