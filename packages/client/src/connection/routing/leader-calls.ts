// Splits a request by partition leader, sends the parts in parallel, retries those whose leader
// moved, and returns the results in request order.

import type { Outcome } from "@varve/api";
import { ClusterError, type Failure, type NodeId, type PartitionId } from "@varve/model";
import { onAbort, untilAborted } from "@varve/runtime";
import { silentMsMax } from "../../base/retries/retry-state.ts";
import { FinalError } from "../brokers/brokers.ts";
import type { Connection } from "../brokers/connections.ts";
import type { ClientContext } from "../client-context.ts";
import { isStaleMetadataError } from "../metadata/stale-metadata.ts";
import type { TopicMetadata } from "../metadata/topic-metadata.ts";

/** The transport's limit on entries per request. */
export const entriesPerCallMax = 1_000;

/** A partition, identified by topic name and index. */
export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface LeaderCall<Item extends TopicPartition, Entry, Value> {
  readonly what: string;
  /** Extra time beyond the request timeout, for a large request on a slow link. */
  readonly uploadMs?: number;
  /** Whether the first error is final, even if a retry could succeed. */
  readonly failsFast?: boolean | undefined;
  /** Whether the leader may hold the request for long, which must not look like a stalled connection. */
  readonly isPoll?: boolean;
  readonly entryOf: (item: Item, id: PartitionId, leaderEpoch: number) => Entry;
  /**
   * Sends one request to a partition leader, with the entries for the partitions that it leads. It is retried, so
   * it must be idempotent.
   */
  readonly call: (
    connection: Connection,
    entries: readonly Entry[],
    signal: AbortSignal,
  ) => Promise<readonly Outcome<Value>[]>;
  /** Returns an error if a value does not suffice for its item. It is handled like one from the broker. */
  readonly check?: (item: Item, value: Value) => Failure | undefined;
}

/**
 * Sends each item to its partition's leader, and retries those whose leader has moved.
 * @returns one value per item, in order.
 * @throws {ClusterError} the first non-retriable error; the signal's reason.
 */
export async function callLeaders<Item extends TopicPartition, Entry, Value>(
  context: ClientContext,
  operation: LeaderCall<Item, Entry, Value>,
  items: readonly Item[],
  signal: AbortSignal | undefined,
): Promise<readonly Value[]> {
  const values = new Map<Item, Value>();
  const attempt = async (within: AbortSignal) => {
    const pending = items.filter((item) => !values.has(item));
    const calls = [...(await byLeader(context, pending, within))].map(async ([leader, routed]) => {
      for (let at = 0; at < routed.length; at += entriesPerCallMax) {
        await callOne(context, operation, leader, routed.slice(at, at + entriesPerCallMax), values, within);
      }
    });
    const failed = (await Promise.allSettled(calls)).find((outcome) => outcome.status === "rejected");
    if (failed === undefined) return;
    // One leader may have failed while the caller aborted the wait for another.
    signal?.throwIfAborted();
    throw failed.reason;
  };
  const onlyAttempt = (within: AbortSignal) =>
    attempt(within).catch((error: unknown) => {
      throw within.aborted || error instanceof FinalError ? error : new FinalError(error);
    });
  await context.brokers.retry(operation.what, operation.failsFast ? onlyAttempt : attempt, signal, operation.uploadMs);
  return items.map((item) => values.get(item)!);
}

interface RoutedItem<Item> {
  readonly item: Item;
  readonly id: PartitionId;
  readonly leaderEpoch: number;
}

async function byLeader<Item extends TopicPartition>(
  context: ClientContext,
  items: readonly Item[],
  signal: AbortSignal,
): Promise<ReadonlyMap<NodeId, readonly RoutedItem<Item>[]>> {
  const routed = new Map<NodeId, RoutedItem<Item>[]>();
  // Resolved together, the topics share one metadata request.
  const topics = await Promise.all(items.map((item) => knownTopic(context, item, signal)));
  for (const [at, item] of items.entries()) {
    const { topicId, partitions } = topics[at]!;
    const partition = partitions[item.partition]!;
    if (partition.leader === undefined) {
      await untilAborted(context.metadata.refresh(item.topic), signal);
      throw new ClusterError("LEADER_NOT_AVAILABLE", `${item.topic}-${item.partition} has no known leader`);
    }
    const entry = { item, id: { topicId, partition: item.partition }, leaderEpoch: partition.leaderEpoch };
    const others = routed.get(partition.leader);
    if (others === undefined) routed.set(partition.leader, [entry]);
    else others.push(entry);
  }
  return routed;
}

