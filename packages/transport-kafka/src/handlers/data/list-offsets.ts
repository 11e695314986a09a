// ListOffsets: the start or end of a partition, or the first record at or after a time.

import type { OffsetLookup } from "@varve/api";
import type { Failure } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { ListOffsets } from "../../schemas/index.ts";
import { optionalEpoch } from "../values.ts";
import { PartitionCall } from "./partition-call.ts";
import { partitionError } from "./partition-errors.ts";

const specialPositions: ReadonlyMap<number, OffsetLookup["position"]> = new Map([
  [-1, { kind: "latest" }],
  [-2, { kind: "earliest" }],
  [-3, { kind: "max-timestamp" }],
  // The earliest local offset; there is no remote tier.
  [-4, { kind: "earliest" }],
]);
const unknownPosition: Failure = { code: "UNSUPPORTED_VERSION", message: "unknown special timestamp" };

export const listOffsets: Handler<typeof ListOffsets> = {
  schema: ListOffsets,
  // Later versions only add lookups in tiered storage.
  versions: { min: 1, max: 8 },
  async handle(request, { api, version, signal }) {
    const call = new PartitionCall<OffsetLookup>(api);
    for (const { name, partitions } of request.topics) {
      for (const { partitionIndex, timestamp, currentLeaderEpoch } of partitions) {
        const position = timestamp < 0 ? specialPositions.get(timestamp) : { kind: "timestamp" as const, timestampMs: timestamp };
        call.add({ name }, partitionIndex, (id) =>
          position === undefined ? unknownPosition : { id, position, leaderEpoch: optionalEpoch(currentLeaderEpoch) },
        );
      }
    }
    const nextResult = await call.run((entries) => api.listOffsets(entries, signal));
    return {
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => {
          const result = nextResult();
          if (result.kind === "failed")
            return { partitionIndex, errorCode: partitionError(result.failure.code, version >= 5 ? ["OFFSET_NOT_AVAILABLE"] : []) };
          const { offset, timestampMs, leaderEpoch } = result.value;
          return offset === undefined ? { partitionIndex } : { partitionIndex, offset, timestamp: timestampMs, leaderEpoch };
        }),
      })),
    };
  },
};
