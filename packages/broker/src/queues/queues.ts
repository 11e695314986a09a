// A broker's part in queues: it coordinates the groups of the queue topic's partitions that it
// leads, and hands out the jobs of the other partitions that it leads.

import type { CatalogApi, LocalQueueApi, QueuePeerApi } from "@varve/api";
import { type GroupShard, QueueShard } from "@varve/coordinators";
import type { ExpiryGate } from "@varve/log";
import { ClusterError, type Failure, failureOf, type PartitionId, queueTopicName, type TopicId } from "@varve/model";
import type { Partition } from "@varve/partition";
import { KeyedMutex, type Logger, type Metrics } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import { ShardHost } from "../coordinators/shard-host.ts";
import type { BoundsCache } from "../group-lag/bounds-cache.ts";
import type { AppliedMetadata } from "../metadata/applied-metadata.ts";
import { monitorLedgers } from "./api/job-api.ts";
import { queueApi } from "./api/queue-api.ts";
import { queuePeerApi } from "./api/queue-peer-api.ts";
import { loadCounter, reportCoordinators } from "./capacity/coordinator-capacity.ts";
import { LeaderCapacity } from "./capacity/leader-capacity.ts";
import { spillPorts } from "./capacity/spill-ports.ts";
import { boundsAtLeaders } from "./jobs/ask-leaders.ts";
import { recordCacheBytesMax, recordCacheBytesMin, taggedReadBytesMax } from "./limits.ts";
import { QueueRegistry } from "./loaded/queue-registry.ts";
import type { QueueRates } from "./monitoring/delivery-rates.ts";
import { QueueMonitor } from "./monitoring/queue-monitor.ts";
import type { QueueContext } from "./queue-context.ts";
import { queueMetrics } from "./queue-metrics.ts";
import { LetterIndex } from "./records/letter-index.ts";
import { RecordCacheBudget } from "./records/record-cache.ts";
import { TaggedReads } from "./records/tagged-reads.ts";
import { RetentionGates } from "./retention/retention-gates.ts";
import { groupsOn, QueueRouter } from "./routing/queue-router.ts";
import { StateWrites } from "./routing/state-writes.ts";

const drainMsMax = 1_000;

export interface Queues {
  readonly api: LocalQueueApi;
  readonly peerApi: QueuePeerApi;
  /**
   * Returns the check that keeps retention from deleting a partition's unfinished jobs, if the partition
   * needs one.
   */
  readonly expiryGateOf: (id: PartitionId) => ExpiryGate | undefined;
  /** The error for all writes to the partition, or for this batch, if a queue's backlog is too large to accept them. */
  rejectionOf(partition: Partition, batch?: Uint8Array): Failure | undefined;
  groupsOn(topicId: TopicId, signal: AbortSignal): Promise<string[]>;
  readonly finishedEnd: RetentionGates["finishedEnd"];
  ratesOf(groupId: string, topicName: string): QueueRates;
  start(metadata: AppliedMetadata): void;
  /**
   * Prepares this broker's queues for a shutdown. Stores all locks, and stops marking undelivered offsets
   * as possibly delivered, since the next leader would keep those jobs locked. Never rejects.
   */
  drain(graceMs: number): Promise<void>;
  close(): void;
}

