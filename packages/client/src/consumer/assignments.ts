// Which partitions a consumer is to read, from what its user has named: topics, or single partitions with places of their own.

import { ClusterError, type NodeId } from "@varve/model";
import type { Backoff } from "../backoff.ts";
import type { ClientContext } from "../client-context.ts";
import type { TopicPartition } from "../leader-calls.ts";
import type { Assignment, ConsumerOptions } from "./consumer-options.ts";
import { type PlacedPartition, persist } from "./locator.ts";

export interface Assigned {
  /** At least one. */
  readonly partitions: readonly PlacedPartition[];
  /** Topics whose later partitions are to be read too. */
  readonly followed: readonly string[];
}

/** @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST when nothing is named; the signal's reason. */
export async function assign(
  context: ClientContext,
  backoff: Backoff,
  what: readonly string[] | readonly Assignment[],
  { from = "latest", partitions: asked, until = "never" }: ConsumerOptions,
  signal: AbortSignal,
): Promise<Assigned> {
  const partitions: PlacedPartition[] = [];
  const followed: string[] = [];
  for (const item of what) {
    const topic = typeof item === "string" ? item : item.topic;
    // Who follows a topic hears of its later partitions anyway.
    const wantsAll = typeof item === "string" && asked === undefined && until !== "never";
    const { partitions: known } = await persist(context, backoff, signal, () =>
      wantsAll ? context.metadata.resolveAnew(topic, signal) : context.metadata.resolve(topic, signal),
    );
    if (typeof item !== "string") {
      partitions.push({ topic, partition: item.partition, place: item.from ?? from });
      continue;
    }
    if (asked === undefined && until === "never") followed.push(topic);
    for (const partition of asked ?? known.keys()) partitions.push({ topic, partition, place: from });
  }
  if (partitions.length === 0) throw new ClusterError("INVALID_REQUEST", "no partition is named that could be read");
  return { partitions, followed };
}

/** Partitions of one leader together, as far as it is known. */
export function byLeader<Item extends TopicPartition>({ metadata }: ClientContext, items: readonly Item[]): Iterable<readonly Item[]> {
  const groups = new Map<NodeId | undefined, Item[]>();
  for (const item of items) {
    const topic = metadata.get(item.topic);
    const leader = topic?.kind === "known" ? topic.partitions[item.partition]?.leader : undefined;
    const group = groups.get(leader);
    if (group === undefined) groups.set(leader, [item]);
    else group.push(item);
  }
  return groups.values();
}

/** @throws {ClusterError} INVALID_REQUEST unless exactly one item matches. */
export function findPartition<Item extends TopicPartition>(items: readonly Item[], partition: number | TopicPartition): Item {
  const isThis = (item: Item) =>
    typeof partition === "number" ? item.partition === partition : item.partition === partition.partition && item.topic === partition.topic;
  const found = items.filter(isThis);
  if (found.length === 1) return found[0]!;
  const what = typeof partition === "number" ? `partition ${partition}` : `partition ${partition.topic}-${partition.partition}`;
  const why = found.length === 0 ? "is not read here" : "is one of several topics: name the topic too";
  throw new ClusterError("INVALID_REQUEST", `${what} ${why}`);
}
