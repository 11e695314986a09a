// Calls about partitions that only their leaders answer: split by leader, sent to all of them at once, put together again in the order of
// the request, and repeated for those whose leader has moved.

import type { Outcome } from "@varve/api";
import { ClusterError, type NodeId, type PartitionId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { FinalError } from "./brokers.ts";
import type { ClientContext } from "./client-context.ts";
import type { Connection } from "./connections.ts";
import { abandonable } from "./deadline.ts";
import { saysStaleMetadata } from "./stale-metadata.ts";
import type { TopicMetadata } from "./topic-metadata.ts";
import { silentMsMax } from "./trouble.ts";

/** Entries of one request; see the transport's limit. */
const entriesPerCallMax = 1_000;

/** One partition, as people name it. */
export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface LeaderCall<Item extends TopicPartition, Entry, Value> {
  readonly what: string;
  /** See `Brokers.retry`. */
  readonly uploadMs?: number;
  readonly entryOf: (item: Item, id: PartitionId, leaderEpoch: number) => Entry;
  /** May be repeated. */
  readonly call: (connection: Connection, entries: readonly Entry[], signal: AbortSignal) => Promise<readonly Outcome<Value>[]>;
}

/**
 * @returns one value for each item, in their order.
 * @throws {ClusterError} the first failure that does not pass; the signal's reason.
 */
export async function callLeaders<Item extends TopicPartition, Entry, Value>(
  context: ClientContext,
  operation: LeaderCall<Item, Entry, Value>,
  items: readonly Item[],
  signal: AbortSignal | undefined,
): Promise<readonly Value[]> {
  const values = new Map<Item, Value>();
  await context.brokers.retry(
    operation.what,
    async (within) => {
      const open = items.filter((item) => !values.has(item));
      const calls = [...(await byLeader(context, open, within))].map(async ([leader, led]) => {
        for (let at = 0; at < led.length; at += entriesPerCallMax) {
          await callOne(context, operation, leader, led.slice(at, at + entriesPerCallMax), values, within);
        }
      });
      const failed = (await Promise.allSettled(calls)).find((outcome) => outcome.status === "rejected");
      if (failed !== undefined) throw failed.reason;
    },
    signal,
    operation.uploadMs,
  );
  return items.map((item) => values.get(item)!);
}

interface Led<Item> {
  readonly item: Item;
  readonly id: PartitionId;
  readonly leaderEpoch: number;
}

async function byLeader<Item extends TopicPartition>(
  context: ClientContext,
  items: readonly Item[],
  signal: AbortSignal,
): Promise<ReadonlyMap<NodeId, readonly Led<Item>[]>> {
  const led = new Map<NodeId, Led<Item>[]>();
  for (const item of items) {
    const { topicId, partitions } = await knownTopic(context, item, signal);
    const partition = partitions[item.partition]!;
    if (partition.leader === undefined) {
      await abandonable(context.metadata.refresh(item.topic), signal);
      throw new ClusterError("LEADER_NOT_AVAILABLE", `${item.topic}-${item.partition} has no leader that is known`);
    }
    const entry = { item, id: { topicId, partition: item.partition }, leaderEpoch: partition.leaderEpoch };
    const others = led.get(partition.leader);
    if (others === undefined) led.set(partition.leader, [entry]);
    else others.push(entry);
  }
  return led;
}

/**
 * What is known of the topic, with the partition. Looks again before it says that there is none.
 * @throws {FinalError} UNKNOWN_TOPIC_OR_PARTITION, and what look-ups fail with for long; what the last one failed with; the signal's reason.
 */
export async function knownTopic(context: ClientContext, item: TopicPartition, signal: AbortSignal): Promise<TopicMetadata> {
  const { metadata } = context;
  const { topic, partition } = item;
  try {
    const known = await metadata.resolve(topic, signal);
    if (partition in known.partitions) return known;
    await abandonable(metadata.refresh(topic), signal);
    const again = await metadata.resolve(topic, signal);
    if (partition in again.partitions) return again;
  } catch (error) {
    throw signal.aborted ? error : new FinalError(error);
  }
  // A look-up that has failed says nothing of the partition; the next one may.
  if (metadata.lastError !== undefined) throw metadata.lastError;
  throw new FinalError(new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${topic} has no partition ${partition}`));
}

async function callOne<Item extends TopicPartition, Entry, Value>(
  context: ClientContext,
  operation: LeaderCall<Item, Entry, Value>,
  leader: NodeId,
  led: readonly Led<Item>[],
  values: Map<Item, Value>,
  signal: AbortSignal,
): Promise<void> {
  const { brokers, metadata } = context;
  const entries = led.map(({ item, id, leaderEpoch }) => operation.entryOf(item, id, leaderEpoch));
  let failed: ClusterError | undefined;
  try {
    const address = brokers.addressOf(leader);
    if (address === undefined) throw new ClusterError("LEADER_NOT_AVAILABLE", `nobody says where broker ${leader} listens`);
    const outcomes = await whileTheyLead(context, led, signal, (within) =>
      brokers.call(address, (connection) => operation.call(connection, entries, within)),
    );
    outcomes.forEach((outcome, at) => {
      if (outcome.kind === "ok") values.set(led[at]!.item, outcome.value);
      else failed ??= new ClusterError(outcome.failure.code, outcome.failure.message);
    });
  } catch (error) {
    if (signal.aborted || !(error instanceof ClusterError)) throw error;
    failed = error;
  }
  if (failed === undefined) return;
  if (saysStaleMetadata(failed.code)) await abandonable(Promise.all(topicsOf(led).map((topic) => metadata.refresh(topic))), signal);
  throw failed;
}

/** A leader that is silent is waited for as long as no other one is named. @throws {ClusterError} NOT_LEADER_OR_FOLLOWER then. */
async function whileTheyLead<Item extends TopicPartition, Result>(
  context: ClientContext,
  led: readonly Led<Item>[],
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const over = new AbortController();
  const within = AbortSignal.any([signal, over.signal]);
  const replaced = untilReplaced(context, led, within);
  try {
    return await Promise.race([work(within), replaced]);
  } finally {
    over.abort(new ClusterError("NETWORK_EXCEPTION", "the call is over"));
  }
}

async function untilReplaced<Item extends TopicPartition>(
  { metadata, ports: { clock } }: ClientContext,
  led: readonly Led<Item>[],
  signal: AbortSignal,
): Promise<never> {
  const sinceMs = clock.monotonicMs();
  await sleep(clock, silentMsMax, signal);
  for (;;) {
    const waitedMs = clock.monotonicMs() - sinceMs;
    await abandonable(Promise.all(topicsOf(led).map((topic) => metadata.refresh(topic, waitedMs))), signal);
    const moved = led.find(({ item, leaderEpoch }) => {
      const topic = metadata.get(item.topic);
      return topic?.kind === "known" && topic.partitions[item.partition]?.leaderEpoch !== leaderEpoch;
    });
    if (moved !== undefined)
      throw new ClusterError("NOT_LEADER_OR_FOLLOWER", `${moved.item.topic}-${moved.item.partition} was given another leader`);
  }
}

function topicsOf(led: readonly Led<TopicPartition>[]): readonly string[] {
  return [...new Set(led.map(({ item }) => item.topic))];
}
