// What the engine needs to know about a kind of stateful pipeline.

import type { Clock } from "@varve/runtime";
import type { StateError } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { StateInputOptions } from "../../log/transaction/pipeline-extension.ts";
import type { TopicRef } from "../../log/typed/topic.ts";
import type { TopicReader } from "../../log/typed/topic-reader.ts";
import type { TypedPipelineTransaction } from "../../log/typed/transactions.ts";
import type { Entry } from "../stores/entry.ts";
import type { PartitionState, Result } from "./partition-state.ts";

/**
 * One input record with its context, such as its event time and its partition's state, as an aggregate,
 * a join or keyed state receives it.
 */
export interface Arrival {
  readonly state: PartitionState;
  /** The input record, decoded if its topic is typed. */
  readonly record: ConsumerRecord;
  /** The input record with its key and value as bytes. */
  readonly raw: ConsumerRecord;
  /** The key under which the record was repartitioned, if it was. */
  readonly groupKey: string | undefined;
  /** The record's event time, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
  /**
   * The time by which the record advances stream time: its event time, or about the time of writing
   * if its producer's clock runs ahead.
   */
  readonly placeMs: number;
  /**
   * The next offset to process in this partition of the pipeline's first input topic. A stream-table join, whose
   * first input is the table, reads from it how far the table has been loaded.
   */
  readonly firstInputOffset: number;
  readonly tx: TypedPipelineTransaction;
  /** Counts the record as late, and sends it to the topic for late records. */
  late(): unknown;
  /**
   * Reports a state key that the handler has used for this record, so that the pipeline can warn if that key
   * belongs to another partition.
   */
  readonly onKey: (key: string) => void;
}

export interface EventTimeSettings {
  readonly graceMs: number;
  /**
   * After this long without a record, stream time advances with the wall clock. May be infinite.
   */
  readonly idleMs: number;
  readonly lateTopic?: string | undefined;
  /**
   * Extra event time for which windows stay open for out-of-order records, on top of `graceMs`. Once
   * the pipeline has read all available input, it is enough for this margin to have passed on the wall
   * clock, so that no newer record is needed to end it.
   */
  readonly marginMs: number;
  /**
   * Whether a pipeline that reaches its `until` position closes all open windows. If undefined, open windows cause
   * a warning.
   */
  readonly closeAtEnd: boolean | undefined;
  /**
   * Whether the pipeline's state consists of time windows, rather than keyed values or the rows of a
   * table.
   */
  readonly hasWindows?: boolean;
  /**
   * Whether one record alone may advance stream time by more than a minute (`leapMsMax`). By default a
   * second record must confirm such a jump, in case the first producer's clock is wrong.
   */
  readonly trustsLeaps?: boolean;
  /** The text of the warning about late records: their effect on the results, and the remedy. */
  readonly lateWarning: string;
}

export interface Operator extends StateInputOptions<ConsumerRecord> {
  /**
   * Describes the pipeline's stateful logic, such as "sessions with gaps of 500 ms". The text is stored with the
   * state, and a pipeline with a different text cannot use that state.
   */
  readonly signature: string;
  readonly streams: readonly TopicRef[];
  /**
   * The table topic of a join, which is read from its start. `groupBy` and `time` do not apply to
   * it.
   */
  readonly table?: TopicRef | undefined;
  readonly directory: string | undefined;
  /**
   * In a stream-table join, how far in event time the table is read ahead of the stream, so that
   * delayed rows arrive before the records that need them. May be infinite.
   */
  readonly tableLeadMs?: number | undefined;
  /** Selects the input records to process. The others are skipped, but still advance stream time. */
  readonly filter?: ((record: ConsumerRecord) => boolean) | undefined;
  /** Whether the handler chooses the keys of the state, so that they need not follow the records' keys. */
  readonly handlerChoosesKeys?: boolean | undefined;
  /**
   * The default time to live of a state key, in milliseconds. When it is added to an existing
   * pipeline, the stored keys that have no expiry are also given this time to live.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Whether the pipeline has callbacks for timers or expiries. These must fire in time order, each
   * before any record that is past its time, so that results do not depend on where transactions end.
   */
  readonly hasTimers?: boolean | undefined;
  /**
   * The application's handler in an `orderedPipeline`, which keeps no state. It gets the records of
   * all input partitions in time order, and replaces `onRecord`.
   */
  readonly onMerged?: ((record: ConsumerRecord, tx: TypedPipelineTransaction) => unknown) | undefined;
  /**
   * The settings by which stream time closes windows and expires keys. If undefined, keys expire by the
   * wall clock.
   */
  readonly eventTime?: EventTimeSettings | undefined;
  /**
   * Applies an input record to the state. Also called for a table's tombstones, which bypass the
   * schema.
   */
  onRecord?(arrival: Arrival): unknown;
  /**
   * Handles a stored value whose time has come, such as a window to close. It is called again while the
   * value stays due, so it must eventually delete or postpone it. By default the value is deleted.
   */
  onDue?(state: PartitionState, key: string, entry: Entry): Result | undefined;
  /** Called after a transaction has committed, with the number of its late records. */
  onLate?(count: number): void;
}

/**
 * The services that a pipeline offers to its stateful logic (an aggregate, a join or keyed state), such
 * as its clock and warnings.
 */
export interface OperatorHost {
  readonly id: string;
  readonly clock: Clock;
  /** Decodes the records of typed inputs. */
  readonly reader: () => TopicReader | undefined;
  /** Warns unless this instance has already warned of this event. */
  warnOnce(event: string, message: string): void;
  /** Ends the pipeline and throws, so that no `catch` or retry can hide the error. */
  fail(error: StateError): never;
}
