// The public names of queue objects.

export type { JobTransaction } from "../../log/typed/transactions.ts";
export { defineQueue, type QueueDefinition } from "./define-queue.ts";
export type { EncodedJob } from "./encoded-job.ts";
export type { JobsOf, Queue, QueueJobOf } from "./queue.ts";
export type { BatchHandlers, JobEnded, JobHandlers, QueueJob } from "./queue-job.ts";
export type {
  AddedFlow,
  AddedJob,
  AddOptions,
  ChildJob,
  Deduplication,
  EncodeArguments,
  Flow,
  FlowJob,
  JobCounts,
  JobDefinition,
  JobDefinitions,
  JobToAdd,
  ListedData,
  QueueBatchWorkOptions,
  QueueJobList,
  QueueOptions,
  QueuePolicy,
  QueueSchedule,
  QueueWorkOptions,
} from "./queue-options.ts";
