// The operations of `NodeApi`, as both ends encode them.

import type { HealthFinding, LogBounds, LogPosition, LogPositionQuery, NodeApi, NodeDescription } from "@varve/api";
import { baseFeatureLevels, type PartitionId, uuidFromText } from "@varve/model";
import { clusterMethods } from "@varve/proto";
import type { Nothing } from "../admin/cluster.ts";
import { fromFinding, toFinding } from "../admin/health.ts";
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

export const logPositions: Operation<NodeApi, readonly LogPositionQuery[], readonly LogPosition[]> = operation(
  clusterMethods.LogPositions,
  {
    toRequest: ({ queries }) => bounded(queries, "queries").map((query) => ({ id: toPartitionId(query), epoch: query.epoch })),
    fromRequest: (queries) => ({ queries: queries.map(({ id, epoch }) => ({ ...fromPartitionId(id), epoch })) }),
    toResult: ({ positions }) =>
      bounded(positions, "positions").map((position) => ({
        id: toPartitionId(position),
        incarnation: toUuid(position.incarnation, "incarnation"),
        logStart: toOffset(position.logStart, "log_start"),
        logEnd: toOffset(position.logEnd, "log_end"),
        durableEnd: toOffset(position.durableEnd, "durable_end"),
        lastEpoch: position.lastEpoch,
        epochEnd: toOffset(position.epochEnd, "epoch_end"),
      })),
    fromResult: (positions) => ({
      positions: positions.map(({ id, incarnation, ...rest }) => ({
        ...fromPartitionId(id),
        incarnation: uuidFromText(incarnation),
        ...rest,
      })),
    }),
    call: (api, queries, signal) => api.logPositions(queries, signal),
  },
);

export const healthFindings: Operation<NodeApi, Nothing, readonly HealthFinding[]> = operation(clusterMethods.HealthFindings, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ findings }) => bounded(findings, "findings").map(toFinding),
  fromResult: (findings) => ({ findings: findings.map(fromFinding) }),
  call: (api, _request, signal) => api.healthFindings(signal),
});
