// Derives the types of a call's records, handler and options from the topics that it is given.
// A topic of type `any` (`unknown extends T`) counts as a name.

import type { LogPlaceInput, Offset } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Consumer } from "../consumer/consumer.ts";
import type { Assignment } from "../consumer/consumer-options.ts";
import type { CommitOptions, Committable, GroupConsumer } from "../group/group-consumer.ts";
import type { PipelineOptions } from "../transaction/options.ts";
import type { InvalidRecordError } from "./errors.ts";
import type { StandardSchema } from "./standard-schema.ts";
import type { Topic, TopicRef, WithTopicRef } from "./topic.ts";
import type { TypedBatch, TypedRecord } from "./typed-record.ts";

/** The type of the values that an application sends to a typed topic: its schema's input. */
export type InputOf<T> = T extends { readonly schema: StandardSchema<infer Input, unknown> } ? Input : never;
/** The type of the values that an application reads from a typed topic: its schema's output. */
export type OutputOf<T> = T extends { readonly schema: StandardSchema<unknown, infer Output> } ? Output : never;

export interface TypedProducerRecord<Value> extends Omit<ProducerRecord, "value"> {
  /**
   * The value to send, which the topic's schema validates. `null` is a tombstone, if the schema
   * accepts it.
   */
  readonly value: Value;
}

/** The type of the records that `send` accepts for topic `T`. */
export type ProducerRecordOf<T> = unknown extends T
  ? ProducerRecord
  : T extends Topic
    ? TypedProducerRecord<InputOf<T>>
    : ProducerRecord;

export type TopicRefs = TopicRef | readonly TopicRef[];

type IsTyped<T> = unknown extends T
  ? false
  : T extends Topic
    ? true
    : T extends readonly (infer Item)[] | { readonly topic: infer Item }
      ? IsTyped<Item>
      : false;

/**
 * Resolves to `Typed` if `T` is or includes a typed topic, and otherwise to `Untyped`. A topic of type `any`
 * matches the overloads for typed topics, but resolves to `Untyped`.
 */
export type IfTyped<T, Typed, Untyped> = true extends IsTyped<T> ? Typed : Untyped;

export interface TypedAssignment extends Omit<Assignment, "topic"> {
  readonly topic: TopicRef;
}

/** The record read from a topic. For a list, a union that `record.topic` discriminates. */
export type RecordOf<T> = unknown extends T
  ? ConsumerRecord
  : T extends Topic
    ? TypedRecord<OutputOf<T>, T["name"]>
    : T extends readonly (infer Item)[] | { readonly topic: infer Item }
      ? RecordOf<Item>
      : ConsumerRecord & { readonly topic: T extends string ? T : string };

type BatchOf<Item> = Item extends { readonly topic: infer Name } ? TypedBatch<Item> & { readonly topic: Name } : never;

export interface InvalidRecordOptions {
  /**
   * Called and awaited for each record that fails its topic's schema. When it returns, the record
   * is dead-lettered if the reader has a dead-letter topic, and otherwise skipped. Without either,
   * an invalid record ends a consumer, run or pipeline, uncommitted.
   */
  readonly onInvalid?: ((error: InvalidRecordError) => unknown) | undefined;
}

/**
 * The options of `run`, `work`, `serve` or `pipeline` for typed topics: adds `onInvalid`, and lets
 * `deadLetter` be a typed topic.
 */
export type TypedOptions<Options extends { readonly deadLetter?: unknown }> = Omit<Options, "deadLetter"> &
  InvalidRecordOptions & { readonly deadLetter?: Options["deadLetter"] | Topic };

export interface TypedPipelineOptions<T> extends Omit<TypedOptions<PipelineOptions>, "topics" | "from"> {
  /** The input topics. */
  readonly topics: T;
  /** Where to start in partitions without a committed offset. Default "earliest". */
  readonly from?: LogPlaceInput | undefined;
}

type PartitionRef = WithTopicRef<Parameters<Consumer["position"]>[0]>;

/** The methods of a consumer that name a partition. */
export interface PartitionCalls<Position> {
  /** The offset of the partition's first record that is not consumed yet. */
  position(partition: PartitionRef): Position;
  /** The number of offsets left to read in the partition. Undefined before the first fetch. */
  lag(partition: PartitionRef): number | undefined;
  /** Stops delivering these partitions after the current batch. Without arguments, pauses all. */
  pause(...partitions: readonly PartitionRef[]): void;
  resume(...partitions: readonly PartitionRef[]): void;
  seek(partition: PartitionRef, place: LogPlaceInput | number, options?: CallOptions): Promise<void>;
}

type Replaced = "batches" | "take" | "commit" | typeof Symbol.asyncIterator | keyof PartitionCalls<never>;

/** A `Consumer` of typed topics. */
export interface TypedConsumer<Item> extends Omit<Consumer, Replaced>, PartitionCalls<Offset> {
  [Symbol.asyncIterator](): AsyncIterableIterator<Item, undefined>;
  batches(): AsyncIterableIterator<BatchOf<Item>, undefined>;
  take(options?: CallOptions): Promise<BatchOf<Item> | undefined>;
}

/** A `GroupConsumer` of typed topics. */
export interface TypedGroupConsumer<Item> extends Omit<GroupConsumer, Replaced>, PartitionCalls<Offset | undefined> {
  [Symbol.asyncIterator](): AsyncIterableIterator<Item, undefined>;
  batches(): AsyncIterableIterator<BatchOf<Item>, undefined>;
  commit(what?: TypedCommittable | readonly TypedCommittable[], options?: CommitOptions): Promise<void>;
}

export type TypedCommittable = WithTopicRef<Committable> | TypedBatch<unknown>;
