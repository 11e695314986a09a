// Kafka's OffsetCommit value, which committed and pending offsets share.

import { schema } from "@varve/coordinator";
import { ClusterError, type Offset } from "@varve/model";
import type { StoredOffset } from "./record.ts";

const { int32, long, string, struct, tagged, topicId } = schema;

export const offsetValue: schema.Schema<OffsetValue> = struct({
  offset: long,
  leaderEpoch: int32,
  metadata: string,
  commitTimestamp: long,
  topicId: tagged(0, topicId),
  committer: tagged(1000, struct({ memberId: string, sequence: long })),
});

interface OffsetValue extends Pick<StoredOffset, "metadata" | "committer"> {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly commitTimestamp: number;
  readonly topicId: StoredOffset["topicId"] | undefined;
}

export function toOffsetValue({ offset, leaderEpoch, metadata, commitTimeMs, topicId, committer }: StoredOffset): OffsetValue {
  return { offset, leaderEpoch: leaderEpoch ?? -1, metadata, commitTimestamp: commitTimeMs, topicId, committer };
}

/** @throws {ClusterError} INVALID_RECORD */
export function fromOffsetValue({ offset, leaderEpoch, metadata, commitTimestamp, topicId, committer }: OffsetValue): StoredOffset {
  if (topicId === undefined) throw new ClusterError("INVALID_RECORD", "an offset record lacks the topic id, which Varve always writes");
  const epoch = leaderEpoch < 0 ? undefined : leaderEpoch;
  return { topicId, offset: offset as Offset, leaderEpoch: epoch, metadata, commitTimeMs: commitTimestamp, committer };
}
