// One job as an operator sees it: its status, and its record or its dead letter.

import { hasCode, toFailure } from "@varve/model";
import type { DeadLetterOptions } from "../dead-letters/dead-letter-owner.ts";
import { findJob } from "../handles/job-actions.ts";
import { stepsOfJob } from "../handles/job-events.ts";
import { JobHandle } from "../handles/job-handle.ts";
import type { JobLookups } from "../handles/job-lookups.ts";
import { type JobRef, type JobStatus, withLetter } from "../handles/job-status.ts";
import type { PeekedJob } from "../listing/peek.ts";
import type { JobStep } from "../steps/step-types.ts";

export interface DescribeJobOptions extends DeadLetterOptions {
  /** Also reads the job's steps, with up to 8 MiB of their results. */
  readonly steps?: boolean | undefined;
}

/** A job's status together with its record, as `admin.queues.describeJob` returns it. */
export interface JobDetails extends JobStatus {
  /**
   * The job's record. For a dead-lettered job, its record in the dead-letter topic, until that is
   * requeued or discarded. Undefined for other finished jobs, and if the caller may not read the
   * record.
   */
  readonly job: PeekedJob | undefined;
  /** With the option `steps`: as `JobHandle.steps` lists them. Absent if there are none that the caller may read. */
  readonly steps?: readonly JobStep[];
}

/**
 * The states in which a finished job may have a record in the dead-letter topic. For other states, `describeJob`
 * skips searching that topic.
 */
const mayHaveLetter: readonly JobStatus["state"][] = ["deadLettered", "expired", "finished", "unknown"];

export async function describeJob(
  lookups: JobLookups,
  group: string,
  ref: JobRef,
  { steps: readsSteps, ...options }: DescribeJobOptions,
): Promise<JobDetails> {
  const details = await describeWithRecord(lookups, group, ref, options);
  if (!readsSteps || details.state === "unknown") return details;
  const job = { lookups, group, jobId: undefined, events: undefined, status: async () => details };
  const steps = await stepsOfJob(job, options.signal, 8_388_608).catch((error: unknown) => {
    if (hasCode(error, "TOPIC_AUTHORIZATION_FAILED", "UNKNOWN_TOPIC_OR_PARTITION")) return [];
    throw error;
  });
  return steps.length === 0 ? details : { ...details, steps };
}

async function describeWithRecord(
  lookups: JobLookups,
  groupId: string,
  ref: JobRef,
  options: DeadLetterOptions,
): Promise<JobDetails> {
  const { status, target } = await JobHandle.locate(new JobHandle(lookups, groupId, ref), options.signal);
  if (target === undefined || (status.isFinished && !mayHaveLetter.includes(status.state)))
    return { ...status, job: undefined };
  const job = await findJob(lookups.context, groupId, target, options).catch((error: unknown) => {
    if (status.state === "unknown" || !toFailure(error).code.endsWith("_AUTHORIZATION_FAILED")) throw error;
    return undefined;
  });
  if (job?.state !== "dead-lettered" || status.state === "expired") return { ...status, job };
  return { ...withLetter(status, job), job };
}
