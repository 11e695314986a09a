// What the engine needs to know about a kind of stateful pipeline.

import type { Clock } from "@varve/runtime";
import type { ConsumerRecord } from "../../consumer/consumer-record.ts";
import type { TopicRef } from "../../typed/topic.ts";
import type { TopicReader } from "../../typed/topic-reader.ts";
import type { TypedPipelineTransaction } from "../../typed/transactions.ts";
import type { StateError } from "../errors.ts";
import type { Entry } from "../stores/entry.ts";
import type { PartitionState, Result } from "./partition-state.ts";

/** One input record on its way into an operator. */
export interface Arrival {
  readonly state: PartitionState;
  /** Decoded, if its topic is typed. */
  readonly record: ConsumerRecord;
  readonly raw: ConsumerRecord;
  /** The result of `groupBy`, if there is one. */
  readonly groupKey: string | undefined;
  readonly timeMs: number;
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
  readonly lateTopic: string | undefined;
}

export interface Operator {
  /** Stored with the state. A pipeline with another signature cannot use that state. */
  readonly signature: string;
  readonly streams: readonly TopicRef[];
  /** An input that is read from its start, and never repartitioned. */
  readonly table?: TopicRef | undefined;
  readonly directory: string | undefined;
  readonly groupBy?: ((record: ConsumerRecord) => string) | undefined;
  /** The event time of a stream's record. Default: its timestamp. */
  readonly time?: ((record: ConsumerRecord) => number) | undefined;
  /** Set if entries are due by stream time. Otherwise they are due by the wall clock. */
  readonly eventTime?: EventTimeSettings | undefined;
  onRecord(arrival: Arrival): unknown;
  /** Gets the table's tombstones, which no schema sees. */
  onTombstone?(state: PartitionState, raw: ConsumerRecord): void;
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
  /** Ends the pipeline and throws, so that no `catch` or retry can hide the error. */
  fail(error: StateError): never;
}
