// Replays and compares ranges of topics. See docs/replay.md.

export type { HeldCheckpoint, RejectedRecord, ReplayCounts } from "./checkpoint.ts";
export type { ReplayOptions, ReplayPorts } from "./context.ts";
export { type DiffOptions, diffTopics } from "./diff/compare.ts";
export type { Difference, DiffReport, FieldDifference, RecordLocation } from "./diff/report.ts";
export { ReplayError, type ReplayErrorKind } from "./error.ts";
export { compileFilter, type FilterFailures, type RecordFilter } from "./filter.ts";
export { type ListedReplay, listReplays, type UnreadableReplay } from "./list.ts";
export { type PlanOptions, planReplay, type ReplayPlan } from "./plan.ts";
export type { PlannedRange } from "./planned-range.ts";
export { type CancelledRepair, cancelRepair } from "./repair/cancel.ts";
export type { RepairCounts } from "./repair/scan.ts";
export { type ReplayResult, type RunOptions, runReplay } from "./run.ts";
export type { Bound, Selection } from "./selection.ts";
export type { Handler, ReplaySpec, ReplayTarget } from "./spec.ts";
export type { ReplayProgress } from "./summary.ts";
export type { TypedReplaySpec, TypedSelection } from "./typed.ts";
export { verifyReplay } from "./verify.ts";
