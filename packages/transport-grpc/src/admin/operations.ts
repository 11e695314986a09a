// The Admin operations that the listener serves, by method path.

import { checksumRecords } from "./checksums.ts";
import { describeCluster, initProducerId } from "./cluster.ts";
import { alterConfigs, describeConfigs } from "./configs.ts";
import { addController, describeHealth, describeTraffic, removeBroker, setDraining } from "./health.ts";
import { deleteRecords, listOffsets } from "./offsets.ts";
import type { AdminOperation } from "./operation.ts";
import { electLeaders, reassignPartitions } from "./partitions.ts";
import { createPartitions, createTopics, deleteTopics, describeTopics, listTopics } from "./topics.ts";

/** An operation with its request and result types erased. */
// biome-ignore lint/suspicious/noExplicitAny: the types differ per operation.
export type AnyOperation = AdminOperation<any, any>;

export const operations: ReadonlyMap<string, AnyOperation> = new Map(
  [
    describeCluster,
    listTopics,
    describeTopics,
    createTopics,
    deleteTopics,
    createPartitions,
    describeConfigs,
    alterConfigs,
    deleteRecords,
    listOffsets,
    initProducerId,
    describeHealth,
    describeTraffic,
    electLeaders,
    reassignPartitions,
    setDraining,
    removeBroker,
    addController,
    checksumRecords,
  ].map((operation: AnyOperation) => [operation.path, operation]),
);
