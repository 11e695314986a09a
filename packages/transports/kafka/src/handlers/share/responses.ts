// The per-partition parts of ShareFetch and ShareAcknowledge responses.

import type { Failure, PartitionId, TopicId } from "@varve/model";
import { errorTextLengthMax } from "../../limits.ts";
import type { ErrorFields } from "../admin/shared/errors.ts";
import { partitionError } from "../data/partition-errors.ts";

/** The `currentLeader` field that names no leader. The field's default would name broker 0. */
const currentLeader = { leaderId: -1, leaderEpoch: -1 };

/**
 * Returns a function that maps each failure in one share group response to Kafka's error code and message. The
 * messages share `errorTextLengthMax`.
 */
export function shareErrors(): (failure: Failure | undefined) => ErrorFields {
  let textLength = 0;
  return (failure) => {
    if (failure === undefined) return { errorCode: 0, errorMessage: null };
    textLength += failure.message.length;
    // The Java client fails on a fetch error that it does not know.
    const code = failure.code === "FENCED_STATE_EPOCH" ? "NOT_LEADER_OR_FOLLOWER" : failure.code;
    return {
      errorCode: partitionError(code, ["CORRUPT_MESSAGE", "KAFKA_STORAGE_ERROR", "UNKNOWN_TOPIC_ID"]),
      errorMessage: textLength <= errorTextLengthMax ? failure.message : null,
    };
  };
}

export function byTopic<Fields>(
  ids: Iterable<PartitionId>,
  fieldsOf: (id: PartitionId) => Fields,
): readonly {
  readonly topicId: TopicId;
  readonly partitions: readonly (Fields & { readonly partitionIndex: number })[];
}[] {
  return [...Map.groupBy(ids, ({ topicId }) => topicId)].map(([topicId, ofTopic]) => ({
    topicId,
    partitions: ofTopic.map((id) => ({ partitionIndex: id.partition, currentLeader, ...fieldsOf(id) })),
  }));
}
