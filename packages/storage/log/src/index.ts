// Local partition storage: segments, indexes, the journal, recovery, retention and compaction.

export { ballastBytes } from "./deferral/ballast-file.ts";
export { deferredBytesMax } from "./deferral/deferred-writes.ts";
export { HighWatermarkCheckpoint } from "./directory/high-watermark-checkpoint.ts";
export { DataDirectoryError, type DataDirectoryProblem, identityFile } from "./directory/identity.ts";
export { keyIndexLimits } from "./keys/entry-buffer.ts";
export { epochBefore } from "./keys/run-set.ts";
export * from "./log.ts";
export type * from "./log-keys.ts";
export type * from "./log-repair.ts";
export type * from "./log-store.ts";
export type * from "./log-tiering.ts";
export type * from "./producer-usage.ts";
export { openTransactionsMax } from "./producers/append-rules.ts";
export { producersMax } from "./producers/producers.ts";
export { withAborted } from "./segments/committed/aborted-batches.ts";
export { indexCacheBytesMax } from "./segments/state/context.ts";
export { openLogStore } from "./store/open-store.ts";
export type { LogPorts } from "./store/opened-directory.ts";
export type { AbortedRange } from "./transactions/abort-list.ts";
