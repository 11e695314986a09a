// The current offset range of each partition, against which lag and seeks are computed.

import type { TopicDescription } from "@varve/api";
import { errorOf, type Offset, type PendingEnd, type TopicId } from "@varve/model";
import { anySignal } from "@varve/runtime";
import { entriesMax } from "@varve/transport-grpc";
import type { ClientContext } from "../client-context.ts";
import type { TopicPartition } from "./leader-calls.ts";
import { listPositions } from "./list-positions.ts";

export interface IdentifiedPartition extends TopicPartition {
  readonly topicId: TopicId;
}

export interface PartitionRange extends IdentifiedPartition {
  /** The log start offset. */
  readonly start: Offset;
  /** The high watermark. */
  readonly end: Offset;
  /** If the log ends in transaction markers: the offset of the first of them. */
  readonly recordsEnd?: Offset | undefined;
  /** Set if records beyond `end` may have been acknowledged, and cannot be read until more replicas are in sync. */
  readonly pendingEnd?: PendingEnd | undefined;
}

export function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function byPartition<T extends TopicPartition>(items: readonly T[]): ReadonlyMap<string, T> {
  return new Map(items.map((item) => [keyOf(item), item]));
}

/** Describes topics, sorted by name. It bypasses the metadata cache, which may miss new partitions. */
export async function describeTopics(
  { brokers }: ClientContext,
  names: readonly string[],
  ifMissing: "skip" | "throw",
  signal: AbortSignal | undefined,
): Promise<readonly TopicDescription[]> {
  const references = [...new Set(names)].sort().map((name) => ({ name }));
  const topics: TopicDescription[] = [];
  for (let at = 0; at < references.length; at += entriesMax) {
    const page = references.slice(at, at + entriesMax);
    for (const outcome of await brokers.lookUp(
      "describing topics",
      ({ admin }, within) => admin.describeTopics(page, within),
      signal,
    )) {
      if (outcome.kind === "ok") topics.push(outcome.value);
      else if (ifMissing === "throw" || outcome.failure.code !== "UNKNOWN_TOPIC_OR_PARTITION")
        throw errorOf(outcome.failure);
    }
  }
  return topics;
}

export function partitionsOf(topics: readonly TopicDescription[]): readonly IdentifiedPartition[] {
  return topics.flatMap(({ name, topicId, partitions }) =>
    partitions.map(({ partition }) => ({ topic: name, topicId, partition })),
  );
}

export async function rangesOf(
  context: ClientContext,
  partitions: readonly IdentifiedPartition[],
  signal: AbortSignal | undefined,
  { allowPendingEnd }: { readonly allowPendingEnd?: boolean } = {},
): Promise<readonly PartitionRange[]> {
  // Resolved together, the topics share one metadata request.
  const topics = new Set(partitions.map(({ topic }) => topic));
  await Promise.all([...topics].map((topic) => context.metadata.resolve(topic, signal && anySignal([signal]))));
  const list = (position: "earliest" | "latest") =>
    listPositions(
      context,
      partitions.map((item) => ({ ...item, position, allowPendingEnd })),
      signal,
    );
  // Both only grow, so reading the start first keeps it at or below the end.
  const starts = await list("earliest");
  const ends = await list("latest");
  return partitions.map((partition, at) => {
    const { offset, recordsEnd, pendingEnd } = ends[at]!;
    return {
      ...partition,
      start: starts[at]!.offset!,
      end: offset!,
      ...(recordsEnd !== undefined && { recordsEnd }),
      ...(pendingEnd && { pendingEnd }),
    };
  });
}
