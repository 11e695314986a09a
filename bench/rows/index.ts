// All rows, in the order of the table.

import type { Row } from "../row.ts";
import { ageingRows } from "./ageing/index.ts";
import { amqpRows } from "./amqp.ts";
import { amqpCounts } from "./amqp-counts.ts";
import { backupRows } from "./backup.ts";
import { balancePlan } from "./balance-plan.ts";
import { clusterStart } from "./cluster-start.ts";
import { compaction } from "./compaction.ts";
import { gapHang, gapKill, gapStop } from "./failover.ts";
import { fetch1m } from "./fetch.ts";
import { restProduce, subscribers } from "./gateway.ts";
import { grayFailures } from "./gray-failures.ts";
import { groupConsume, groupTakeover, idleGroups } from "./groups.ts";
import { jobRows } from "./jobs.ts";
import { keyRows } from "./keys.ts";
import { limitedKeys } from "./limited-keys.ts";
import { createPartitions, manyPartitions } from "./many-partitions.ts";
import { manyQueues } from "./many-queues.ts";
import { mirror } from "./mirror.ts";
import { partitions100 } from "./partitions.ts";
import { postgresRows } from "./postgres.ts";
import { idle, restart, start } from "./process.ts";
import { produce16k, produce128k } from "./produce.ts";
import { protocolRows } from "./protocols.ts";
import { pubsubPull } from "./pubsub.ts";
import { versusPulsar } from "./pulsar.ts";
import { queueBacklog } from "./queue-backlog.ts";
import { queueCounts } from "./queue-counts.ts";
import { queueDrainCounts } from "./queue-drain-counts.ts";
import {
  queueBatchVersusKafka,
  queueDelayed,
  queueJavaVersusKafka,
  queueVersusKafka,
  queueVersusRabbitMq,
} from "./queues.ts";
import { replay } from "./replay.ts";
import { replicated, replicatedLatency } from "./replicated.ts";
import { chartRestart } from "./rolling-update.ts";
import { scale, scaleVersusRelease } from "./scale.ts";
import { scaleVersusKafka } from "./scale-kafka.ts";
import { schedules, schedulesSpread } from "./schedules.ts";
import { oneInFlight } from "./sdk.ts";
import { secureAcls, secureProduce } from "./security.ts";
import { smallWritesRows } from "./small-writes.ts";
import { smallWritesCounts } from "./small-writes-counts.ts";
import { sqsRows } from "./sqs.ts";
import { stateRows } from "./state.ts";
import { stepRows } from "./steps.ts";
import { sustained } from "./sustained.ts";
import { throttledMove } from "./throttled-move.ts";
import { tieredRows } from "./tiered.ts";
import { transactionCommit, transactionProduce, transactionSingle } from "./transactions.ts";
import { twoBrokers } from "./two-brokers.ts";
import { typedConsume, typedPost, typedSend } from "./typed.ts";

export const rows: readonly Row[] = [
  produce16k,
  produce128k,
  secureProduce,
  secureAcls,
  partitions100,
  twoBrokers,
  fetch1m,
  oneInFlight,
  typedSend,
  typedPost,
  typedConsume,
  start,
  idle,
  restart,
  replay,
  replicated,
  replicatedLatency,
  ...smallWritesRows,
  smallWritesCounts,
  gapKill,
  gapStop,
  gapHang,
  throttledMove,
  chartRestart,
  clusterStart,
  manyPartitions,
  createPartitions,
  balancePlan,
  scale,
  scaleVersusRelease,
  scaleVersusKafka,
  grayFailures,
  groupConsume,
  groupTakeover,
  idleGroups,
  compaction,
  ...ageingRows,
  sustained,
  ...tieredRows,
  ...backupRows,
  mirror,
  transactionProduce,
  transactionCommit,
  transactionSingle,
  ...stateRows,
  queueVersusRabbitMq,
  queueVersusKafka,
  queueBatchVersusKafka,
  queueJavaVersusKafka,
  ...jobRows,
  ...postgresRows,
  ...keyRows,
  ...stepRows,
  queueCounts,
  queueDrainCounts,
  queueBacklog,
  limitedKeys,
  manyQueues,
  queueDelayed,
  schedules,
  schedulesSpread,
  restProduce,
  subscribers,
  ...protocolRows,
  ...amqpRows,
  amqpCounts,
  ...sqsRows,
  pubsubPull,
  versusPulsar,
];
