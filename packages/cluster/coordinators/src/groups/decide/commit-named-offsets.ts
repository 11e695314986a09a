// Commits the offsets of a Kafka client. As in Kafka, a member of the current generation or epoch
// may commit any partition, and each partition succeeds or fails alone.

import { type MemberGeneration, type NamedOffset, outcomeOf } from "@varve/api";
import { ClusterError, type Offset, partitionKey, throwIfFailed } from "@varve/model";
import type { OffsetRecord } from "../records/record.ts";
import { type Groups, groupOrNew, isClassic } from "../state.ts";
import { type CommitDecision, checkCommit, checkCommitSize } from "./commit-offsets.ts";
import type { DecisionContext } from "./context.ts";
import { missingMember } from "./leave.ts";

/**
 * Decides a Kafka client's commit of offsets by topic name.
 * @param classic undefined unless the group has classic members.
 */
export function commitNamedOffsets(
  groups: Groups,
  classic: { checkCommit(sender: MemberGeneration, isTransactional: boolean): void } | undefined,
  sender: MemberGeneration,
  offsets: readonly NamedOffset[],
  context: DecisionContext,
  isTransactional = false,
): CommitDecision {
  const { groupId, memberId, generation } = sender;
  checkCommitSize(offsets.length);
  const group = groupOrNew(groups, groupId);
  // A producer that predates KIP-447 sends no generation.
  const isFenceable = !isTransactional || generation >= 0;
  if (isFenceable) classic?.checkCommit(sender, isTransactional);
  const needsEpoch = isFenceable && classic === undefined && (generation >= 0 || group.members.size > 0);
  const isClassicSender = needsEpoch && isClassic(group.members.get(memberId));
  if (needsEpoch && !group.members.has(memberId)) throw missingMember(group, sender);
  const isStale = needsEpoch && (group.current.get(memberId)!.epoch !== generation || generation < 0);
  // With an older epoch, a member may still commit the partitions that it has owned since then.
  const member = { memberId, memberEpoch: generation };

  const records: OffsetRecord[] = [];
  const response = offsets.map(({ topicName, partition, offset, leaderEpoch, metadata }) =>
    outcomeOf(() => {
      const id = context.topics.partitionId(topicName, partition);
      // A classic member of a mixed group hands a partition over without a new generation, so only
      // ownership fences its transactions. Its other commits may name partitions that it once had.
      const needsOwnership = isStale || (isClassicSender && isTransactional && group.owners.has(partitionKey(id)));
      const failure = checkCommit(group, needsOwnership ? member : undefined, { id, metadata }, context);
      if (isClassicSender && failure?.code === "STALE_MEMBER_EPOCH")
        throw new ClusterError("ILLEGAL_GENERATION", failure.message);
      throwIfFailed(failure);
      if (!Number.isSafeInteger(offset))
        throw new ClusterError("INVALID_COMMIT_OFFSET_SIZE", `offset ${offset} is beyond 2^53`);
      const value = {
        topicId: id.topicId,
        offset: offset as Offset,
        leaderEpoch,
        metadata,
        commitTimeMs: context.nowMs,
        committer: undefined,
      };
      records.push({ kind: "offset", groupId, topicName, partition, value });
    }),
  );
  return { records, response };
}
