// Lists what the coordinators on an internal topic hold, page by page from each partition's leader.

import type { Outcome } from "@varve/api";
import { ClusterError, getOrInsert } from "@varve/model";
import type { Connection } from "../brokers/connections.ts";
import type { ClientContext } from "../client-context.ts";
import { callLeaders, type LeaderCall, type TopicPartition } from "./leader-calls.ts";
import { describeTopics, partitionsOf } from "./partition-ranges.ts";

export interface ShardListing<Item> {
  readonly what: string;
  /**
   * The internal topic whose partitions' leaders are asked. It does not exist until its feature is
   * first used.
   */
  readonly topic: string;
  idOf(item: Item): string;
  page(
    connection: Connection,
    partition: number,
    after: string,
    signal: AbortSignal,
  ): Promise<{ items: readonly Item[]; more: boolean }>;
}

/**
 * Lists items such as groups or transactions from all their coordinators, sorted by id. Fails instead of omitting
 * the items of an unavailable coordinator.
 */
export async function listShards<Item>(
  context: ClientContext,
  listing: ShardListing<Item>,
  signal: AbortSignal | undefined,
): Promise<readonly Item[]> {
  const partitions = partitionsOf(await describeTopics(context, [listing.topic], "skip", signal));
  // A retry goes on after these, or a listing that takes longer than one attempt would never end.
  const listed = new Map<number, Item[]>();
  const operation: LeaderCall<TopicPartition, number, readonly Item[]> = {
    what: listing.what,
    entryOf: ({ partition }) => partition,
    async call(connection, led, within) {
      const outcomes = [];
      for (const partition of led) {
        const items = getOrInsert(listed, partition, () => []);
        outcomes.push(await listShard(connection, listing, partition, items, within));
      }
      return outcomes;
    },
  };
  return (await callLeaders(context, operation, partitions, signal))
    .flat()
    .sort((a, b) => (listing.idOf(a) < listing.idOf(b) ? -1 : 1));
}

/** Appends the shard's further items to `items`. */
async function listShard<Item>(
  connection: Connection,
  listing: ShardListing<Item>,
  partition: number,
  items: Item[],
  signal: AbortSignal,
): Promise<Outcome<readonly Item[]>> {
  try {
    for (;;) {
      const page = await listing.page(
        connection,
        partition,
        items.length === 0 ? "" : listing.idOf(items.at(-1)!),
        signal,
      );
      signal.throwIfAborted();
      items.push(...page.items);
      if (!page.more || page.items.length === 0) return { kind: "ok", value: items };
    }
  } catch (error) {
    if (
      !(error instanceof ClusterError) ||
      (error.code !== "NOT_COORDINATOR" && error.code !== "COORDINATOR_NOT_AVAILABLE")
    )
      throw error;
    // This code makes `callLeaders` refresh the partition's leader.
    return { kind: "failed", failure: { code: "NOT_LEADER_OR_FOLLOWER", message: error.message } };
  }
}
