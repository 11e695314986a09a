// Commits offsets, fenced by partition ownership.

import type { CommitOffsetsRequest, OffsetCommit, Outcome } from "@varve/api";
import {
  ClusterError,
  commitOffsetsMax,
  encodeUtf8,
  type Failure,
  offsetMetadataBytesMax,
  partitionKey,
} from "@varve/model";
import type { Decision } from "../../shard/index.ts";
import type { OffsetRecord, StoredOffset } from "../records/record.ts";
import { type Group, type Groups, groupOfMember, groupOrNew, offsetKey, requireNoMembers } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { outsideCommitter } from "./group-client.ts";
import { redriveEndsOf } from "./redrive-ends.ts";

export type CommitDecision = Decision<OffsetRecord, Outcome<void>[]>;

export function commitOffsets(groups: Groups, request: CommitOffsetsRequest, context: DecisionContext): CommitDecision {
  const { groupId, member, offsets, sequence } = request;
  checkCommitSize(offsets.length);
  const group = member === undefined ? groupOrNew(groups, groupId) : groupOfMember(groups, groupId, member.memberId);
  if (member === undefined) requireNoMembers(group);

  const committer =
    member === undefined || sequence === undefined ? outsideCommitter : { memberId: member.memberId, sequence };
  const redriveEnds = redriveEndsOf(request, context);
  const move = member !== undefined ? undefined : request.isStart ? "start" : "seek";
  const records: OffsetRecord[] = [];
  const response = offsets.map((commit): Outcome<void> => {
    const failure = checkCommit(group, member, commit, context);
    if (failure !== undefined) {
      if (member === undefined) throw new ClusterError(failure.code, failure.message);
      return { kind: "failed", failure };
    }
    const { id, offset, leaderEpoch, metadata } = commit;
    const topicName = context.topics.get(id.topicId)!.name;
    const previous = group.offsets.get(topicName, id.partition);
    const isRepairing =
      member !== undefined &&
      commit.repairId !== undefined &&
      group.repairs.get(offsetKey(topicName, id.partition))?.id === commit.repairId;
    const value = {
      topicId: id.topicId,
      offset,
      leaderEpoch,
      metadata,
      commitTimeMs: context.nowMs,
      committer,
      redriveEnds,
      ...(isRepairing && { repairId: commit.repairId }),
    };
    if (!isOvertaken(value, previous))
      records.push({ kind: "offset", groupId, topicName, partition: id.partition, value, move });
    return { kind: "ok", value: undefined };
  });
  return { records, response };
}

/**
 * Whether a commit is older than the member's stored one. An attempt that the client gave up on can arrive after
 * the member's next commit.
 */
export function isOvertaken({ committer }: StoredOffset, stored: Pick<StoredOffset, "committer"> | undefined): boolean {
  return (
    committer !== undefined &&
    stored?.committer?.memberId === committer.memberId &&
    stored.committer.sequence > committer.sequence
  );
}

/**
 * Checks the number of offsets in one commit.
 * @throws {ClusterError} INVALID_COMMIT_OFFSET_SIZE
 */
export function checkCommitSize(count: number): void {
  if (count <= commitOffsetsMax) return;
  throw new ClusterError(
    "INVALID_COMMIT_OFFSET_SIZE",
    `the commit has ${count} offsets, the limit is ${commitOffsetsMax}`,
  );
}

/**
 * Checks that one offset may be committed.
 * @param member must own the partition, if given.
 */
export function checkCommit(
  group: Group,
  member: CommitOffsetsRequest["member"],
  { id, metadata }: Pick<OffsetCommit, "id" | "metadata">,
  context: DecisionContext,
): Failure | undefined {
  const topic = context.topics.get(id.topicId);
  if (topic === undefined) return { code: "UNKNOWN_TOPIC_ID", message: `no topic has the id ${id.topicId}` };
  if (!topic.partitions.has(id.partition)) {
    return { code: "UNKNOWN_TOPIC_OR_PARTITION", message: `topic ${topic.name} has no partition ${id.partition}` };
  }
  const name = `${topic.name}-${id.partition}`;
  if (metadata !== "" && encodeUtf8(metadata).length > offsetMetadataBytesMax) {
    return {
      code: "OFFSET_METADATA_TOO_LARGE",
      message: `${name}: the metadata exceeds ${offsetMetadataBytesMax} bytes`,
    };
  }
  if (member === undefined) return undefined;
  // A commit may race with an epoch bump, but must not date from an earlier ownership.
  const { memberId, memberEpoch } = member;
  const owner = group.owners.get(partitionKey(id));
  if (
    owner?.memberId === memberId &&
    owner.sinceEpoch <= memberEpoch &&
    memberEpoch <= group.current.get(memberId)!.epoch
  )
    return undefined;
  return { code: "STALE_MEMBER_EPOCH", message: `member ${memberId} has not owned ${name} since epoch ${memberEpoch}` };
}
