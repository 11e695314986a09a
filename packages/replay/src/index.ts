// Replays and compares ranges of topics.

export { compileFilter, type FilterFailures, type RecordFilter } from "./filter.ts";
