// The records that hold a job's steps and events. Layout: docs/formats/job-steps.md.

import { queueHeaders } from "./queues.ts";

/** The most steps, sleeps and waits of one job. */
export const jobStepsMax = 1_000;
/** The most characters in the name of a step or an event. */
export const stepNameLengthMax = 200;

/** The job that a step or event belongs to: by its id, or else by the first record that it had. */
export type StepOwner = { readonly jobId: string } | { readonly offset: number; readonly timestamp: number };

const idPrefix = "varve.steps/id/";

/** The record key of a job's steps and events. */
export function stepKeyOf(owner: StepOwner): string {
  return "jobId" in owner ? idPrefix + owner.jobId : `varve.steps/at/${owner.offset}/${owner.timestamp}`;
}

/** The inverse of {@link stepKeyOf}. Undefined for any other key. */
export function stepOwnerOf(key: string): StepOwner | undefined {
  if (key.startsWith(idPrefix)) return { jobId: key.slice(idPrefix.length) };
  const match = /^varve\.steps\/at\/(\d{1,15})\/(-?\d{1,16})$/.exec(key);
  return match === null ? undefined : { offset: Number(match[1]), timestamp: Number(match[2]) };
}

/** Whether a record with these headers is a step or an event, and so no job. */
export function isStepRecord(headers: readonly { readonly key: string }[]): boolean {
  return headers.length > 0 && headers.some(({ key }) => key === queueHeaders.step || key === queueHeaders.event);
}
