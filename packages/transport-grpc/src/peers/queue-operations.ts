// The operations of `QueuePeerApi`, as both ends encode them.

import type {
  Outcome,
  QueueConfig,
  QueuePage,
  QueuePartitionStatus,
  QueuePeerApi,
  QueueReader,
  QueueStateBlock,
  QueueStatePage,
  QueueStateQuery,
  QueueStateWrite,
} from "@varve/api";
import type { PartitionId } from "@varve/model";
import { type contract, coordinationMethods as methods, queueMethods } from "@varve/proto";
import { type Operation, operation } from "../admin/operation.ts";
import { toConfig } from "../admin/topics.ts";
import { bounded, fromOutcome, fromPartitionId, toOffset, toOutcome, toPartitionId, toSafeInteger } from "../admin/values.ts";
import { atLeast } from "../groups/values.ts";
import { queueGroupOperations } from "../queues/group-operations.ts";
import { resetQueue } from "../queues/operations.ts";
import { fromStatus, toBytes, toStatus } from "../queues/values.ts";

type QueuePeerOperation<Request, Result> = Operation<QueuePeerApi, Request, Result>;

export const loadQueueState: QueuePeerOperation<QueueStateQuery, QueueStatePage> = operation(methods.LoadQueueState, {
  toRequest: ({ groupId, leaderEpoch, create, resume, ...id }) => ({
    groupId,
    id: toPartitionId(id),
    leaderEpoch,
    create,
    resume:
      resume === null
        ? undefined
        : { stateEpoch: toSafeInteger(resume.stateEpoch, "state_epoch"), afterIndex: toSafeInteger(resume.afterIndex, "after_index") },
  }),
  fromRequest: ({ id, ...query }) => ({ ...query, ...fromPartitionId(id) }),
  toResult: ({ stateEpoch, config, isAddedPartition, blocks, more }) => ({
    stateEpoch: toSafeInteger(stateEpoch, "state_epoch"),
    config: toConfig(config),
    isAddedPartition,
    blocks: blocks.map(toBlock),
    more,
  }),
  fromResult: (page) => ({ ...page, config: Object.fromEntries(page.config), blocks: page.blocks.map(fromBlock) }),
  call: (api, query, signal) => api.loadQueueState(query, signal),
});

export const writeQueueState: QueuePeerOperation<readonly QueueStateWrite[], readonly Outcome<QueueConfig>[]> = operation(
  methods.WriteQueueState,
  {
    toRequest: ({ writes }) =>
      bounded(writes, "writes").map((write) => ({
        groupId: write.groupId,
        id: toPartitionId(write),
        stateEpoch: toSafeInteger(write.stateEpoch, "state_epoch"),
        blocks: write.blocks.map(toBlock),
      })),
    fromRequest: (writes) => ({
      writes: writes.map(({ id, blocks, ...fields }) => ({ ...fields, ...fromPartitionId(id), blocks: blocks.map(fromBlock) })),
    }),
    toResult: ({ results }) => results.map((result) => toOutcome(result, ({ config }) => toConfig(config))),
    fromResult: (outcomes) => ({
      results: outcomes.map((outcome) => fromOutcome(outcome, (config) => ({ config: Object.fromEntries(config) }))),
    }),
    call: (api, writes, signal) => api.writeQueueState(writes, signal),
  },
);

export const listShardQueues: QueuePeerOperation<{ readonly partition: number; readonly after: string }, QueuePage> = operation(
  methods.ListShardQueues,
  {
    toRequest: ({ partition, after }) => ({ partition: atLeast(0, partition, "partition"), after }),
    fromRequest: (request) => request,
    toResult: (page) => page,
    fromResult: (page) => page,
    call: (api, { partition, after }, signal) => api.listShardQueues(partition, after, signal),
  },
);

export const queueReaders: QueuePeerOperation<{ readonly shard: number; readonly id: PartitionId }, readonly QueueReader[]> = operation(
  methods.QueueReaders,
  {
    toRequest: (message) => ({ shard: atLeast(0, message.shard, "shard"), id: toPartitionId(message) }),
    fromRequest: ({ shard, id }) => ({ shard, ...fromPartitionId(id) }),
    toResult: ({ readers }) => readers.map(({ groupId, startOffset }) => ({ groupId, startOffset: toOffset(startOffset, "start_offset") })),
    fromResult: (readers) => ({ readers }),
    call: (api, { shard, id }, signal) => api.queueReaders(shard, id, signal),
  },
);

export const queueStatus: QueuePeerOperation<
  { readonly groupId: string; readonly partitions: readonly PartitionId[] },
  readonly Outcome<QueuePartitionStatus>[]
> = operation(methods.QueueStatus, {
  toRequest: ({ groupId, partitions }) => ({ groupId, partitions: bounded(partitions, "partitions").map(toPartitionId) }),
  fromRequest: ({ groupId, partitions }) => ({ groupId, partitions: partitions.map(fromPartitionId) }),
  toResult: ({ results }) => results.map(toStatus),
  fromResult: (outcomes) => ({ results: outcomes.map(fromStatus) }),
  call: (api, { groupId, partitions }, signal) => api.queueStatus(groupId, partitions, signal),
});

export const appendDeadLetters: QueuePeerOperation<{ readonly id: PartitionId; readonly batch: Uint8Array }, void> = operation(
  methods.AppendDeadLetters,
  {
    toRequest: (message) => ({ id: toPartitionId(message), batch: toBytes(message.batch) }),
    fromRequest: ({ id, batch }) => ({ ...fromPartitionId(id), batch }),
    toResult: () => undefined,
    fromResult: () => ({}),
    call: (api, { id, batch }, signal) => api.appendDeadLetters(id, batch, signal),
  },
);

const forwardedPaths: ReadonlyMap<string, string> = new Map(
  (["QueueHeartbeat", "DescribeQueueConfig", "AlterQueueConfig", "DescribeQueue", "DeleteQueue", "ResetQueue"] as const).map((name) => [
    queueMethods[name].path,
    methods[name].path,
  ]),
);

/** A client's operation that brokers forward, at its path on the cluster listener. */
export function forwarded<Api, Request, Result>(clientOperation: Operation<Api, Request, Result>): Operation<Api, Request, Result> {
  return { ...clientOperation, path: forwardedPaths.get(clientOperation.path)! };
}

export const queuePeerOperations: readonly QueuePeerOperation<unknown, unknown>[] = [
  loadQueueState,
  writeQueueState,
  listShardQueues,
  queueReaders,
  queueStatus,
  appendDeadLetters,
  forwarded(resetQueue),
  ...queueGroupOperations.map(forwarded),
];

/** Copies the bytes, since a block that is kept must not pin its whole message. */
function toBlock({ index, content }: contract.QueueStateBlock): QueueStateBlock {
  return { index: atLeast(0, index, "index"), bytes: new Uint8Array(content) };
}

function fromBlock({ index, bytes }: QueueStateBlock): contract.QueueStateBlockInput {
  return { index, content: bytes };
}
