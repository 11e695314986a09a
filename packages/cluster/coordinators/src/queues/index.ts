// Share groups: the state of a queue partition, and the coordinator that stores it.

export type { QueueUsage } from "./coordinator/capacity.ts";
export { QueueShard, type QueueShardOptions, type StoredQueue } from "./coordinator/queue-shard.ts";
export type { QueueOwner, ShardParts } from "./coordinator/shard-load.ts";
export { blockCost } from "./coordinator/state.ts";
export { outcomesLoading } from "./ledger/deferred-outcomes.ts";
export { jobIdHasher, type LedgerView, loadingJob, unknownJob } from "./ledger/descriptions.ts";
export { ledgerBlockOf } from "./ledger/entries.ts";
export * from "./ledger/limits.ts";
export * from "./limits.ts";
export { concurrencyMaxOf } from "./partition/attempts.ts";
export type { DeadJob } from "./partition/dead-jobs.ts";
export {
  deadLetterHeaders,
  hopsOf,
  type LetterIdentity,
  type LetterTarget,
  letterIdentityOf,
} from "./partition/dead-letter.ts";
export { hashBytes, hashText } from "./partition/hash.ts";
export type { Instant } from "./partition/instant.ts";
export type { JobEvent, JobQueueObserver, LastDelivery } from "./partition/job-endings.ts";
export { JobQueue } from "./partition/job-queue.ts";
export { isReopened, type Job, reopenedEpochOf } from "./partition/job-rows.ts";
export { summaryOf } from "./partition/job-status.ts";
export { KeyWindow } from "./partition/key-window.ts";
export { unknownOwner } from "./partition/locks.ts";
export { isReservable, type JobSource, type NewJob, ruleHeaders, toJob, traitsOf } from "./partition/new-job.ts";
export { OffsetMap } from "./partition/offset-map.ts";
export { ReadyView } from "./partition/ready-view.ts";
export { type RecordRules, recordRulesOf } from "./partition/record-rules.ts";
export type { Selection } from "./partition/selection.ts";
export { Spiller, type SpillPorts } from "./spill/spiller.ts";
