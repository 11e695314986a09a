// `@varve/client/tooling`: what the command and the gateways need beside the SDK. Applications do not.

export { placeOfWait, sinkOffsetMetadata } from "@varve/api";
export { epochMargin, resolveLogPlace, successorEpochMin } from "@varve/model";
export {
  connectBounds,
  consumerBounds,
  groupBounds,
  producerBounds,
  retryBounds,
  runBounds,
} from "./base/options/options.ts";
export { detached, recordSize } from "./base/records/consumer-record.ts";
export { finishedOffsetsOf, remainingRepeats } from "./base/records/finished-set.ts";
export { OffsetSet } from "./base/records/offset-set.ts";
export { forEachDecoded } from "./facade/decode-batch.ts";
export { requestBounds } from "./jobs/request-reply/request-protocol.ts";
export { workBounds } from "./jobs/settings/work-options.ts";
export { healthProblems, healthWarnings } from "./log/admin/health-problems.ts";
export { isSplitFrom } from "./log/admin/mirror-admin.ts";
export { assignmentText } from "./log/group-admin/assignment-text.ts";
export { rebalanceNotes } from "./log/group-admin/rebalance-notes.ts";
export type { RepairCommit } from "./log/group-admin/repair-commit.ts";
export { isForeignCopy } from "./log/job-records/redrive-mark.ts";
export { KeyVersions } from "./log/keys/key-versions.ts";
export { decodedJson, decodedSize } from "./log/schemas/record-decoder.ts";
export { SchemaCache, schemaCacheLimits } from "./log/schemas/schema-cache.ts";
export { parseSchemaSelector } from "./log/schemas/selector.ts";
export { createEncoder } from "./log/schemas/value-encoder.ts";
export { pipelineBounds, transactionBounds } from "./log/transaction/options.ts";
export { heldPartitionNotes } from "./log/transaction-admin/held-partitions.ts";
