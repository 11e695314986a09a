// Finds the partitions that a search for one key has to read.

import { partitionCountAt, partitionForKey } from "@varve/record";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicMetadata } from "../../connection/metadata/topic-metadata.ts";
import { rangesOf } from "../../connection/routing/partition-ranges.ts";
import { Consumer } from "./consumer.ts";

const sampleOffsets = 32;
const sampling = {
  isolation: "read-uncommitted",
  onOutOfRange: "earliest",
  onDamaged: "skip",
  partitionMaxBytes: 16_384,
} as const;

/** When each topic's keys were last sampled, and the result. A key is the partitions of the cached metadata. */
const samples = new WeakMap<object, { readonly atMs: number; readonly isInPlace: boolean }>();
const sampleMsMax = 60_000;

export interface KeyPartitions {
  /** In ascending order. */
  readonly partitions: readonly number[];
  /** Whether the topic has `key.index`. Otherwise a growth may move the key, so an endless read needs all partitions. */
  readonly isIndexed: boolean;
}

/**
 * Returns the key's partition, and those that it had before each growth. If the topic's producers place keys in
 * another way, as librdkafka does by default, it returns all partitions.
 */
export async function partitionsOfKey(
  context: ClientContext,
  name: string,
  key: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<KeyPartitions> {
  const topic = await context.metadata.resolveFresh(name, signal);
  const isIndexed = topic.recordLimits?.hasKeyIndex === true;
  const counts = [...(topic.growths ?? []).map(({ points }) => points.length), topic.partitions.length];
  const own = new Set(counts.map((count) => partitionForKey(key, count)));
  const all = [...topic.partitions.keys()];
  const readsOwn = isIndexed || own.size === all.length || (await placesKeysByHash(context, topic, signal));
  return { partitions: readsOwn ? all.filter((partition) => own.has(partition)) : all, isIndexed };
}

/** Checks a sample of keys, from both ends of each partition. */
async function placesKeysByHash(
  context: ClientContext,
  { name: topic, topicId, growths = [], partitions }: TopicMetadata,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const atMs = context.ports.clock.monotonicMs();
  const known = samples.get(partitions);
  if (known !== undefined && atMs - known.atMs < sampleMsMax) return known.isInPlace;
  const grown = { growths, partitionCount: partitions.length };
  const ids = partitions.map((_, partition) => ({ topic, topicId, partition }));
  const ranges = await rangesOf(context, ids, signal, { allowPendingEnd: true });
  const filled = ranges.filter(({ start, end }) => start < end);
  if (filled.length === 0) return true;
  const check = async (isAtEnd: boolean) => {
    const assignments = filled.map(({ partition, start, end }) => {
      const offset = isAtEnd ? Math.max(start, end - sampleOffsets) : start;
      return { topic, partition, from: { offset }, until: { offset: Math.min(end, offset + sampleOffsets) } };
    });
    for await (const { partition, offset, key } of new Consumer(
      context,
      assignments,
      { ...sampling, signal },
      () => {},
    ))
      if (key !== null && partitionForKey(key, partitionCountAt(grown, partition, offset)) !== partition) return false;
    return true;
  };
  const isInPlace = !(await Promise.all([check(false), check(true)])).includes(false);
  samples.set(partitions, { atMs, isInPlace });
  return isInPlace;
}
