// The public names of queue objects.

export { defineQueue, type QueueDefinition } from "./define-queue.ts";
export type { JobsOf, Queue, QueueJobOf } from "./queue.ts";
export type { BatchHandlers, JobEnded, JobHandlers, QueueJob } from "./queue-job.ts";
export type {
  AddedFlow,
  AddedJob,
  AddOptions,
  ChildJob,
  Deduplication,
  Flow,
  FlowJob,
  JobCounts,
  JobDefinition,
  JobDefinitions,
  JobToAdd,
  JobTransaction,
  ListedData,
  QueueBatchWorkOptions,
  QueueJobList,
  QueueOptions,
  QueuePolicy,
  QueueSchedule,
  QueueWorkOptions,
} from "./queue-options.ts";
