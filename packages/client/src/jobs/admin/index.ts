// The public types of `varve.admin.queues`.

export type { JobState, QueueMember, QueueProblem, QueueSummary } from "@varve/api";
export type { DeadLetterCount } from "../dead-letters/dead-letter-counts.ts";
export type { DeadLetterOptions } from "../dead-letters/dead-letter-owner.ts";
export type {
  DiscardOptions,
  DiscardResult,
  LetterPosition,
  RedriveOptions,
  RedriveResult,
} from "../dead-letters/redrive.ts";
export type { CancelOptions, JobChange, RetryJobOptions } from "../handles/job-actions.ts";
export type { FinishedJob } from "../listing/finished.ts";
export type { DeadLetterError, DeadLetterErrors } from "../listing/letter-errors.ts";
export type { QueueCounts, QueueOverview } from "../listing/overview.ts";
export type { JobList, ListDeadLettersOptions, ListJobsOptions, PeekedJob, PeekOptions } from "../listing/peek.ts";
export type { QueuePartition, QueueScope } from "../queue-state/describe.ts";
export type { QueueGateway } from "../queue-state/gateway-queues.ts";
export type { CreateQueueOptions } from "./create.ts";
export type { EmptyOptions } from "./empty.ts";
export type { FlowStatus } from "./flow.ts";
export type { DescribeJobOptions, JobDetails } from "./job-details.ts";
export type { PausedKey, PauseKeyOptions } from "./key-pauses.ts";
export type { PrunedQueue, PruneOptions } from "./prune.ts";
export type { PurgedPartition, PurgeOptions } from "./purge.ts";
export type { ListedQueue, ListQueuesOptions, QueueAdmin, QueueDetails } from "./queue-admin.ts";
