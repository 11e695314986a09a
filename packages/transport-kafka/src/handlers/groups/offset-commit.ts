// OffsetCommit: stores a group's offsets. The retention time of versions 2 to 4 is ignored.

import type { Handler } from "../../handler.ts";
import { OffsetCommit } from "../../schemas/index.ts";
import { attempt, errorNumber, optionalEpoch } from "../values.ts";
import { errorCodeOf } from "./errors.ts";
import { senderOf } from "./fields.ts";

const replacements = { MESSAGE_TOO_LARGE: "INVALID_COMMIT_OFFSET_SIZE", POLICY_VIOLATION: "INVALID_COMMIT_OFFSET_SIZE" } as const;
const beforeVersion9 = { ...replacements, STALE_MEMBER_EPOCH: "ILLEGAL_GENERATION" } as const;

export const offsetCommit: Handler<typeof OffsetCommit> = {
  schema: OffsetCommit,
  async handle(request, { api, groups, version, signal, allowPipelining }) {
    const names = request.topics.map(({ name, topicId }) => (version < 10 ? name : api.findTopic({ topicId })?.name));
    const offsets = request.topics.flatMap(({ partitions }, at) => {
      const topicName = names[at];
      if (topicName === undefined) return [];
      return partitions.map((commit) => ({
        topicName,
        partition: commit.partitionIndex,
        offset: commit.committedOffset,
        leaderEpoch: optionalEpoch(commit.committedLeaderEpoch),
        metadata: commit.committedMetadata ?? "",
      }));
    });
    const sender = senderOf({ ...request, generationId: request.generationIdOrMemberEpoch });
    // Without pipelining, async commits would queue for one fsync each and delay the heartbeats behind them.
    const outcome = await attempt(() => groups.commitNamedOffsets(sender, offsets, signal, allowPipelining));
    let next = 0;
    const nextErrorCode = () =>
      errorCodeOf(outcome.kind === "ok" ? outcome.value[next++]! : outcome, version < 9 ? beforeVersion9 : replacements);
    const topics = request.topics.map((topic, at) => ({
      ...topic,
      partitions: topic.partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: names[at] === undefined ? errorNumber("UNKNOWN_TOPIC_ID") : nextErrorCode(),
      })),
    }));
    return { topics };
  },
};