export function createQueues(
  broker: BrokerContext,
  logger: Logger,
  metrics: Metrics,
  bounds: BoundsCache,
  catalog: CatalogApi,
  groups: ShardHost<GroupShard>,
): Queues {
  const { clock, compression, settings } = broker;
  const lifetime = new AbortController();
  const { signal } = lifetime;
  const spill = spillPorts(broker);
  const countLoad = loadCounter(broker);
  const resultLoads = new KeyedMutex();
  const host = new ShardHost<QueueShard>(broker, logger, {
    topic: {
      name: queueTopicName,
      feature: "queues",
      partitionCount: settings["share.coordinator.state.topic.num.partitions"],
      replicationFactor: settings["share.coordinator.state.topic.replication.factor"],
      segmentBytes: settings["share.coordinator.state.topic.segment.bytes"],
    },
    entries: "queues",
    count: (shard) => shard.groupCount,
    liveBytes: ({ usage, ledger }) =>
      ledger.deferredCount > 0 ? Number.POSITIVE_INFINITY : usage.stateBytes + usage.entryBytes + usage.noteBytes,
    async load(log) {
      const shard = await QueueShard.load(log, {
        clock,
        compression,
        image: () => broker.metadata.image,
        gates: { queues: broker.memory.gate("queues"), results: broker.memory.gate("results") },
        spill,
        countLoad,
        logBounds: (ids) => boundsAtLeaders(broker, ids, signal),
      });
      // One at a time, since each adds a step to every turn of the event loop.
      if (shard.ledger.deferredCount > 0) void resultLoads.run("", () => shard.loadDeferred(log));
      return shard;
    },
  });
  reportCoordinators(host);
  const router = new QueueRouter(broker, () => peerApi);
  const writes = new StateWrites(clock, router, (shard) => host.loadedShard(shard));
  const context: QueueContext = {
    broker,
    logger,
    metrics: queueMetrics(metrics),
    router,
    retention: new RetentionGates(broker, router, catalog, signal),
    writes,
    capacity: new LeaderCapacity(broker),
    spill,
    cacheBudget: new RecordCacheBudget(Math.max(recordCacheBytesMin, broker.memory.cacheBytes(recordCacheBytesMax))),
    taggedReads: new TaggedReads(broker, broker.memory.cacheBytes(taggedReadBytesMax), signal),
    letterIndex: new LetterIndex(broker),
    isDraining: false,
    signal,
  };
  const registry = new QueueRegistry(context, catalog);
  const monitor = new QueueMonitor(context, () => host.shards(), bounds);
  const peerApi: QueuePeerApi = queuePeerApi(context, host, registry, monitor, groups);
  const expiryGateOf = (id: PartitionId) => context.retention.gateOf(id);
  broker.logs.gateExpiry(expiryGateOf);
  broker.logs.gateCompaction((id, wanted) => context.retention.compactionLimit(id, wanted));
  broker.health.add(() => monitor.findings());
  broker.health.add(() => context.retention.delays.findings());
  broker.health.add(() => context.retention.sessions.findings());
  broker.health.add(() => context.retention.backlogs.findings());
  return {
    rejectionOf: (partition, batch) =>
      context.retention.backlogs.rejectionOf(partition) ?? (batch && context.capacity.rejectionOf(partition, batch)),
    api: queueApi(context, host, registry),
    peerApi,
    expiryGateOf,
    groupsOn: (topicId, within) => groupsOn(context, topicId, within),
    finishedEnd: (partition, within) => context.retention.finishedEnd(partition, within),
    ratesOf: (groupId, topicName) => monitor.ratesOf(groupId, topicName),
    start(metadata) {
      const help =
        "Unix time at which the next delayed job is due or a lock may expire, in the queues loaded here. 0 if there is none.";
      metrics.gauge(
        { name: "varve_queue_next_deadline_timestamp_seconds", help },
        () => (registry.nextDeadlineMs ?? 0) / 1_000,
      );
      metrics.gauge(
        { name: "varve_queue_spilled_bytes", help: "Queue state that is in scratch files, because memory was short." },
        () => host.shards().reduce((sum, shard) => sum + shard.spilledBytes, context.capacity.spilledBytes),
      );
      monitorLedgers(context, host, metrics);
      host.start(metadata);
      registry.holds.followFencings(signal);
      monitor.run(metrics).catch(failureOf);
    },
    async drain(graceMs) {
      context.isDraining = true;
      const end = () => Promise.all(registry.all().map((queue) => queue.handover.end().catch(failureOf)));
      await attempt(clock, Math.min(graceMs, drainMsMax), signal, end).catch(failureOf);
    },
    close() {
      lifetime.abort(new ClusterError("NOT_LEADER_OR_FOLLOWER", "the broker is shutting down"));
      host.close();
    },
  };
}
