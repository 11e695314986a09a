// Takes back the progress that a former primary's groups made on records which it discards.

import type { GroupRewind, Outcome, SourceGroup, SourceOffset } from "@varve/api";
import { offsetsTopicOf } from "@varve/metadata";
import { ClusterError, featureLevels } from "@varve/model";
import type { MirrorContext } from "../context.ts";
import { unwrap } from "./source-log.ts";

type RewoundLog = Pick<GroupRewind, "id" | "leaderEpoch" | "endOffset">;

/** Each mirror's pending request for its source cluster's consumer groups, which all of its partitions share. */
const pendingListings = new WeakMap<MirrorContext, Promise<readonly Outcome<SourceGroup>[]>>();

/**
 * Moves this cluster's group offsets back to the end of a truncated partition. Safe to repeat.
 *
 * A group may record which of the partition's dead letters were sent back to their queue. If the mirror's
 * source lacks that group, it lacks the resent jobs too, and this cluster discards them. So the group goes
 * back to the start, or those dead letters would never run.
 * @throws {ClusterError}
 */
export async function rewindGroups(context: MirrorContext, topicName: string, log: RewoundLog): Promise<void> {
  const redriveGroups = await askCoordinators(context, log, []);
  if (redriveGroups.length === 0) return;
  const isInLog = (one: SourceOffset) => one.topicName === topicName && one.partition === log.id.partition;
  const inSource = (await listSourceGroups(context)).filter(({ offsets }) => offsets.some(isInLog));
  const onlyHere = redriveGroups.filter((id) => !inSource.some(({ groupId }) => groupId === id));
  if (onlyHere.length > 0) await askCoordinators(context, log, onlyHere);
}

async function askCoordinators(
  { host, signal }: MirrorContext,
  log: RewoundLog,
  restartedGroups: readonly string[],
): Promise<readonly string[]> {
  const { image } = host.metadata;
  const partitions = offsetsTopicOf(image)?.partitions;
  if (partitions === undefined || image.featureLevel < featureLevels.rewoundGroups) return [];
  const redriveGroups: string[] = [];
  for (const [leader, shards] of Map.groupBy(partitions.keys(), (shard) => partitions.get(shard)!.leader)) {
    if (leader === undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", "some groups have no coordinator");
    const request = { ...log, shards, restartedGroups };
    redriveGroups.push(...(await host.onBroker(leader, (api, within) => api.rewindGroups(request, within), signal)));
  }
  return redriveGroups;
}

/**
 * Lists the consumer groups of the mirror's source cluster, with their offsets.
 * @throws {ClusterError} if any of them cannot be read.
 */
async function listSourceGroups(context: MirrorContext): Promise<readonly SourceGroup[]> {
  let listing = pendingListings.get(context);
  if (listing === undefined) {
    listing = context.source.describeGroups(context.signal).finally(() => pendingListings.delete(context));
    pendingListings.set(context, listing);
  }
  return (await listing).map((outcome) => unwrap(outcome));
}
