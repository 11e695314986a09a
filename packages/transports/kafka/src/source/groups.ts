// Reads the committed offsets of the source's groups from their coordinators.

import type { Outcome, SourceGroup } from "@varve/api";
import { errorName, failureOf, type NodeId, type Offset } from "@varve/model";
import { ListGroups, OffsetFetch } from "../schemas/index.ts";
import type { SourceBrokers } from "./brokers.ts";
import type { Reply } from "./connection.ts";
import { failed, ok, omitted, sourceError } from "./errors.ts";
import { readMetadata } from "./topics.ts";

const batchingSince = 8;
const groupsPerRequest = 100;

export async function describeGroups(
  brokers: SourceBrokers,
  signal: AbortSignal,
): Promise<readonly Outcome<SourceGroup>[]> {
  const metadata = await readMetadata(brokers, [], signal);
  const outcomes = metadata.brokers.map(({ nodeId }) =>
    readCoordinator(brokers, nodeId, signal).catch((error: unknown) => {
      signal.throwIfAborted();
      const { code, message } = failureOf(error);
      return [failed({ code, message: `cannot read the groups of broker ${nodeId}: ${message}` })];
    }),
  );
  return (await Promise.all(outcomes)).flat();
}

async function readCoordinator(
  brokers: SourceBrokers,
  nodeId: NodeId,
  signal: AbortSignal,
): Promise<Outcome<SourceGroup>[]> {
  const listed = await brokers.call(nodeId, ListGroups, {}, { signal });
  if (listed.errorCode !== 0) throw sourceError(listed.errorCode, "Describe", "the cluster");
  const groupIds = listed.groups.filter(({ protocolType }) => protocolType !== "share").map(({ groupId }) => groupId);
  const isBatched = (await brokers.version(nodeId, OffsetFetch, signal)) >= batchingSince;
  const step = isBatched ? groupsPerRequest : 1;
  const outcomes: Outcome<SourceGroup>[] = [];
  for (let at = 0; at < groupIds.length; at += step) {
    const batch = groupIds.slice(at, at + step);
    const request = { groupId: batch[0], topics: null, groups: batch.map((groupId) => ({ groupId, topics: null })) };
    const response = await brokers.call(nodeId, OffsetFetch, request, { signal });
    for (const groupId of batch) {
      const entry = isBatched ? response.groups.find((group) => group.groupId === groupId) : response;
      const outcome = entry === undefined ? omitted(`group ${groupId}`) : toGroup(groupId, entry);
      if (outcome !== undefined) outcomes.push(outcome);
    }
  }
  return outcomes;
}

/**
 * Converts a source group's committed offsets.
 * @returns undefined for a group without offsets.
 */
function toGroup(
  groupId: string,
  { errorCode, topics }: Pick<Reply<typeof OffsetFetch>, "errorCode" | "topics">,
): Outcome<SourceGroup> | undefined {
  const entries = topics.flatMap(({ name, partitions }) => partitions.map((entry) => ({ ...entry, name })));
  const error = errorCode || entries.find((entry) => entry.errorCode !== 0)?.errorCode;
  if (error !== undefined)
    return errorName(error) === "GROUP_ID_NOT_FOUND"
      ? undefined
      : failed(sourceError(error, "Describe", `group ${groupId}`));
  const offsets = entries
    .filter(({ committedOffset }) => committedOffset >= 0)
    .map(({ name, partitionIndex, committedOffset, metadata }) => ({
      topicName: name,
      partition: partitionIndex,
      // Kafka stores any 64-bit offset.
      offset: Math.min(committedOffset, Number.MAX_SAFE_INTEGER) as Offset,
      metadata: metadata ?? "",
    }));
  return offsets.length === 0 ? undefined : ok({ groupId, offsets });
}
