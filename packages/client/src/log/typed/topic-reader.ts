// Decodes the records of one `consume`, `run`, `work`, `pipeline` or `serve` call.

import { ClusterError } from "@varve/model";
import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import { describeValue } from "../../base/errors/describe-value.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { InvalidRecordError, Rejection } from "./errors.ts";
import type { InvalidRecordOptions } from "./inference.ts";
import { isTopic, type Topic, topicName, withTopicName } from "./topic.ts";
import { withValue } from "./typed-record.ts";
import { type Decoded, decodeValue } from "./values.ts";

export class TopicReader {
  readonly #topics: ReadonlyMap<string, Topic>;
  readonly onInvalid: InvalidRecordOptions["onInvalid"];
  /** The advice to append to the error for an invalid record that stops the reader. */
  advice: string | undefined;

  private constructor(topics: ReadonlyMap<string, Topic>, onInvalid: InvalidRecordOptions["onInvalid"]) {
    this.#topics = topics;
    this.onInvalid = onInvalid;
  }

  /**
   * Creates the reader for a call's typed topics.
   * @param what a topic, or a list of topics or assignments.
   * @returns undefined if no topic is typed.
   * @throws {ClusterError} INVALID_CONFIG
   */
  static of(what: unknown, options: object | undefined): TopicReader | undefined {
    const refs = [what].flat().map((item) => (isAssignment(item) ? item.topic : item));
    const topics = new Map(refs.filter(isTopic).map((typed) => [typed.name, typed]));
    if (topics.size === 0) return undefined;
    const twice = refs.find((ref) => (topics.get(topicName(ref) as string) ?? ref) !== ref);
    if (twice !== undefined)
      throw new ClusterError("INVALID_CONFIG", `topic ${topicName(twice)} is listed twice, with different types`);
    const onInvalid = (options as InvalidRecordOptions | undefined)?.onInvalid;
    if (onInvalid !== undefined && typeof onInvalid !== "function")
      throw new ClusterError(
        "INVALID_CONFIG",
        `onInvalid is ${describeValue(onInvalid)}; pass a function, which gets the error of each invalid record`,
      );
    return new TopicReader(topics, onInvalid);
  }

  topicOf(record: ConsumerRecord): Topic | undefined {
    return this.#topics.get(record.topic);
  }

  /**
   * Decodes and validates a record.
   * @returns the typed record, or the record itself if its topic is untyped.
   * @throws only a retriable error of the schema or codec.
   */
  read(record: ConsumerRecord): MaybePromise<ConsumerRecord | InvalidRecordError> {
    const typed = this.#topics.get(record.topic);
    if (typed === undefined) return record;
    const decoded = decodeValue(typed, record.value);
    return decoded instanceof Promise
      ? decoded.then((late) => this.#finish(typed, record, late))
      : this.#finish(typed, record, decoded);
  }

  #finish(typed: Topic, record: ConsumerRecord, decoded: Decoded): ConsumerRecord | InvalidRecordError {
    if (decoded instanceof Rejection) return new InvalidRecordError(record, decoded, this.advice);
    // Only the application sees it, under the type that its topic gives it.
    return withValue(record, decoded.value, typed.result) as unknown as ConsumerRecord;
  }
}

/** Replaces typed topics by their names, in a topic or a list of topics or assignments. */
export function topicNames<Names>(what: unknown): Names {
  if (!Array.isArray(what)) return topicName(what) as Names;
  return what.map((item) => withTopicName(topicName(item))) as Names;
}

/** Converts the options of a call on typed topics into those of the underlying call, which knows only topic names. */
export function untypedOptions<Options>(options: unknown, reader: TopicReader | undefined): Options {
  if (typeof options !== "object" || options === null) return options as Options;
  const { deadLetter } = options as { readonly deadLetter?: unknown };
  const hasCallback = reader?.onInvalid !== undefined;
  if (!hasCallback && !isTopic(deadLetter)) return options as Options;
  return { ...options, ...(hasCallback && { onInvalid: undefined }), deadLetter: topicName(deadLetter) } as Options;
}

function isAssignment(item: unknown): item is { readonly topic: unknown } {
  return typeof item === "object" && item !== null && "topic" in item;
}
