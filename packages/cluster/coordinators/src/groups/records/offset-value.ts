// Kafka's OffsetCommit value, which committed and pending offsets share.

import { ClusterError, type Offset } from "@varve/model";
import { schema } from "../../shard/index.ts";
import type { StoredOffset } from "./record.ts";

const { array, int32, int64, long, string, struct, tagged, topicId } = schema;

interface OffsetValue extends Pick<StoredOffset, "metadata" | "committer" | "redriveEnds"> {
  readonly offset: bigint;
  readonly leaderEpoch: number;
  readonly commitTimestamp: bigint;
  readonly topicId: StoredOffset["topicId"] | undefined;
  readonly outputs?: readonly OutputValue[] | undefined;
}

type Output = NonNullable<StoredOffset["outputs"]>[number];
type OutputValue = Omit<Output, "writers"> & { readonly writers: Output["writers"] | undefined };

const offset = long as schema.Schema<Offset>;
const writer = struct({ producerId: long, producerEpoch: int32 });
const output = struct({ inputOffset: offset, topicId: tagged(0, topicId), writers: tagged(1, array(writer)) });
const redriveEnd = struct({ endOffset: offset, topicId: tagged(0, topicId), partition: tagged(1, int32) });

export const offsetValue: schema.Schema<OffsetValue> = struct<OffsetValue>({
  offset: int64,
  leaderEpoch: int32,
  metadata: string,
  commitTimestamp: int64,
  topicId: tagged(0, topicId),
  committer: tagged(1000, struct({ memberId: string, sequence: long })),
  outputs: tagged(1001, array(output)),
  redriveEnds: tagged(1002, array(redriveEnd)),
});

export function toOffsetValue(value: StoredOffset): OffsetValue {
  const { offset, leaderEpoch = -1, metadata, commitTimeMs, topicId, committer, outputs, redriveEnds } = value;
  const commitTimestamp = BigInt(commitTimeMs);
  return { offset: BigInt(offset), leaderEpoch, metadata, commitTimestamp, topicId, committer, outputs, redriveEnds };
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
    committer: stored.committer,
    outputs: stored.outputs?.map((output) => ({ ...output, writers: output.writers ?? [] })),
    redriveEnds: stored.redriveEnds,
  };
}
