// Share groups: the state of a queue partition, and the coordinator that stores it.

export { QueueShard, type QueueShardOptions, type StoredQueue } from "./coordinator/queue-shard.ts";
export { blockCost, takeBlocks } from "./coordinator/state.ts";
export * from "./limits.ts";
export { concurrencyMaxOf } from "./partition/attempts.ts";
export { deadLetterHeaders } from "./partition/dead-letter.ts";
export { type DeadJob, type JobEvent, JobQueue, type JobQueueObserver } from "./partition/job-queue.ts";
export { type NewJob, toJob } from "./partition/new-job.ts";
export { OffsetMap } from "./partition/offset-map.ts";
export type { Instant } from "./partition/timekeeper.ts";
