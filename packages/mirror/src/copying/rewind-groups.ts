// Takes back the progress that a former primary's groups made on records which it discards.

import type { GroupRewind, Outcome, SourceGroup, SourceOffset } from "@varve/api";
import type { LogCopy } from "@varve/broker";
import { offsetsTopicOf } from "@varve/metadata";
import { ClusterError, offsetZero } from "@varve/model";
import type { MirrorContext } from "../context.ts";
import { unwrap } from "./source-log.ts";

type RewindCauses = Partial<Omit<GroupRewind, "id" | "leaderEpoch" | "endOffset" | "shards">>;

/** Each mirror's pending request for its source cluster's consumer groups, which all of its partitions share. */
const pendingListings = new WeakMap<MirrorContext, Promise<readonly Outcome<SourceGroup>[]>>();

/**
 * Moves this cluster's group offsets back to the end of a truncated partition. Safe to repeat.
 *
 * A group may record which of the partition's dead letters were sent back to their queue. The jobs that
 * only this cluster has resent are discarded. So the group goes back to its progress in the mirror's source,
 * or those dead letters would never run.
 * @throws {ClusterError}
 */
export async function rewindGroups(context: MirrorContext, log: LogCopy): Promise<void> {
  const { id, topicName } = log.partition;
  const redriveGroups = await askCoordinators(context, log, {});
  if (redriveGroups.length === 0) return;
  const isInLog = (one: SourceOffset) => one.topicName === topicName && one.partition === id.partition;
  const outcomes = await listSourceGroups(context);
  const groups = outcomes.flatMap((outcome) => (outcome.kind === "ok" ? outcome.value : []));
  const sourceRedrives = redriveGroups.map((groupId) => {
    const found = groups.flatMap((group) => (group.groupId === groupId ? group.offsets : [])).find(isInLog);
    // Only a complete listing proves that the source lacks the group.
    if (found === undefined) for (const outcome of outcomes) unwrap(outcome);
    return { groupId, offset: found?.offset ?? offsetZero, metadata: found?.metadata ?? "" };
  });
  await askCoordinators(context, log, { sourceRedrives });
}

/**
 * Asks every group coordinator to rewind offsets for a truncated partition.
 * @returns the ids of the groups that record which of the partition's dead letters were sent back to their queue.
 * @throws {ClusterError} if a coordinator fails, but only after the others have responded.
 */
export async function askCoordinators(
  { host, signal }: MirrorContext,
  { partition, leadership }: LogCopy,
  causes: RewindCauses,
): Promise<readonly string[]> {
  const { image } = host.metadata;
  const partitions = offsetsTopicOf(image)?.partitions;
  if (partitions === undefined) return [];
  const log = { id: partition.id, leaderEpoch: leadership.leaderEpoch, endOffset: partition.log.logEnd };
  const noCauses = { sourceRedrives: [], discardsTransactions: false, discardedOffset: undefined, abortedWriters: [] };
  const byLeader = Map.groupBy(partitions.keys(), (shard) => partitions.get(shard)!.leader);
  const calls = Array.from(byLeader, async ([leader, shards]) => {
    if (leader === undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", "some groups have no coordinator");
    const request = { ...log, shards, ...noCauses, ...causes };
    return host.onBroker(leader, (api, within) => api.rewindGroups(request, within), signal);
  });
  await Promise.allSettled(calls);
  return (await Promise.all(calls)).flat();
}

function listSourceGroups(context: MirrorContext): Promise<readonly Outcome<SourceGroup>[]> {
  let listing = pendingListings.get(context);
  if (listing === undefined) {
    listing = context.source.describeGroups(context.signal).finally(() => pendingListings.delete(context));
    pendingListings.set(context, listing);
  }
  return listing;
}
