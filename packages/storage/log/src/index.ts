// Local partition storage: segments, indexes, the journal, recovery, retention and compaction.

export { HighWatermarkCheckpoint } from "./directory/high-watermark-checkpoint.ts";
export { DataDirectoryError, type DataDirectoryProblem, identityFile } from "./directory/identity.ts";
export * from "./log.ts";
export type * from "./log-repair.ts";
export type * from "./log-tiering.ts";
export type * from "./producer-usage.ts";
export { indexCacheBytesMax } from "./segments/context.ts";
export { deferredBytesMax } from "./segments/deferred-writes.ts";
export { producersMax } from "./segments/producers.ts";
export { openLogStore } from "./store/open-store.ts";
export type { LogPorts } from "./store/opened-directory.ts";
export type { AbortedRange } from "./transactions/abort-list.ts";
export { withAborted } from "./transactions/aborted-batches.ts";
export { openTransactionsMax } from "./transactions/append-rules.ts";
