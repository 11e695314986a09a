// A broker's part in the catalog, the cluster's internal key-value store. Each partition of its topic holds one
// shard. The broker hosts the shards that it leads, and calls the leaders of the others.

import type { Catalog, CatalogPeerApi } from "@varve/api";
import { CatalogShard, catalogOwnerOf, type HostedService } from "@varve/coordinators";
import { stateTopicOf } from "@varve/metadata";
import { ClusterError, catalogTopicName, invariant, type PartitionId } from "@varve/model";
import type { Logger, Metrics } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { loadedShard } from "../coordinators/loaded-shard.ts";
import { ShardHost } from "../coordinators/shard-host.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import { CatalogBudget } from "./catalog-budget.ts";
import { exportUsage } from "./catalog-metrics.ts";
import { CatalogRouter } from "./catalog-router.ts";
import { getEntry, listEntries } from "./reads.ts";
import { sharedBarrier } from "./shared-barrier.ts";
import { watchEntries } from "./watch.ts";
import { CatalogWriter } from "./writer.ts";

export interface BrokerCatalog {
  readonly api: Catalog;
  readonly peerApi: CatalogPeerApi;
  start(metadata: AppliedMetadata): void;
  /**
   * Unloads the partitions of the catalog (the internal key-value store) that this broker leads. Calls to other
   * brokers' partitions work until `closeSignal` aborts.
   */
  close(): void;
}

export function createCatalog(
  context: BrokerContext,
  logger: Logger,
  metrics: Metrics,
  closeSignal: AbortSignal,
): BrokerCatalog {
  const { clock, compression, metadata, nodeId, settings } = context;
  const services = new Map<string, HostedService>();
  const readBarrier = sharedBarrier(context, closeSignal);
  const image = () => metadata.image;
  const memory = context.memory.gate("catalog");
  const host: ShardHost<CatalogShard> = new ShardHost(context, logger, {
    topic: {
      name: catalogTopicName,
      feature: "catalog tables",
      partitionCount: settings["catalog.topic.num.partitions"],
      replicationFactor: settings["catalog.topic.replication.factor"],
      segmentBytes: settings["catalog.topic.segment.bytes"],
    },
    entries: "entries",
    count: (shard) => shard.usage().reduce((sum, { entries }) => sum + entries, 0),
    load(log, { partition: shard, leaderEpoch }) {
      const place = { shard, shardCount: host.topic!.partitions.size, leaderEpoch };
      return CatalogShard.load(log, { ...place, clock, compression, services, image, readBarrier, memory });
    },
  });
  const budget = new CatalogBudget(context, host);

  async function shardOf({ topicId, partition }: PartitionId, signal: AbortSignal): Promise<CatalogShard> {
    const shard = await loadedShard(clock, host, partition, signal);
    if (host.topic?.topicId === topicId) return shard;
    throw new ClusterError("NOT_COORDINATOR", `${catalogTopicName} has another id on broker ${nodeId}`);
  }

  const peerApi: CatalogPeerApi = {
    readCatalog: async (read, signal) => (await shardOf(read.id, signal)).read(read),
    async writeCatalog({ id, table, changes, attempt }, signal) {
      budget.declare(table);
      return (await shardOf(id, signal)).write(table, changes, attempt);
    },
    pollCatalog: async (poll, signal) => (await shardOf(poll.id, signal)).poll(poll, signal),
  };
  const router = new CatalogRouter(context, peerApi, readBarrier, closeSignal);
  const writer = new CatalogWriter(context, router, () => host.ensureTopic());
  let isStarted = false;
  return {
    api: {
      get: (table, key, signal) => getEntry(router, table, key, signal),
      list: (table, query, signal) => listEntries(router, table, query, signal),
      write(table, changes, signal) {
        budget.declare(table);
        return writer.write(table, changes, signal);
      },
      watch: (table, prefix, signal) => budget.counted(table, watchEntries(router, table, prefix, signal)),
      host(table, start) {
        invariant(!isStarted && !services.has(table.name), `${table.name} is hosted too late, or twice`);
        services.set(table.name, { table, start });
      },
      get promotedEpoch() {
        return stateTopicOf(metadata.image, catalogTopicName)?.config["mirror.promoted.epoch"] ?? 0;
      },
      get owner() {
        const isRegistered = metadata.image.brokers.get(nodeId)?.epoch === context.membership.epoch;
        return isRegistered ? catalogOwnerOf(metadata.image, nodeId) : undefined;
      },
    },
    peerApi,
    start(applied) {
      isStarted = true;
      exportUsage(metrics, host);
      host.start(applied);
    },
    close: () => host.close(),
  };
}
