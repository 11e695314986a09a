// Every workload of the product seeds. A new feature that clients use adds one here.

import type { Workload } from "../workload.ts";
import { compaction, table } from "./compaction.ts";
import { replayedFlows, restoredFlows } from "./copied-flows.ts";
import { replayedTable, restoredTable } from "./copied-table.ts";
import { deadLetters } from "./dead-letters.ts";
import { flows } from "./flows.ts";
import { groups } from "./groups.ts";
import { jobRefs } from "./job-refs.ts";
import { kafka, kafkaTransactions } from "./kafka.ts";
import { keyOrder } from "./key-order.ts";
import { keys } from "./keys.ts";
import { liveReaders } from "./live-readers.ts";
import { log } from "./log.ts";
import { monitoring } from "./monitoring.ts";
import { orderedSends } from "./ordered-sends.ts";
import { patternGroups } from "./pattern-groups.ts";
import { piledJobs } from "./piled-jobs.ts";
import { pipeline } from "./pipeline.ts";
import { purges } from "./purges.ts";
import { queueGateways } from "./queue-gateways.ts";
import { queueObject } from "./queue-object.ts";
import { rawJobs } from "./raw-jobs.ts";
import { records } from "./records.ts";
import { recreatedTopic } from "./recreated-topic.ts";
import { registry } from "./registry.ts";
import { queueRepair, repair } from "./repair.ts";
import { resends } from "./resends.ts";
import { restoredInput } from "./restored-input.ts";
import { resumedReplay } from "./resumed-replay.ts";
import { schedules } from "./schedules.ts";
import { seeks } from "./seeks.ts";
import { sharedBuffer } from "./shared-buffer.ts";
import { snsFifo } from "./sns-fifo.ts";
import { statefulPipelines } from "./state.ts";
import { steps } from "./steps.ts";
import { boundQueue, mqttSession } from "./stored-subscriptions.ts";
import { subjectGateways } from "./subject-gateways.ts";
import { transactionalCancels } from "./transactional-cancels.ts";
import { jobPipeline, jobTransactions } from "./transactional-jobs.ts";
import { longTransaction, transactions } from "./transactions.ts";
import { longestWait, pausedKeys } from "./waiting-jobs.ts";
import { work } from "./work.ts";

/** The workloads that also run on real nodes, and in ageing seeds. */
export const portableWorkloads: readonly Workload[] = [
  log,
  groups,
  compaction,
  table,
  transactions,
  longTransaction,
  pipeline,
  ...statefulPipelines,
  work,
  queueObject,
  flows,
  deadLetters,
  schedules,
  registry,
  kafka,
  kafkaTransactions,
  ...queueGateways,
  ...subjectGateways,
  mqttSession,
  boundQueue,
  records,
  jobTransactions,
  jobPipeline,
  pausedKeys,
  longestWait,
  snsFifo,
];

/** The workloads that only product seeds have. Most act as an operator too, and some need the simulated object store. */
export const operatingWorkloads: readonly Workload[] = [
  replayedTable,
  replayedFlows,
  resumedReplay,
  restoredTable,
  restoredFlows,
  orderedSends,
  purges,
  transactionalCancels,
  recreatedTopic,
  seeks,
  patternGroups,
  restoredInput,
  jobRefs,
  rawJobs,
  monitoring,
  keyOrder,
  repair,
  queueRepair,
];

/** The workloads that bound delays on the simulated clock, or whose application has faults of its own. */
export const liveWorkloads: readonly Workload[] = [liveReaders, sharedBuffer, resends, keys, steps];

export const allWorkloads: readonly Workload[] = [...portableWorkloads, ...operatingWorkloads, ...liveWorkloads];

/** The workloads that need the scaled-down limits of an ageing seed. */
export const ageingWorkloads: readonly Workload[] = [piledJobs];
