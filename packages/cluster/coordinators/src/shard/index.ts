// Runs a state machine on a partition of an internal topic. One such partition with its state is called a shard.

export { CompactionAdvice, earlyCompactionLimits } from "./compaction-advice.ts";
export { partitionForId } from "./partition-for-id.ts";
export { type RecordCodec, type RecordOf, recordCodec } from "./record-codec.ts";
export { type CoordinatorPorts, replayLog } from "./replay-log.ts";
export { commitTimeoutMs, ReplicatedState } from "./replicated-state.ts";
export * as schema from "./schema.ts";
export type { CoordinatorLog, Decision, LoggedRecord, StateMachine, StoredRecord } from "./state-machine.ts";
export { StepQueue } from "./step-queue.ts";
