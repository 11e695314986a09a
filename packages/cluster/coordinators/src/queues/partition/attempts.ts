// Decides which failed deliveries count against a job.
//
// A lock expires when its worker dies, and any job that the worker held may have killed it. So an
// expiry is excused, and the job runs beside fewer and fewer others. Only when it has run alone
// is it blamed, for the earlier expiries too.
//
// With `share.lock.expiry=count`, every delivery counts, and `excused` only records that a lock has expired.

import type { QueueSettings } from "@varve/model";
import type { Job } from "./job-rows.ts";

type Deliveries = Pick<Job, "deliveryCount" | "excused">;

/**
 * How many times a job's lock may expire without using up an attempt, since another job may have
 * crashed the worker. After this many expiries the job runs alone, so that a further crash can be
 * blamed on it. With 4, that happens on the fifth delivery, which is the default delivery limit.
 */
const excusedMax = 4;
/**
 * A job whose locks keep expiring may be crashing its workers. Each further expiry divides the number of
 * jobs that its worker may run at once by this factor, until the job runs alone.
 */
const narrowing = 8;

/**
 * How many jobs in total a worker may run at once while it runs the given job; Infinity for an ordinary
 * job. A job whose locks keep expiring may be crashing its workers, so the limit falls with each expiry
 * until the job runs alone.
 * @param stopsOtherJobs whether the worker holds back its other jobs to obey the limit, as the SDK
 *   does. That costs throughput, so the limit then reaches 1 only after `excusedMax` expiries. For
 *   other workers it reaches 1 by the last delivery that the group allows.
 */
export function concurrencyMaxOf({ excused }: Deliveries, settings: QueueSettings, stopsOtherJobs: boolean): number {
  if (excused === 0 || countsExpiries(settings)) return Number.POSITIVE_INFINITY;
  const steps = stopsOtherJobs ? excusedMax : Math.min(attemptsOf(settings) - 1, excusedMax);
  const stepsLeft = Math.max(0, steps - excused);
  // Most workers die of something other than a job, so one expiry slows nothing down.
  return excused === 1 && stepsLeft > 0 ? Number.POSITIVE_INFINITY : narrowing ** stepsLeft;
}

/** Whether a job whose handler has just failed has used up its attempts. */
export function isExhausted(job: Deliveries, settings: QueueSettings): boolean {
  return countedOf(job, settings) >= attemptsOf(settings);
}

/**
 * Computes a job's `excused` count (the deliveries that are not attempts) after its lock has expired.
 * @returns undefined if the job has no attempt left.
 */
export function excusedAfterExpiry(
  { deliveryCount, excused }: Deliveries,
  settings: QueueSettings,
  ranAlone: boolean,
): number | undefined {
  if (countsExpiries(settings)) return deliveryCount < attemptsOf(settings) ? 1 : undefined;
  if (excused < excusedMax && !ranAlone) return excused + 1;
  return deliveryCount < attemptsOf(settings) ? excused : undefined;
}

/**
 * A job's delivery counts after a delivery was interrupted, as by a shutdown, which must not use up an
 * attempt. Normally `deliveryCount` goes down by one. A first delivery is counted in `excused`
 * (deliveries that are not attempts) instead, so that the next consumer still sees a redelivery.
 */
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
