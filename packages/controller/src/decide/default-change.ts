// Applies a changed topic default to the partitions that inherit it.

import { type MetadataImage, type MetadataRecord, type PartitionImage, replayAll } from "@varve/metadata";
import { changedPartition, rulesFor } from "./partition-change.ts";

const electionKeys: readonly string[] = ["min.insync.replicas", "unclean.leader.election.enable"];

/**
 * Adds the partition changes that follow from a changed topic default in `records`. A lower min ISR can clear the
 * ELR, and an unclean election may now be allowed. Both belong in the same entry: under the new default a leader
 * can commit records that the ELR lacks.
 */
export function withPartitionChanges(
  image: MetadataImage,
  records: readonly MetadataRecord[],
): readonly MetadataRecord[] {
  if (!records.some((record) => record.kind === "setting" && electionKeys.includes(record.key))) return records;
  // A decision runs in one step, so it applies the default only to the topics that may change.
  const topics = image.topics.withValues((topic) =>
    [...topic.partitions.values()].some(mayChange) ? topic : undefined,
  );
  const after = replayAll({ ...image, topics }, records);
  const all = [...records];
  for (const topic of after.topics.values()) {
    const rules = rulesFor(after, topic);
    for (const [partition, state] of topic.partitions) {
      if (!mayChange(state)) continue;
      const next = changedPartition(state, {}, rules);
      if (next !== undefined) all.push({ kind: "partition-change", topicId: topic.topicId, partition, ...next });
    }
  }
  return all;
}

/** Whether a changed topic default can affect the partition. It cannot if the partition has a leader and no ELR. */
function mayChange({ leader, eligibleReplicas }: PartitionImage): boolean {
  return leader === undefined || eligibleReplicas.length > 0;
}
