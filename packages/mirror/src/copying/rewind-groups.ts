// Takes back the progress that a former primary's groups made on records which it discards.

import type { GroupRewind, Outcome, SourceGroup, SourceOffset } from "@varve/api";
import { offsetsTopicOf } from "@varve/metadata";
import { ClusterError, featureLevels, offsetZero } from "@varve/model";
import { type MirrorContext, slices } from "../context.ts";
import { unwrap } from "./source-log.ts";
import type { TailWriters } from "./tail-writers.ts";

export type RewoundLog = Pick<GroupRewind, "id" | "leaderEpoch" | "endOffset">;

/** The most transactions or groups that one request names. */
const requestItemsMax = 1_000;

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
export async function rewindGroups(context: MirrorContext, topicName: string, log: RewoundLog): Promise<void> {
  const redriveGroups = await askCoordinators(context, log, {});
  if (redriveGroups.length === 0) return;
  const isInLog = (one: SourceOffset) => one.topicName === topicName && one.partition === log.id.partition;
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
 * Moves back the groups whose offsets count the writing of a partition's tail as done. Safe to repeat. Call it
 * before the truncation, since after a crash only the tail tells that they must go back.
 * @throws {ClusterError}
 */
export async function rewindWriters(context: MirrorContext, log: RewoundLog, writers: TailWriters): Promise<void> {
  for (const some of slices(writers.lastTransactions, requestItemsMax)) await context.host.endTransactions(some);
  if (writers.hasTransactions) await askCoordinators(context, log, { discardsTransactions: true });
  for (const discardedRedrives of slices(writers.redriveGroups, requestItemsMax))
    await askCoordinators(context, log, { discardedRedrives });
}

async function askCoordinators(
  { host, signal }: MirrorContext,
  log: RewoundLog,
  causes: Partial<Pick<GroupRewind, "sourceRedrives" | "discardsTransactions" | "discardedRedrives">>,
): Promise<readonly string[]> {
  const { image } = host.metadata;
  const partitions = offsetsTopicOf(image)?.partitions;
  if (partitions === undefined || image.featureLevel < featureLevels.rewoundGroups) return [];
  const redriveGroups: string[] = [];
  for (const [leader, shards] of Map.groupBy(partitions.keys(), (shard) => partitions.get(shard)!.leader)) {
    if (leader === undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", "some groups have no coordinator");
    const request = {
      ...log,
      shards,
      sourceRedrives: [],
      discardsTransactions: false,
      discardedRedrives: [],
      ...causes,
    };
    redriveGroups.push(...(await host.onBroker(leader, (api, within) => api.rewindGroups(request, within), signal)));
  }
  return redriveGroups;
}

function listSourceGroups(context: MirrorContext): Promise<readonly Outcome<SourceGroup>[]> {
  let listing = pendingListings.get(context);
  if (listing === undefined) {
    listing = context.source.describeGroups(context.signal).finally(() => pendingListings.delete(context));
    pendingListings.set(context, listing);
  }
  return listing;
}
