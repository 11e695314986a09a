// Reads a range of a topic in fetch order, except that each key keeps its order across a growth of the topic.

import { ClusterError, type ConsumedBatch, type Consumer, type ConsumerRecord } from "@varve/client";
import { batchSize, producerIdOf } from "@varve/record";
import { withTimeout } from "@varve/runtime";
import type { Context } from "./context.ts";
import { ReplayError } from "./error.ts";
import { growthSpans } from "./growth-spans.ts";
import { type LogRange, nonEmpty } from "./range.ts";

/** Consecutive records of one partition. */
export interface Slice {
  readonly partition: number;
  /** The fetched records. They may run past `nextOffset`; those are outside the range. */
  readonly records: Iterable<ConsumerRecord>;
  /** Where the partition continues, past any offset gap that compaction or transactions left. */
  readonly nextOffset: number;
}

export interface FetchedSlice extends Slice {
  readonly records: ConsumedBatch;
}

export interface ReadContext extends Context {
  /** If set, the records of other keys are not read. */
  readonly onlyKey?: Uint8Array | undefined;
}

interface ReadOptions {
  readonly partitionMaxBytes?: number | undefined;
  /** Whether fetch buffers are reused, so that records are valid only until the next fetch is requested. */
  readonly reusesBuffers?: boolean;
}

export async function* readRange(
  context: ReadContext,
  range: LogRange,
  { partitionMaxBytes, reusesBuffers }: ReadOptions = {},
): AsyncGenerator<FetchedSlice> {
  for (const span of await growthSpans(context, range)) {
    const ends = endsOf(span);
    await using consumer = consume(context, span, partitionMaxBytes);
    if (reusesBuffers) consumer.reuseBuffers();
    await checkTopicId(context, span, consumer);
    while (ends.size > 0) yield await take(context, span, consumer, ends);
  }
}

/** Reads the record at an offset within the log. Undefined if there is none, as after compaction. */
export async function readRecord(
  context: Context,
  log: Omit<LogRange, "partitions">,
  { partition, offset }: { readonly partition: number; readonly offset: number },
): Promise<ConsumerRecord | undefined> {
  const partitions = [{ partition, from: offset, until: offset + 1 }];
  for await (const { records } of readRange(context, { ...log, partitions }, { partitionMaxBytes: 1 }))
    for (const record of records) if (record.offset === offset) return record;
  return undefined;
}

/** The byte positions, in `bytes`, of the batches that one producer wrote. */
export function* batchesOfProducer(bytes: Uint8Array, producerId: number): Generator<number> {
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at)) if (producerIdOf(bytes, at) === producerId) yield at;
}

/** End offsets of the partitions that have something to read. */
export function endsOf({ partitions }: LogRange): Map<number, number> {
  return new Map(nonEmpty(partitions).map(({ partition, until }) => [partition, until]));
}

export function consume(
  { varve, onlyKey: key }: ReadContext,
  { topic, partitions, isolation }: LogRange,
  partitionMaxBytes?: number,
): Consumer {
  const assignments = nonEmpty(partitions).map(({ partition, from }) => ({ topic, partition, from: { offset: from } }));
  // The range is already committed, so a long poll would only delay a resumed partition.
  return varve.consume(assignments, { isolation, key, partitionMaxBytes, maxWaitMs: 20, includeRedriven: true });
}

/**
 * Checks that the source topic has not been recreated. A started consumer detects that itself; this covers the
 * time before it started.
 */
export async function checkTopicId(context: Context, range: LogRange, consumer: Consumer): Promise<void> {
  await unlessStalled(context, range, (signal) => consumer.ready({ signal }));
  const { topicId } = await context.varve.admin.describeTopic(range.topic, { signal: context.signal });
  if (topicId !== range.topicId) throw new ReplayError("stale", `topic ${range.topic} was deleted and created again`);
}

/** Takes the next fetch, and removes its partition from `ends` if that completes it. */
export async function take(
  context: Context,
  range: LogRange,
  consumer: Consumer,
  ends: Map<number, number>,
): Promise<FetchedSlice> {
  for (;;) {
    const records = await unlessStalled(context, range, (signal) => consumer.take({ signal }));
    if (records === undefined)
      throw new ClusterError("INVALID_REQUEST", `the client was closed while reading ${range.topic}`);
    const { partition } = records;
    const end = ends.get(partition);
    if (end === undefined) continue;
    if (records.nextOffset >= end) {
      ends.delete(partition);
      consumer.pause(partition);
    }
    return { partition, records, nextOffset: Math.min(records.nextOffset, end) };
  }
}

function unlessStalled<T>(
  { varve, signal }: Context,
  range: LogRange,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { requestTimeoutMs, ports } = varve.raw;
  const stalled = `no records of ${range.topic} arrived for ${requestTimeoutMs} ms; \`varve cluster health\` may say why`;
  return withTimeout(ports.clock, requestTimeoutMs, stalled, signal, work);
}
