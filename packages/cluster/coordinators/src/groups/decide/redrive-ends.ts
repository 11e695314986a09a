// A redrive sends dead letters back to their topic, and stores its progress as a group's offset. This file records
// with that offset where the resent records end. If a mirror later discards some of them, that tells which redrives
// must go back. Record headers cannot, since any producer may set them.

import type { CommitOffsetsRequest } from "@varve/api";
import { ClusterError, type Offset, type PartitionId, redriveProgressSuffix } from "@varve/model";
import { outputTopicsMax, redrivePartitionsMax } from "../limits.ts";
import type { OffsetRecord, RedriveEnd } from "../records/record.ts";
import type { DecisionContext } from "./context.ts";

/**
 * Checks the partitions and end offsets to which an offset commit says that dead letters were sent back
 * (redriven), and returns them in their stored form.
 * @throws {ClusterError} INVALID_REQUEST; POLICY_VIOLATION if a mirror may have discarded the resent records.
 */
export function redriveEndsOf(
  { groupId, offsets, redriveTargets }: CommitOffsetsRequest,
  { topics }: DecisionContext,
): RedriveEnd[] | undefined {
  if (!redriveTargets?.length) return undefined;
  if (offsets.length !== 1 || !groupId.endsWith(redriveProgressSuffix))
    throw new ClusterError(
      "INVALID_REQUEST",
      `redrive targets need a single offset of a group ID${redriveProgressSuffix}`,
    );
  // A topic that becomes a mirror again raises this epoch before it rewinds groups, so every commit is either
  // rewound or rejected.
  if (
    redriveTargets.some(
      ({ id, leaderEpoch }) => leaderEpoch < (topics.get(id.topicId)?.config["mirror.promoted.epoch"] ?? 0),
    )
  ) {
    const problem = "the topic became a mirror during the redrive, and may lose the redriven records";
    throw new ClusterError("POLICY_VIOLATION", `${problem}; repeat the redrive after the promotion`);
  }
  return merge(redriveTargets.map(({ id, endOffset }) => ({ ...id, endOffset })));
}

/**
 * Carries over, from the offset that a commit replaces, the list of where dead letters were sent back to. The list
 * is dropped if the commit counts no dead letter as done.
 */
export function withRedriveEnds(commit: OffsetRecord, earlier: readonly RedriveEnd[] | undefined): OffsetRecord {
  const { value } = commit;
  if (earlier === undefined || (value.offset <= 0 && value.metadata === "")) return commit;
  return { ...commit, value: { ...value, redriveEnds: merge([...earlier, ...(value.redriveEnds ?? [])]) } };
}

/** Whether a dead letter may have been sent back (redriven) to this partition at or above the offset `from`. */
export function hasCopiesFrom(ends: readonly RedriveEnd[] | undefined, id: PartitionId, from: Offset): boolean {
  return (ends ?? []).some(
    ({ topicId = id.topicId, partition = id.partition, endOffset }) =>
      topicId === id.topicId && partition === id.partition && endOffset > from,
  );
}

/**
 * Merges the end offsets of resent dead letters, keeping the highest of each partition. To bound the list, later
 * entries cover a whole topic, and the last one all topics.
 */
function merge(ends: readonly RedriveEnd[]): RedriveEnd[] {
  const merged = new Map<string, RedriveEnd>();
  for (let { topicId, partition, endOffset } of ends) {
    const key = () => `${topicId}/${partition}`;
    if (!merged.has(key()) && merged.size >= redrivePartitionsMax) partition = undefined;
    if (!merged.has(key()) && merged.size >= redrivePartitionsMax + outputTopicsMax) topicId = undefined;
    endOffset = Math.max(endOffset, merged.get(key())?.endOffset ?? 0) as Offset;
    merged.set(key(), { topicId, partition, endOffset });
  }
  return [...merged.values()];
}
