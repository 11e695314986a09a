// OffsetCommit: stores a group's offsets. The retention time of versions 2 to 4 is ignored.

import type { NamedOffset } from "@varve/api";
import type { TopicId } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { OffsetCommit } from "../../schemas/index.ts";
import { flattenTopics, mapInSteps, mapTopics } from "../../steps.ts";
import type { Request } from "../../wire/schema.ts";
import { topicDenial } from "../permissions.ts";
import { attempt, errorNumber, optionalEpoch } from "../values.ts";
import { errorCodeOf, failedWith } from "./errors.ts";
import { senderOf } from "./fields.ts";

type Commit = Request<typeof OffsetCommit>["topics"][number]["partitions"][number];

export const commitReplacements = {
  MESSAGE_TOO_LARGE: "INVALID_COMMIT_OFFSET_SIZE",
  POLICY_VIOLATION: "INVALID_COMMIT_OFFSET_SIZE",
} as const;
const beforeVersion9 = { ...commitReplacements, STALE_MEMBER_EPOCH: "ILLEGAL_GENERATION" } as const;

export const offsetCommit: Handler<typeof OffsetCommit> = {
  schema: OffsetCommit,
  async handle(request, context) {
    const { api, clock, groups, version, signal, allowPipelining } = context;
    const requested = await mapInSteps(clock, request.topics, (topic) => ({
      topic,
      topicName: version < 10 ? topic.name : api.findTopic({ topicId: topic.topicId })?.name,
    }));
    const offsets = await flattenTopics(
      clock,
      requested,
      ({ topic, topicName }) => (topicName === undefined ? [] : topic.partitions),
      (commit, { topicName }) => namedOffset(topicName!, commit),
    );
    const sender = senderOf({ ...request, generationId: request.generationIdOrMemberEpoch });
    // Without pipelining, async commits would queue for one fsync each and delay the heartbeats behind them.
    const outcome = await attempt(() => groups.commitNamedOffsets(sender, offsets, signal, allowPipelining));
    let next = 0;
    const nextErrorCode = () =>
      errorCodeOf(
        outcome.kind === "ok" ? outcome.value[next++]! : outcome,
        version < 9 ? beforeVersion9 : commitReplacements,
      );
    const unresolvedError = (topicId: TopicId) =>
      failedWith(outcome, "GROUP_AUTHORIZATION_FAILED")
        ? errorCodeOf(outcome)
        : errorNumber(topicDenial(context, "read", { topicId })?.code ?? "UNKNOWN_TOPIC_ID");
    let topicError: number | undefined;
    const topics = await mapTopics(
      clock,
      requested,
      ({ topic, topicName }) => {
        topicError = topicName === undefined ? unresolvedError(topic.topicId) : undefined;
        return topic.partitions;
      },
      ({ partitionIndex }) => ({ partitionIndex, errorCode: topicError ?? nextErrorCode() }),
      ({ topic }, partitions) => ({ ...topic, partitions }),
    );
    return { topics };
  },
};

export function namedOffset(topicName: string, commit: Commit): NamedOffset {
  return {
    topicName,
    partition: commit.partitionIndex,
    offset: commit.committedOffset,
    leaderEpoch: optionalEpoch(commit.committedLeaderEpoch),
    metadata: commit.committedMetadata ?? "",
  };
}
