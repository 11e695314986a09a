// The public types of `varve.admin.queues`.

export type { JobState, QueueMember, QueueProblem, QueueSummary } from "@varve/api";
export type { QueueDetails, QueuePartition, QueueScope } from "./describe.ts";
export type { PeekedJob, PeekOptions } from "./peek.ts";
export type { PrunedQueue, PruneOptions } from "./prune.ts";
export type { PurgedPartition, QueueAdmin } from "./queue-admin.ts";
export type { RedriveOptions, RedriveResult } from "./redrive.ts";
