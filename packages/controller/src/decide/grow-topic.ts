// The steps by which a topic grows and keeps each key's order (docs/decisions/0074-growth-points.md).

import { effectiveMinInSync, type MetadataImage, type MetadataRecord, type TopicImage } from "@varve/metadata";
import { ClusterError, type Growth, growthPointCount, growthPointsMax, type Offset, type TopicId } from "@varve/model";
import { type CreatePartitionsRequest, createPartitions } from "./create-partitions.ts";
import type { Decision } from "./decision.ts";
import { findTopic } from "./find-topic.ts";
import { changedPartition, rulesFor } from "./partition-change.ts";

/**
 * Stops the keyed writes to a topic, so that its growth points can be collected.
 * @throws {ClusterError} as `createPartitions`; POLICY_VIOLATION if a partition cannot be written.
 */
export function beginGrowth(image: MetadataImage, request: CreatePartitionsRequest): Decision<TopicId> {
  createPartitions(image, { ...request, validateOnly: true });
  const { topicId, name, partitions, config, growths = [] } = findTopic(image, { name: request.topicName });
  for (const [partition, state] of partitions) {
    const cannot = `${name} cannot grow while partition ${partition}`;
    const advice = "run `varve cluster health`, and try again once it can be written";
    if (state.leader === undefined) throw new ClusterError("POLICY_VIOLATION", `${cannot} has no leader; ${advice}`);
    if (state.inSyncReplicas.length < effectiveMinInSync(config["min.insync.replicas"], state))
      throw new ClusterError("POLICY_VIOLATION", `${cannot} is below min.insync.replicas; ${advice}`);
  }
  if (growthPointCount(growths) + partitions.size > growthPointsMax) {
    const problem = `${name} has grown ${growths.length} times, and would keep over ${growthPointsMax} growth points`;
    throw new ClusterError("POLICY_VIOLATION", `${problem}; wait until retention has deleted its oldest records`);
  }
  const record: MetadataRecord = { kind: "growth", topicId, growths, growingTo: request.partitionCount };
  return { records: request.validateOnly ? [] : [record], response: topicId };
}

/**
 * Adds the partitions and stores the growth points. The old partitions get a new leader epoch, so that every client
 * has to look up the topic, and learn of the points, before it reads or writes past them.
 * @param starts the log start offsets.
 * @throws {ClusterError} as `createPartitions`.
 */
export function finishGrowth(
  image: MetadataImage,
  topicId: TopicId,
  request: CreatePartitionsRequest,
  growth: Growth,
  starts: readonly Offset[],
): Decision<void> {
  const topic = findTopic(image, { topicId });
  const growths = notPassed([...(topic.growths ?? []), growth], starts);
  const records = [...newEpochs(image, topic), ...createPartitions(image, request).records];
  return { records: [...records, { kind: "growth", topicId, growths }], response: undefined };
}

/** Lets the keyed writes to a topic go on under its old partition count. */
export function undoGrowth(image: MetadataImage, topicId: TopicId): Decision<void> {
  const { growths = [], growingTo } = image.topics.get(topicId) ?? {};
  return { records: growingTo === undefined ? [] : [{ kind: "growth", topicId, growths }], response: undefined };
}

/** Forgets the growths that retention has passed, given the log start offsets. */
export function forgetGrowths(image: MetadataImage, topicId: TopicId, starts: readonly Offset[]): Decision<void> {
  const { growths: known = [], growingTo } = image.topics.get(topicId) ?? {};
  const growths = notPassed(known, starts);
  const isChanged = growths.length < known.length && growingTo === undefined;
  return { records: isChanged ? [{ kind: "growth", topicId, growths }] : [], response: undefined };
}

/** Records that give each partition of a topic a new leader epoch. */
export function newEpochs(image: MetadataImage, topic: TopicImage): MetadataRecord[] {
  const rules = rulesFor(image, topic);
  return Array.from(topic.partitions, ([partition, before]) => {
    const after = changedPartition(before, { isNewEpoch: true }, rules)!;
    return { kind: "partition-change", topicId: topic.topicId, partition, ...after };
  });
}

function notPassed(growths: readonly Growth[], starts: readonly Offset[]): readonly Growth[] {
  const first = growths.findIndex(({ points }) => points.some((point, partition) => point > (starts[partition] ?? 0)));
  return first === -1 ? [] : growths.slice(first);
}
