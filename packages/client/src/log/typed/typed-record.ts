// Records, jobs and batches whose values are decoded.

import { ConsumerRecord, type RecordJson } from "../../base/records/consumer-record.ts";
import type { ConsumedBatch } from "../consumer/consumed-batch.ts";
import { Job } from "../job-records/job.ts";
import { hasTypedResult, storableResult } from "./job-results.ts";
import type { ValueFormat } from "./values.ts";

export interface TypedRecord<Value = unknown, Name extends string = string> extends Omit<ConsumerRecord, "value"> {
  readonly topic: Name;
  /** The record's value, decoded and validated by the topic's schema. */
  readonly value: Value;
  /** The record as stored, with its value as bytes. */
  readonly raw: ConsumerRecord;
}

export interface TypedJob<Value = unknown, Name extends string = string> extends Omit<Job, "value"> {
  readonly topic: Name;
  /** The job's value, decoded and validated by the topic's schema. */
  readonly value: Value;
  /** The same job, with its value as bytes. */
  readonly raw: Job;
}

type BatchPosition = "topic" | "partition" | "from" | "nextOffset" | "highWatermark" | "logStart" | "leaderEpoch";

/** The valid records of one partition from one fetch. */
export interface TypedBatch<Item = TypedRecord> extends Pick<ConsumedBatch, BatchPosition>, Iterable<Item> {
  readonly records: readonly Item[];
  /** The batch as fetched. */
  readonly raw: ConsumedBatch;
}

/**
 * A record with its decoded value. It extends `ConsumerRecord` so that `commit` accepts it. The SDK itself keeps
 * using the original.
 */
class DecodedRecord extends ConsumerRecord {
  readonly #raw: ConsumerRecord;

  constructor(raw: ConsumerRecord, value: unknown) {
    super(
      raw.topic,
      raw.partition,
      raw.offset,
      raw.timestamp,
      raw.key,
      value as null,
      raw.headers,
      raw.leaderEpoch,
      raw.topicId,
    );
    this.#raw = raw;
  }

  get raw(): ConsumerRecord {
    return this.#raw;
  }

  override get idempotencyKey(): string {
    return this.#raw.idempotencyKey;
  }

  override text(): string {
    return this.#raw.text();
  }

  override toJSON(): RecordJson {
    return this.#raw.toJSON();
  }

  static {
    // What `console.log` shows in Node.
    Object.defineProperty(DecodedRecord.prototype, Symbol.for("nodejs.util.inspect.custom"), {
      value(this: DecodedRecord, depth: number, options: object, inspect: (value: unknown, options: object) => string) {
        const { name } = this.#raw.constructor;
        if (depth < 0) return `[${name}]`;
        return `${name} ${inspect({ ...this.toJSON(), value: this.value }, { ...options, depth: 3 })}`;
      },
    });
  }
}

/** A job with its decoded value. Every member of `Job` is forwarded to the original, which holds the lock. */
class DecodedJob extends DecodedRecord {
  readonly #resultFormat: ValueFormat | undefined;

  constructor(raw: Job, value: unknown, resultFormat: ValueFormat | undefined) {
    super(raw, value);
    Object.assign(this, raw, { value });
    this.#resultFormat = resultFormat;
  }

  accept(result?: unknown): Promise<void> {
    const job = this.raw as Job;
    if (!hasTypedResult(this.#resultFormat, job)) return job.accept(result);
    return storableResult(this.#resultFormat, result).then((storable) => job.accept(storable));
  }

  static {
    for (const [name, { get, value: method }] of Object.entries(Object.getOwnPropertyDescriptors(Job.prototype))) {
      if (name in DecodedJob.prototype) continue;
      const getter = {
        get(this: DecodedJob): unknown {
          return get?.call(this.raw);
        },
      };
      const caller = {
        writable: true,
        value(this: DecodedJob, ...args: unknown[]): unknown {
          return Reflect.apply(method as () => unknown, this.raw, args);
        },
      };
      Object.defineProperty(DecodedJob.prototype, name, { configurable: true, ...(get ? getter : caller) });
    }
  }
}

/** Wraps a record together with its decoded value. Returns a `TypedJob` for a job. */
export function withValue(raw: ConsumerRecord, value: unknown, resultFormat: ValueFormat | undefined): TypedRecord {
  // The job may come from another copy of the SDK than the topic that decodes it.
  return "accept" in raw ? new DecodedJob(raw as Job, value, resultFormat) : new DecodedRecord(raw, value);
}

export function withRecords<Item>(raw: ConsumedBatch, records: readonly Item[]): TypedBatch<Item> {
  const { topic, partition, from, nextOffset, highWatermark, logStart, leaderEpoch } = raw;
  const position = { topic, partition, from, nextOffset, highWatermark, logStart, leaderEpoch };
  return { ...position, records, raw, [Symbol.iterator]: () => records.values() };
}
