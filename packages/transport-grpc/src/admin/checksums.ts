// ChecksumRecords: a checksum over an offset range of one replica.

import type { RangeChecksum, ReplicaRange } from "@varve/api";
import type { NodeId } from "@varve/model";
import { adminMethods } from "@varve/proto";
import { type AdminOperation, operation } from "./operation.ts";
import { fromPartitionId, toOffset, toPartitionId, toSafeInteger } from "./values.ts";

export interface ChecksumRecordsRequest {
  readonly brokerId: NodeId;
  readonly range: ReplicaRange;
}

export const checksumRecords: AdminOperation<ChecksumRecordsRequest, RangeChecksum> = operation(adminMethods.ChecksumRecords, {
  toRequest: ({ brokerId, fromOffset, belowOffset, ...id }) => ({
    brokerId,
    range: { id: toPartitionId(id), from: toOffset(fromOffset, "from_offset"), below: toOffset(belowOffset, "below_offset") },
  }),
  fromRequest: ({ brokerId, range: { id, from, below } }) => ({
    brokerId,
    ...fromPartitionId(id),
    fromOffset: from,
    belowOffset: below,
  }),
  toResult: ({ checksum, nextOffset, byteLength, cleanedOffset }) => ({
    checksum,
    nextOffset: toOffset(nextOffset, "next_offset"),
    byteLength: toSafeInteger(byteLength, "byte_length"),
    ...(toOffset(cleanedOffset, "cleaned_offset") > 0 && { cleanedOffset: toOffset(cleanedOffset, "cleaned_offset") }),
  }),
  fromResult: (result) => result,
  call: (api, { brokerId, range }, signal) => api.checksumRecords(brokerId, range, signal),
});
