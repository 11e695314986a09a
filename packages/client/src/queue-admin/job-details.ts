// One job as an operator sees it: its status, and its record or its dead letter.

import { toFailure } from "@varve/model";
import { ignoreMissingGroup } from "../group-admin/queries.ts";
import { JobHandle } from "../jobs/job-handle.ts";
import type { JobLookups } from "../jobs/job-lookups.ts";
import type { JobRef, JobStatus } from "../jobs/job-status.ts";
import type { DeadLetterOptions } from "./dead-letter-owner.ts";
import { findJob, type JobTarget } from "./job-actions.ts";
import type { PeekedJob } from "./peek.ts";

export interface JobDetails extends JobStatus {
  /** While the job is unfinished or an outstanding dead letter, and the caller may read it. */
  readonly job: PeekedJob | undefined;
}

const unknownJob: JobStatus = {
  state: "unknown",
  isFinished: false,
  position: undefined,
  deliveryCount: 0,
  dueTimeMs: undefined,
  expiryTimeMs: undefined,
  priority: undefined,
  progress: undefined,
  endTimeMs: undefined,
  error: undefined,
  result: undefined,
  resultError: undefined,
  duplicateOf: undefined,
};

/** In the other states a job has no dead letter, which would take a pass over their topic to find. */
const mayHaveLetter: readonly JobStatus["state"][] = ["deadLettered", "expired", "finished", "unknown"];

export async function describeJob(
  lookups: JobLookups,
  groupId: string,
  ref: JobRef,
  options: DeadLetterOptions,
): Promise<JobDetails> {
  const handle = new JobHandle(lookups, groupId, ref);
  // A consumer group has no jobs, only dead letters.
  const status = (await handle.status({ signal: options.signal }).catch(ignoreMissingGroup)) ?? unknownJob;
  if (status.isFinished && !mayHaveLetter.includes(status.state)) return { ...status, job: undefined };
  const isKnown = status.state !== "unknown" && status.state !== "finished";
  const given = (handle.jobId === undefined ? ref : { jobId: handle.jobId }) as JobTarget;
  const job = await findJob(lookups.context, groupId, (isKnown && status.position) || given, options).catch(
    (error: unknown) => {
      if (status.state === "unknown" || !toFailure(error).code.endsWith("_AUTHORIZATION_FAILED")) throw error;
      return undefined;
    },
  );
  if (job?.state !== "dead-lettered" || status.state === "expired") return { ...status, job };
  const { origin: position, deliveryCount, error, record } = job;
  const ending = { state: "deadLettered", isFinished: true, endTimeMs: record.timestamp } as const;
  return { ...status, ...ending, position: position as JobStatus["position"], deliveryCount, error, job };
}
