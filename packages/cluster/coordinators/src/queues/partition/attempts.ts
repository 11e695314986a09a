// Decides which failed deliveries count against a job.
//
// A lock expires when its worker dies, and any job that the worker held may have killed it. So an
// expiry is excused, and the job runs beside fewer and fewer others. Only when it has run alone
// is it blamed, for the earlier expiries too.
//
// With `share.lock.expiry=count`, every delivery counts, and `excused` only records that a lock has expired.

import type { QueueSettings } from "@varve/model";
import type { Job } from "./job-table.ts";

type Deliveries = Pick<Job, "deliveryCount" | "excused">;

/** A job that kills its workers runs alone on its fifth delivery, which is the default limit. */
const excusedMax = 4;
/** Each step divides the suspects by this, so that it takes about as many rounds. */
const narrowing = 8;

/**
 * The most jobs, itself included, that may be in the job's worker. Infinity for an ordinary job.
 * @param stopsOtherJobs whether the worker makes way for a suspect. That is costly, so it gets every step.
 * For others, as in Kafka, the last delivery that the group's limit allows is the one that runs alone.
 */
export function concurrencyMaxOf({ excused }: Deliveries, settings: QueueSettings, stopsOtherJobs: boolean): number {
  if (excused === 0 || countsExpiries(settings)) return Number.POSITIVE_INFINITY;
  const steps = stopsOtherJobs ? excusedMax : Math.min(attemptsOf(settings) - 1, excusedMax);
  const stepsLeft = Math.max(0, steps - excused);
  // Most workers die of something other than a job, so one expiry slows nothing down.
  return excused === 1 && stepsLeft > 0 ? Number.POSITIVE_INFINITY : narrowing ** stepsLeft;
}

/** After the handler has failed. */
export function isExhausted(job: Deliveries, settings: QueueSettings): boolean {
  return countedOf(job, settings) >= attemptsOf(settings);
}

/** After the worker has vanished. @returns undefined if the job has no attempt left. */
export function excusedAfterExpiry(
  { deliveryCount, excused }: Deliveries,
  settings: QueueSettings,
  ranAlone: boolean,
): number | undefined {
  if (countsExpiries(settings)) return deliveryCount < attemptsOf(settings) ? 1 : undefined;
  if (excused < excusedMax && !ranAlone) return excused + 1;
  return deliveryCount < attemptsOf(settings) ? excused : undefined;
}

/** The counts after a delivery that is no attempt. A first one is excused, so that the next shows as a redelivery. */
export function afterInterruption({ deliveryCount, excused }: Deliveries): Deliveries {
  return deliveryCount > 1 ? { deliveryCount: deliveryCount - 1, excused } : { deliveryCount, excused: 1 };
}

export function countsExpiries(settings: QueueSettings): boolean {
  return settings["share.lock.expiry"] === "count";
}

function countedOf({ deliveryCount, excused }: Deliveries, settings: QueueSettings): number {
  return countsExpiries(settings) ? deliveryCount : deliveryCount - excused;
}

function attemptsOf({ "share.delivery.count.limit": limit }: QueueSettings): number {
  return limit < 0 ? Number.POSITIVE_INFINITY : limit;
}

export function backoffMsOf(job: Deliveries, settings: QueueSettings): number {
  const doublings = Math.min(Math.max(0, countedOf(job, settings) - 1), 32);
  return Math.min(settings["share.retry.backoff.ms"] * 2 ** doublings, settings["share.retry.backoff.max.ms"]);
}
