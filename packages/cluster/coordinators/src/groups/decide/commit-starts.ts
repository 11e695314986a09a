// Stores where a group starts, as a client resolved it before its join. The first start of a partition wins.

import type { CommitOffsetsRequest } from "@varve/api";
import { Groups, groupOrNew, offsetKey } from "../state.ts";
import { type CommitDecision, checkCommit, checkCommitSize, commitOffsets } from "./commit-offsets.ts";
import type { DecisionContext } from "./context.ts";
import { historyOf } from "./copied-history.ts";
import { isSdkGroup } from "./group-client.ts";

export function commitStarts(groups: Groups, request: CommitOffsetsRequest, context: DecisionContext): CommitDecision {
  checkCommitSize(request.offsets.length);
  const group = groupOrNew(groups, request.groupId);
  const known = new Map(historyOf(group, context).topics.map((topic) => [topic.topicId, topic.firstAddedPartition]));
  // A Kafka client may be reading a partition from its start, without having committed yet.
  const hasKafkaMembers = groups.active.has(group) && !isSdkGroup(group);
  const pending = new Set(
    Array.from(group.pending.values(), ({ topicName, partition }) => offsetKey(topicName, partition)),
  );
  const offsets = request.offsets.filter((commit) => {
    const { topicId, partition } = commit.id;
    if (hasKafkaMembers || checkCommit(group, undefined, commit, context) !== undefined) return false;
    const { name } = context.topics.get(topicId)!;
    const hasOffset =
      group.offsets.get(name, partition)?.id.topicId === topicId || pending.has(offsetKey(name, partition));
    return !hasOffset && partition < (known.get(topicId) ?? Number.POSITIVE_INFINITY);
  });
  // No member's ownership fences these offsets.
  const { records } = commitOffsets(new Groups(), { ...request, offsets }, context);
  return { records, response: request.offsets.map(() => ({ kind: "ok", value: undefined })) };
}
