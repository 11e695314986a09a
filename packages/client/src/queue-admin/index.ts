// The public types of `varve.admin.queues` and `varve.admin.transactions`.

export type { JobState, QueueMember, QueueSummary, TransactionDescription, TransactionState, TransactionSummary } from "@varve/api";
export type { TransactionAdmin } from "../transaction-admin.ts";
export type { QueueDetails, QueuePartition, QueueScope } from "./describe.ts";
export type { PeekedJob, PeekOptions } from "./peek.ts";
export type { PurgedPartition, QueueAdmin } from "./queue-admin.ts";
export type { RedriveOptions, RedriveResult } from "./redrive.ts";