/**
 * Returns topic metadata that includes the partition, refreshing once if it is missing.
 * @throws {FinalError} for UNKNOWN_TOPIC_OR_PARTITION or persistent lookup errors; the last
 * lookup's error; the signal's reason.
 */
export async function knownTopic(
  context: ClientContext,
  item: TopicPartition,
  signal: AbortSignal,
): Promise<TopicMetadata> {
  const { metadata } = context;
  const { topic, partition } = item;
  try {
    const known = await metadata.resolve(topic, signal);
    if (partition in known.partitions) return known;
    await untilAborted(metadata.refresh(topic), signal);
    const refreshed = await metadata.resolve(topic, signal);
    if (partition in refreshed.partitions) return refreshed;
  } catch (error) {
    throw signal.aborted ? error : new FinalError(error);
  }
  // A failed refresh does not prove that the partition is missing.
  if (metadata.lastError !== undefined) throw metadata.lastError;
  throw new FinalError(new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} has no partition ${partition}`));
}

async function callOne<Item extends TopicPartition, Entry, Value>(
  context: ClientContext,
  operation: LeaderCall<Item, Entry, Value>,
  leader: NodeId,
  routed: readonly RoutedItem<Item>[],
  values: Map<Item, Value>,
  signal: AbortSignal,
): Promise<void> {
  const { brokers, metadata } = context;
  const entries = routed.map(({ item, id, leaderEpoch }) => operation.entryOf(item, id, leaderEpoch));
  let failed: ClusterError | undefined;
  try {
    const address = brokers.addressOf(leader);
    if (address === undefined)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `the address of broker ${leader} is unknown`);
    const outcomes = await whileLeaderUnchanged(context, routed, signal, (within) =>
      brokers[operation.isPoll ? "poll" : "call"](address, (connection) => operation.call(connection, entries, within)),
    );
    outcomes.forEach((outcome, at) => {
      const { item } = routed[at]!;
      const failure = outcome.kind === "ok" ? operation.check?.(item, outcome.value) : outcome.failure;
      if (failure !== undefined) failed ??= new ClusterError(failure.code, failure.message, failure);
      else if (outcome.kind === "ok") values.set(item, outcome.value);
    });
  } catch (error) {
    if (signal.aborted || !(error instanceof ClusterError)) throw error;
    failed = error;
  }
  if (failed === undefined) return;
  if (isStaleMetadataError(failed.code))
    await untilAborted(Promise.all(topicsOf(routed).map((topic) => metadata.refresh(topic))), signal);
  throw failed;
}

/**
 * Awaits a request to a partition leader, and gives up if refreshed metadata shows that the leader was replaced
 * while it did not respond.
 * @throws {ClusterError} NOT_LEADER_OR_FOLLOWER in that case.
 */
export async function whileLeaderUnchanged<Item extends TopicPartition, Result>(
  context: ClientContext,
  routed: readonly RoutedItem<Item>[],
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  const within = new AbortController();
  const failed = Promise.withResolvers<never>();
  const fail = (reason: unknown) => {
    failed.reject(reason);
    within.abort(reason);
  };
  const abort = () => fail(signal.reason);
  // Most calls end before this, and are spared the cost of an abort.
  let isWatching = false;
  const timer = context.ports.clock.setTimer(silentMsMax, () => {
    isWatching = true;
    untilReplaced(context, routed, within.signal).catch(fail);
  });
  const stopListening = onAbort(signal, abort);
  try {
    return await Promise.race([work(within.signal), failed.promise]);
  } finally {
    timer.cancel();
    stopListening();
    if (isWatching) within.abort(new ClusterError("NETWORK_EXCEPTION", "the call has ended"));
  }
}

async function untilReplaced<Item extends TopicPartition>(
  { metadata, ports: { clock } }: ClientContext,
  routed: readonly RoutedItem<Item>[],
  signal: AbortSignal,
): Promise<never> {
  const sinceMs = clock.monotonicMs() - silentMsMax;
  for (;;) {
    const waitedMs = clock.monotonicMs() - sinceMs;
    await untilAborted(Promise.all(topicsOf(routed).map((topic) => metadata.refresh(topic, waitedMs))), signal);
    const moved = routed.find(({ item, leaderEpoch }) => {
      const topic = metadata.get(item.topic);
      return topic?.kind === "known" && topic.partitions[item.partition]?.leaderEpoch !== leaderEpoch;
    });
    if (moved !== undefined)
      throw new ClusterError("NOT_LEADER_OR_FOLLOWER", `${moved.item.topic}-${moved.item.partition} has a new leader`);
  }
}

function topicsOf(routed: readonly RoutedItem<TopicPartition>[]): readonly string[] {
  return [...new Set(routed.map(({ item }) => item.topic))];
}
