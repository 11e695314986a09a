// Kafka's OffsetCommit value, which committed and pending offsets share.

import { ClusterError, type Offset, type TopicId } from "@varve/model";
import { schema } from "../../shard/index.ts";
import type { StoredOffset } from "./record.ts";

const { array, int32, int64, string, struct, tagged, topicId } = schema;

interface OffsetValue {
  readonly offset: bigint;
  readonly leaderEpoch: number;
  readonly metadata: string;
  readonly commitTimestamp: bigint;
  readonly topicId: TopicId | undefined;
  readonly committer: { readonly memberId: string; readonly sequence: bigint } | undefined;
  readonly outputs: readonly { readonly inputOffset: bigint; readonly topicId: TopicId | undefined }[] | undefined;
}

export const offsetValue: schema.Schema<OffsetValue> = struct({
  offset: int64,
  leaderEpoch: int32,
  metadata: string,
  commitTimestamp: int64,
  topicId: tagged(0, topicId),
  committer: tagged(1000, struct({ memberId: string, sequence: int64 })),
  outputs: tagged(1001, array(struct({ inputOffset: int64, topicId: tagged(0, topicId) }))),
});

export function toOffsetValue(value: StoredOffset): OffsetValue {
  return {
    offset: BigInt(value.offset),
    leaderEpoch: value.leaderEpoch ?? -1,
    metadata: value.metadata,
    commitTimestamp: BigInt(value.commitTimeMs),
    topicId: value.topicId,
    committer: value.committer && { ...value.committer, sequence: BigInt(value.committer.sequence) },
    outputs: value.outputs?.map((output) => ({ ...output, inputOffset: BigInt(output.inputOffset) })),
  };
}

/** @throws {ClusterError} INVALID_RECORD */
export function fromOffsetValue(stored: OffsetValue): StoredOffset {
  if (stored.topicId === undefined)
    throw new ClusterError("INVALID_RECORD", "an offset record lacks the topic id that Varve always writes");
  return {
    topicId: stored.topicId,
    offset: Number(stored.offset) as Offset,
    leaderEpoch: stored.leaderEpoch < 0 ? undefined : stored.leaderEpoch,
    metadata: stored.metadata,
    commitTimeMs: Number(stored.commitTimestamp),
    committer: stored.committer && { ...stored.committer, sequence: Number(stored.committer.sequence) },
    outputs: stored.outputs?.map((output) => ({ ...output, inputOffset: Number(output.inputOffset) as Offset })),
  };
}
