// Expands the topics or assignments passed to `consume` into partitions with start positions.

import { ClusterError } from "@varve/model";
import { anySignal, type Backoff } from "@varve/runtime";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import type { Assignment, ConsumerOptions, Until } from "./consumer-options.ts";
import { type Place, type PlacedPartition, retryIndefinitely } from "./locator.ts";
import { type Resolved, resolvePlace, resolveUntil } from "./places.ts";

export interface ResolvedAssignment extends TopicPartition {
  readonly from: Place | undefined;
  readonly until: Until | undefined;
}

/** A partition to read, from `place` on. */
export interface BoundedPartition extends PlacedPartition {
  readonly until: Until;
}

export interface Assigned {
  /** The partitions to read, each with its start position. Never empty. */
  readonly partitions: readonly BoundedPartition[];
  /** Topics whose new partitions are picked up automatically. */
  readonly followed: readonly string[];
}

/**
 * Validates and resolves the bounds of each assignment.
 * @throws as `resolvePlace`.
 */
export function resolveAssignments(
  context: ClientContext,
  what: readonly (string | Assignment)[],
): readonly (string | ResolvedAssignment)[] {
  return Array.from(what, (item) => {
    if (typeof item === "string") return item;
    const { topic, partition, from, until } = item;
    return {
      topic,
      partition,
      from: from === undefined ? undefined : resolvePlace(context, "from", from),
      until: until === undefined ? undefined : resolveUntil(context, until),
    };
  });
}

/**
 * Expands topics and assignments into partitions with start positions.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST if no partition is selected; the signal's
 * reason.
 */
export async function assign(
  context: ClientContext,
  backoff: Backoff,
  what: readonly (string | ResolvedAssignment)[],
  { from, partitions: requested, until }: Resolved<ConsumerOptions>,
  signal: AbortSignal,
): Promise<Assigned> {
  // Only a bounded read needs fresh metadata. An unbounded one discovers new partitions later.
  const lookUp = (item: string | ResolvedAssignment, within: AbortSignal) =>
    typeof item === "string" && requested === undefined && until !== "never"
      ? context.metadata.resolveFresh(item, within)
      : context.metadata.resolve(typeof item === "string" ? item : item.topic, within);
  // Each lookup gets its own signal, since Node warns of more than ten listeners on one.
  const topics = await Promise.all(
    what.map((item) => {
      const within = anySignal([signal]);
      return retryIndefinitely(context, backoff, within, () => lookUp(item, within));
    }),
  );
  const partitions: BoundedPartition[] = [];
  const followed: string[] = [];
  for (const [at, item] of what.entries()) {
    const { name: topic, partitions: known } = topics[at]!;
    if (typeof item !== "string") {
      partitions.push({ topic, partition: item.partition, place: item.from ?? from, until: item.until ?? until });
      continue;
    }
    if (requested === undefined && until === "never") followed.push(topic);
    for (const partition of requested ?? known.keys()) partitions.push({ topic, partition, place: from, until });
  }
  if (partitions.length === 0)
    throw new ClusterError("INVALID_REQUEST", "consume() needs at least one topic or partition");
  return { partitions, followed };
}

/**
 * Runs `start` for partitions so that none waits for another. One that looked up "latest" late would skip the records
 * written meanwhile. A leader's partitions share one attempt, and if that fails, each continues alone.
 * @param start retries only if it gets a single partition.
 */
export async function startIndependently<Item extends TopicPartition>(
  context: ClientContext,
  items: readonly Item[],
  start: (items: readonly Item[]) => Promise<void>,
): Promise<void> {
  const startTogether = (together: readonly Item[]) =>
    start(together).catch((error: unknown) => {
      if (together.length === 1 || !isTransient(error)) throw error;
      return Promise.all(together.map((item) => start([item])));
    });
  await Promise.all([...byLeader(context, items)].map(startTogether));
}

/** Groups partitions by their cached leader. */
function byLeader<Item extends TopicPartition>(
  { metadata }: ClientContext,
  items: readonly Item[],
): Iterable<readonly Item[]> {
  return Map.groupBy(items, (item) => {
    const topic = metadata.get(item.topic);
    return topic?.kind === "known" ? topic.partitions[item.partition]?.leader : undefined;
  }).values();
}

/**
 * Finds the item for a partition.
 * @throws {ClusterError} INVALID_REQUEST unless exactly one item matches.
 */
export function findPartition<Item extends TopicPartition>(
  items: readonly Item[],
  partition: number | TopicPartition,
): Item {
  const isThis = (item: Item) =>
    typeof partition === "number"
      ? item.partition === partition
      : item.partition === partition.partition && item.topic === partition.topic;
  const found = items.filter(isThis);
  if (found.length === 1) return found[0]!;
  const what =
    typeof partition === "number" ? `partition ${partition}` : `partition ${partition.topic}-${partition.partition}`;
  const why =
    found.length === 0 ? "is not assigned to this consumer" : "is ambiguous between topics; pass { topic, partition }";
  throw new ClusterError("INVALID_REQUEST", `${what} ${why}`);
}
