// Kafka's OffsetCommit value, which committed and pending offsets share.

import { ClusterError, type Offset, type TopicId } from "@varve/model";
import { schema } from "../../shard/index.ts";
import type { RedriveEnd, StoredOffset } from "./record.ts";

const { array, int32, int64, string, struct, tagged, topicId } = schema;

interface OutputValue {
  readonly inputOffset: bigint;
  readonly topicId: TopicId | undefined;
  readonly writers: readonly { readonly producerId: bigint; readonly producerEpoch: number }[] | undefined;
}

interface OffsetValue {
  readonly offset: bigint;
  readonly leaderEpoch: number;
  readonly metadata: string;
  readonly commitTimestamp: bigint;
  readonly topicId: TopicId | undefined;
  readonly committer: { readonly memberId: string; readonly sequence: bigint } | undefined;
  readonly outputs: readonly OutputValue[] | undefined;
  readonly redriveEnds: readonly (Omit<RedriveEnd, "endOffset"> & { readonly endOffset: bigint })[] | undefined;
}

const writer = struct({ producerId: int64, producerEpoch: int32 });
const redriveEnd = struct({ endOffset: int64, topicId: tagged(0, topicId), partition: tagged(1, int32) });

export const offsetValue: schema.Schema<OffsetValue> = struct({
  offset: int64,
  leaderEpoch: int32,
  metadata: string,
  commitTimestamp: int64,
  topicId: tagged(0, topicId),
  committer: tagged(1000, struct({ memberId: string, sequence: int64 })),
  outputs: tagged(
    1001,
    array(struct({ inputOffset: int64, topicId: tagged(0, topicId), writers: tagged(1, array(writer)) })),
  ),
  redriveEnds: tagged(1002, array(redriveEnd)),
});

export function toOffsetValue(value: StoredOffset): OffsetValue {
  return {
    offset: BigInt(value.offset),
    leaderEpoch: value.leaderEpoch ?? -1,
    metadata: value.metadata,
    commitTimestamp: BigInt(value.commitTimeMs),
    topicId: value.topicId,
    committer: value.committer && { ...value.committer, sequence: BigInt(value.committer.sequence) },
    outputs: value.outputs?.map((output) => ({
      ...output,
      inputOffset: BigInt(output.inputOffset),
      writers: output.writers.map((one) => ({ ...one, producerId: BigInt(one.producerId) })),
    })),
    redriveEnds: value.redriveEnds?.map((end) => ({ ...end, endOffset: BigInt(end.endOffset) })),
  };
}

/**
 * Converts a decoded offset record to its form in memory.
 * @throws {ClusterError} INVALID_RECORD
 */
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
    outputs: stored.outputs?.map((output) => ({
      ...output,
      inputOffset: Number(output.inputOffset) as Offset,
      writers: (output.writers ?? []).map((one) => ({ ...one, producerId: Number(one.producerId) })),
    })),
    redriveEnds: stored.redriveEnds?.map((end) => ({ ...end, endOffset: Number(end.endOffset) as Offset })),
  };
}
