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

/** One input record on its way into an operator. */
export interface Arrival {
  readonly state: PartitionState;
  /** Decoded, if its topic is typed. */
  readonly record: ConsumerRecord;
  readonly raw: ConsumerRecord;
  /** The key under which the record was repartitioned, if it was. */
  readonly groupKey: string | undefined;
  /** The event time. */
  readonly timeMs: number;
  /** The event time, or about the time of writing if the record's clock is fast. */
  readonly placeMs: number;
  /** How far the task has read its first input, which in a join is the table. */
  readonly firstInputOffset: number;
  readonly tx: TypedPipelineTransaction;
  /** Counts the record as late, and sends it to the topic for late records. */
  late(): unknown;
}

export interface EventTimeSettings {
  readonly graceMs: number;
  /** May be infinite. */
  readonly idleMs: number;
  readonly lateTopic?: string | undefined;
  /** A further grace period, which an input without a backlog needs only until the clock has passed it too. */
  readonly marginMs: number;
  /** Whether a bounded run closes every entry at its end. If undefined, open entries cause a warning. */
  readonly closeAtEnd: boolean | undefined;
  /** Whether the entries are windows, rather than keyed state or the rows of a table. */
  readonly hasWindows?: boolean;
  /** Whether a leap moves stream time without waiting for a second record. */
  readonly takesLeaps?: boolean;
  /** What a late record means for the results, and the remedy. */
  readonly lateWarning: string;
}

export interface Operator extends StateInputOptions<ConsumerRecord> {
  /** Stored with the state. A pipeline with another signature cannot use that state. */
  readonly signature: string;
  readonly streams: readonly TopicRef[];
  /** An input that is read from its start. `groupBy` and `time` do not apply to it. */
  readonly table?: TopicRef | undefined;
  readonly directory: string | undefined;
  /** How far in time the table is read ahead of the streams. May be infinite. */
  readonly tableLeadMs?: number | undefined;
  /** Records for which this returns false only move stream time. */
  readonly filter?: ((record: ConsumerRecord) => boolean) | undefined;
  /** Whether the handler chooses the keys of the state, so that they need not follow the records' keys. */
  readonly hasFreeKeys?: boolean | undefined;
  /** The time to live for stored keys that have none. */
  readonly ttlMs?: number | undefined;
  /** Whether due entries must close in the order of their times, each before the first record that is past it. */
  readonly hasTimers?: boolean | undefined;
  /** Set if the pipeline has no state, but only merges its inputs by time. It replaces `onRecord`. */
  readonly onMerged?: ((record: ConsumerRecord, tx: TypedPipelineTransaction) => unknown) | undefined;
  /** Set if entries are due by stream time. Otherwise they are due by the wall clock. */
  readonly eventTime?: EventTimeSettings | undefined;
  /** Also gets a table's tombstones, which no schema sees. */
  onRecord?(arrival: Arrival): unknown;
  /** Must delete the entry, or make progress towards a later due time. Default: deletes it. */
  onDue?(state: PartitionState, key: string, entry: Entry): Result | undefined;
  /** Called after a transaction has committed, with the number of its late records. */
  onLate?(count: number): void;
}

/** What an operator gets from its pipeline. */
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
