// The public names of single jobs.

export type { NotifyOptions } from "./job-events.ts";
export type { JobHandle, ResultOptions } from "./job-handle.ts";
export { JobError, type JobPosition, type JobRef, type JobStatus, type SavedJobRef } from "./job-status.ts";
