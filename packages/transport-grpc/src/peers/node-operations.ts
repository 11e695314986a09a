// The operations of `NodeApi`, as both ends encode them.

import type { LogBounds, NodeApi, NodeDescription } from "@varve/api";
import { baseFeatureLevels, type PartitionId, uuidFromText } from "@varve/model";
import { clusterMethods } from "@varve/proto";
import type { Nothing } from "../admin/cluster.ts";
import { type Operation, operation } from "../admin/operation.ts";
import { bounded, fromPartitionId, toOffset, toPartitionId, toUuid } from "../admin/values.ts";

export const describeNode: Operation<NodeApi, Nothing, NodeDescription> = operation(clusterMethods.DescribeNode, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ incarnation, featureLevels }) => ({
    incarnation: toUuid(incarnation, "incarnation"),
    featureLevels: featureLevels ?? baseFeatureLevels,
  }),
  fromResult: ({ incarnation, featureLevels }) => ({ incarnation: uuidFromText(incarnation), featureLevels }),
  call: (api, _request, signal) => api.describeNode(signal),
});

export const logBounds: Operation<NodeApi, readonly PartitionId[], readonly LogBounds[]> = operation(clusterMethods.LogBounds, {
  toRequest: ({ partitions }) => bounded(partitions, "partitions").map(toPartitionId),
  fromRequest: (partitions) => ({ partitions: partitions.map(fromPartitionId) }),
  toResult: ({ results }) =>
    bounded(results, "results").map((result) => ({
      id: toPartitionId(result),
      logStart: toOffset(result.logStart, "log_start"),
      highWatermark: toOffset(result.highWatermark, "high_watermark"),
    })),
  fromResult: (results) => ({ results: results.map(({ id, ...offsets }) => ({ ...fromPartitionId(id), ...offsets })) }),
  call: (api, partitions, signal) => api.logBounds(partitions, signal),
});
