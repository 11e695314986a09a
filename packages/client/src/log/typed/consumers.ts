// Makes a consumer's loops, and a worker's, yield decoded items.

import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ConsumedBatch } from "../consumer/consumed-batch.ts";
import { Consumer } from "../consumer/consumer.ts";
import type { CommitOptions, Committable, GroupConsumer } from "../group/group-consumer.ts";
import { InvalidRecordError } from "./errors.ts";
import type { PartitionCalls, TypedCommittable } from "./inference.ts";
import { withTopicName } from "./topic.ts";
import type { TopicReader } from "./topic-reader.ts";
import { type TypedBatch, withRecords } from "./typed-record.ts";

const partitionCalls: readonly (keyof PartitionCalls<never>)[] = ["position", "lag", "pause", "resume", "seek"];

/**
 * Patches a consumer instance in place, so that it yields records decoded by their topics' schemas, and accepts
 * typed topics wherever it takes a topic name.
 */
export function decodeConsumer(consumer: Consumer | GroupConsumer, reader: TopicReader): void {
  if (reader.onInvalid === undefined) reader.advice = "to read past it, pass onInvalid";
  const skip = async (error: InvalidRecordError) => {
    if (reader.onInvalid === undefined) throw error;
    await reader.onInvalid(error);
  };
  const readRecord = (record: ConsumerRecord) => reader.read(record);
  const readBatch = async (batch: ConsumedBatch) => {
    const records: ConsumerRecord[] = [];
    for (const record of batch) {
      const pending = reader.read(record);
      const read = pending instanceof Promise ? await pending : pending;
      if (read instanceof InvalidRecordError) await skip(read);
      else records.push(read);
    }
    return withRecords(batch, records);
  };
  const records = consumer[Symbol.asyncIterator].bind(consumer);
  const batches = consumer.batches.bind(consumer);
  Object.assign(consumer, {
    [Symbol.asyncIterator]: () => new DecodingLoop(records(), readRecord, skip),
    batches: () => new DecodingLoop(batches(), readBatch, skip),
    ...typedPartitionCalls(consumer),
    ...(consumer instanceof Consumer ? { take: decodingTake(consumer, readBatch) } : { commit: typedCommit(consumer) }),
  });
}

function typedPartitionCalls(consumer: Consumer | GroupConsumer): object {
  return Object.fromEntries(
    partitionCalls.map((name) => {
      const call = consumer[name];
      return [name, (...args: unknown[]): unknown => Reflect.apply(call, consumer, args.map(withTopicName))];
    }),
  );
}

/**
 * An iterator that decodes the items of another. A failure closes the source before it is asked for more, so a
 * group does not commit the item.
 */
export class DecodingLoop<Raw, Item> implements AsyncIterableIterator<Item, undefined> {
  readonly #source: AsyncIterator<Raw>;
  readonly #read: (raw: Raw) => MaybePromise<Item | InvalidRecordError | undefined>;
  readonly #skip: (error: InvalidRecordError) => Promise<void>;

  /**
   * Wraps an iterator of undecoded records, batches or jobs.
   * @param read decodes an item. It returns undefined for one that it has dealt with itself, which is then
   * skipped.
   */
  constructor(
    source: AsyncIterator<Raw>,
    read: (raw: Raw) => MaybePromise<Item | InvalidRecordError | undefined>,
    skip: (error: InvalidRecordError) => Promise<void>,
  ) {
    this.#source = source;
    this.#read = read;
    this.#skip = skip;
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    for (;;) {
      const next = await this.#source.next();
      if (next.done) return { done: true, value: undefined };
      try {
        const pending = this.#read(next.value);
        const value = pending instanceof Promise ? await pending : pending;
        if (value instanceof InvalidRecordError) await this.#skip(value);
        else if (value !== undefined) return { done: false, value };
      } catch (error) {
        await this.return().catch(() => {});
        throw error;
      }
    }
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    await this.#source.return?.();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/**
 * Wraps a consumer's `take` so that it returns decoded batches. Once decoding has failed, every later call fails
 * too, since going on to the next batch would skip the valid records of the failed one.
 */
function decodingTake<Batch>(consumer: Consumer, read: (batch: ConsumedBatch) => Promise<Batch>) {
  const take = consumer.take.bind(consumer);
  let failure: { readonly error: unknown } | undefined;
  return async (options?: CallOptions): Promise<Batch | undefined> => {
    if (failure !== undefined) throw failure.error;
    const batch = await take(options);
    try {
      return batch && (await read(batch));
    } catch (error) {
      failure = { error };
      consumer.close();
      throw error;
    }
  };
}

function typedCommit(consumer: GroupConsumer) {
  const commit = consumer.commit.bind(consumer);
  const isTypedBatch = (item: TypedCommittable): item is TypedBatch<unknown> => "nextOffset" in item && "raw" in item;
  return async (what?: TypedCommittable | readonly TypedCommittable[], options?: CommitOptions): Promise<void> =>
    commit(
      what && [what].flat().map((item) => (isTypedBatch(item) ? item.raw : withTopicName<Committable>(item))),
      options,
    );
}
