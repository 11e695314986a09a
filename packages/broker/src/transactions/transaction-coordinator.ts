// Sets up the transaction coordinator: its topic, shards and metrics.

import { partitionForId, TransactionShard, transactionalIdsPerShardMax } from "@varve/coordinators";
import {
  ClusterError,
  failureOf,
  featureLevels,
  transactionalProducerId,
  transactionTopicName,
  validateTransactionalId,
} from "@varve/model";
import type { Clock, Logger, Metrics } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";
import type { BrokerContext } from "../context.ts";
import { loadedShard } from "../coordinators/loaded-shard.ts";
import { ShardHost } from "../coordinators/shard-host.ts";
import type { MarkerSender } from "./marker-sender.ts";
import { longTransactionMs, transactionFindings } from "./transaction-findings.ts";

export type TransactionCoordinator = ShardHost<TransactionShard>;

/** How long a request waits for the controller to allocate producer ids. */
const allocationMsMax = 10_000;

export function transactionCoordinator(
  context: BrokerContext,
  sender: MarkerSender,
  logger: Logger,
  metrics: Metrics,
  closeSignal: AbortSignal,
  commitHold: () => Promise<void> | undefined,
): TransactionCoordinator {
  const { clock, compression, metadata, settings, producerIds } = context;
  const completed = metrics.counter({
    name: "varve_transactions_total",
    help: "Transactions that this broker completed as their coordinator, by outcome.",
    labels: ["outcome"],
  });
  const timeouts = metrics.counter({
    name: "varve_transaction_timeouts_total",
    help: "Transactions aborted because they timed out.",
  });
  const evictions = metrics.counter({
    name: "varve_transactional_ids_evicted_total",
    help: "Idle transactional ids that were evicted from a full partition of the transaction topic.",
  });

  async function allocateId(): Promise<number> {
    try {
      return await attempt(clock, allocationMsMax, closeSignal, () => producerIds.next());
    } catch (error) {
      throw new ClusterError(
        "COORDINATOR_NOT_AVAILABLE",
        `the coordinator cannot get a producer id: ${failureOf(error).message}`,
      );
    }
  }

  const host: TransactionCoordinator = new ShardHost(context, logger, {
    topic: {
      name: transactionTopicName,
      feature: "transactions",
      partitionCount: settings["transaction.state.log.num.partitions"],
      replicationFactor: settings["transaction.state.log.replication.factor"],
      segmentBytes: settings["transaction.state.log.segment.bytes"],
    },
    entries: "transactions",
    count: (shard) => shard.idCount,
    load: (log, { partition, leaderEpoch: coordinatorEpoch }) =>
      TransactionShard.load(log, {
        clock,
        compression,
        coordinatorEpoch,
        timeoutMsMax: settings["transaction.max.timeout.ms"],
        idExpirationMs: settings["transactional.id.expiration.ms"],
        allocateProducerId: async () => transactionalProducerId(await allocateId(), partition),
        topicNameOf: (topicId) => metadata.image.topics.get(topicId)?.name,
        writeMarkers: (order, signal) => sender.send(order, coordinatorEpoch, signal),
        onCompleted: (outcome) => completed.add(1, { outcome }),
        commitHold,
        mayReserve: () => metadata.image.featureLevel >= featureLevels.transactionReservations,
        memory: context.memory.gate("transactions"),
        onEvicted: () => evictions.add(1),
        onTimeout(transactionalId, timeoutMs) {
          timeouts.add(1);
          logger.info("transaction timed out", { transactionalId, timeoutMs });
        },
      }),
  });
  host.reportMemory(
    "transactions",
    ({ heapBytes }) => ({ heapBytes }),
    (shard) => shard.memoryHolders(),
  );
  host.watchLimit("transactional-ids", (shard) => ({ used: shard.idCount, max: transactionalIdsPerShardMax }));
  const startTimesMs = () => host.shards().flatMap((shard) => shard.startTimesMs());
  metrics.gauge(
    { name: "varve_open_transactions", help: "Incomplete transactions that this broker coordinates." },
    () => startTimesMs().length,
  );
  metrics.gauge(
    { name: "varve_oldest_transaction_age_seconds", help: "Age of the oldest incomplete transaction, or 0." },
    () => startTimesMs().reduce((age, startMs) => Math.max(age, (clock.wallMs() - startMs) / 1_000), 0),
  );
  context.health.add(() => {
    const nowMs = clock.wallMs();
    const incomplete = host.shards().flatMap((shard) => shard.incompleteSince(nowMs - longTransactionMs));
    return transactionFindings(incomplete, nowMs);
  });
  metrics.gauge(
    {
      name: "varve_transactional_ids_fill_ratio",
      help: "Transactional ids in this broker's fullest shard, as a fraction of the limit.",
    },
    () => Math.max(0, ...host.shards().map((shard) => shard.fillRatio)),
  );
  return host;
}

/**
 * Returns the coordinator state (shard) that holds a transactional id, after a short wait if it is loading.
 * @throws {ClusterError}
 */
export function shardOf(
  clock: Clock,
  coordinator: TransactionCoordinator,
  transactionalId: string,
  signal: AbortSignal,
): Promise<TransactionShard> {
  validateTransactionalId(transactionalId);
  const { topic } = coordinator;
  if (topic === undefined)
    throw new ClusterError("NOT_COORDINATOR", `this broker does not know ${transactionTopicName}`);
  return loadedShard(clock, coordinator, partitionForId(transactionalId, topic.partitions.size), signal);
}
