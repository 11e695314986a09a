// What a typed topic is, and how calls tell it from a name.

import type { RecordField } from "@varve/record";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { Job } from "../job-records/job.ts";
import type { StandardSchema } from "./standard-schema.ts";
import type { TypedJob, TypedRecord } from "./typed-record.ts";
import type { ValueCodec } from "./values.ts";

/**
 * A topic's name with the schema of its values. Sends take an `Input`, and reads give an `Output`.
 * They differ if the schema has defaults or transforms.
 */
export interface Topic<Output = unknown, Input = Output, Name extends string = string> {
  readonly name: Name;
  readonly schema: StandardSchema<Input, Output>;
  /** The codec of the topic's values. Undefined for JSON. */
  readonly codec: ValueCodec<never> | undefined;
  /** The format of replies, if the topic has a `reply` schema. */
  readonly reply?: Topic | undefined;
  /** The format of job results, if the topic has a `result` schema. */
  readonly result?: Topic | undefined;
  /**
   * Validates and encodes a value as `send` does, for example for an outbox table.
   * @throws {InvalidValueError}
   */
  encode(value: Input): Promise<RecordField>;
  /**
   * Decodes and validates a record that was read without this topic, such as a dead letter.
   * @throws {InvalidRecordError}
   */
  decode(job: Job): Promise<TypedJob<Output>>;
  decode(record: ConsumerRecord): Promise<TypedRecord<Output>>;
  /** Returns the topic's name. */
  toString(): Name;
}

/** A topic's name, or a typed topic. */
export type TopicRef = string | Topic;

/** Marks an object as a typed topic. The symbol is shared between copies of this package. */
export const topicBrand: unique symbol = Symbol.for("varve.topic");

export function isTopic(value: unknown): value is Topic {
  return typeof value === "object" && value !== null && topicBrand in value;
}

/** The name of a typed topic. Anything else is returned as it is, for the callee to check. */
export function topicName<Other>(value: Topic | Other): string | Other {
  return isTopic(value) ? value.name : value;
}

/** `Item`, but its `topic` may also be a typed topic. */
export type WithTopicRef<Item> = Item extends { readonly topic: string }
  ? Item | (Omit<Item, "topic"> & { readonly topic: Topic })
  : Item;

/** Replaces a typed `topic` by its name. Anything else is returned as it is. */
export function withTopicName<Item>(item: unknown): Item {
  const { topic } = (item ?? {}) as { readonly topic?: unknown };
  return (isTopic(topic) ? { ...(item as object), topic: topic.name } : item) as Item;
}

/** The type `Options`, with its `topics` list accepting typed topics as well as topic names. */
export type WithTopicRefs<Options> = Omit<Options, "topics"> & { readonly topics?: readonly TopicRef[] | undefined };

export function withTopicNames<Options>(options: WithTopicRefs<Options>): Options {
  const { topics } = options;
  return (Array.isArray(topics) ? { ...options, topics: topics.map(topicName) } : options) as Options;
}

/**
 * The topic for the replies to a topic's requests. The name is fixed, so a request cannot direct the server to
 * another topic.
 */
export function replyTopicOf(topic: string): string {
  return `${topic}.replies`;
}
