// Calls a batch handler once, and derives each job's outcome from what it returns or throws.

import type { Job } from "../../log/job-records/job.ts";
import { EncodedResult, noResult } from "../../log/job-records/job-values.ts";

/** Adds a decoded job to its batch. Settles with that job's result, or with the batch handler's error. */
export type JoinBatch = (decoded: unknown) => Promise<unknown>;

/** What a worker needs to run jobs in batches. */
export interface BatchWork {
  /** The application's handler. It gets the jobs, or what `decode` has made of them. */
  readonly handler: (jobs: never) => unknown;
  /** Whether only jobs with the same name, as given to `queue.add`, may share a batch. */
  readonly isByName?: boolean;
  /**
   * Decodes one job, passes it to `join` to add it to the batch, and encodes the result that `join`
   * resolves with. It leaves a job out of the batch, such as an invalid job, by not calling `join`.
   */
  readonly decode?: ((job: Job, join: JoinBatch) => unknown) | undefined;
}

/** Receives the outcomes of a batch's jobs. `at` is a job's index in the batch. */
export interface BatchOutcomes {
  isUnacknowledged(at: number): boolean;
  returned(at: number, result: unknown): void;
  threw(at: number, error: unknown): void;
}

/** Runs one batch, and resolves after it has reported exactly one outcome for each job. */
export async function callBatch(work: BatchWork, jobs: readonly Job[], outcomes: BatchOutcomes): Promise<void> {
  const { handler, decode } = work;
  if (decode === undefined) return callHandler(handler, jobs, outcomes);
  const joined: { at: number; decoded: unknown; result: PromiseWithResolvers<unknown> }[] = [];
  const allDecoded = Promise.withResolvers<void>();
  let decoding = jobs.length;
  const ends = jobs.map(async (job, at) => {
    let hasJoined = false;
    const join: JoinBatch = (decoded) => {
      const result = Promise.withResolvers<unknown>();
      joined.push({ at, decoded, result });
      hasJoined = true;
      if (--decoding === 0) allDecoded.resolve();
      return result.promise;
    };
    try {
      outcomes.returned(at, await decode(job, join));
    } catch (error) {
      outcomes.threw(at, error);
    }
    if (!hasJoined && --decoding === 0) allDecoded.resolve();
  });
  await allDecoded.promise;
  // Asynchronous schemas finish in any order.
  const decodedJobs = joined.sort((one, other) => one.at - other.at).map(({ decoded }) => decoded);
  if (joined.length > 0)
    await callHandler(handler, decodedJobs, {
      isUnacknowledged: (at) => outcomes.isUnacknowledged(joined[at]!.at),
      returned: (at, value) => joined[at]!.result.resolve(value),
      threw: (at, error) => joined[at]!.result.reject(error),
    });
  await Promise.all(ends);
}

const missingResult = new EncodedResult(noResult("the batch handler did not return a Map with this job as a key"));

async function callHandler(
  handler: BatchWork["handler"],
  jobs: readonly unknown[],
  outcomes: BatchOutcomes,
): Promise<void> {
  let returned: unknown;
  let byJob: ReadonlyMap<unknown, PromiseSettledResult<unknown>> | undefined;
  try {
    // The handler gets a copy, since it may sort or empty its array.
    returned = await handler(jobs.slice() as never);
    if (returned instanceof Map || Array.isArray(returned)) byJob = await settleEntries(returned, jobs);
  } catch (error) {
    const fails = jobs.map((_, at) => outcomes.isUnacknowledged(at));
    // The application must learn of the error even if it has acknowledged every job.
    if (!fails.includes(true)) fails[0] = true;
    for (let at = 0; at < jobs.length; at += 1) {
      if (fails[at]) outcomes.threw(at, error);
      else outcomes.returned(at, undefined);
    }
    return;
  }
  const fallback = returned === undefined ? undefined : missingResult;
  for (let at = 0; at < jobs.length; at += 1) {
    const outcome = byJob?.get(jobs[at]);
    if (outcome?.status === "rejected") outcomes.threw(at, outcome.reason);
    else outcomes.returned(at, outcome === undefined ? fallback : outcome.value);
  }
}

/**
 * Awaits every value of the Map or array that a batch handler has returned, and returns the outcomes by
 * key. An array index never identifies a job, because the handler may have reordered its jobs.
 * @throws the first rejection whose key is not one of `jobs`, since any job may have caused it.
 */
async function settleEntries(
  returned: ReadonlyMap<unknown, unknown> | readonly unknown[],
  jobs: readonly unknown[],
): Promise<ReadonlyMap<unknown, PromiseSettledResult<unknown>>> {
  const keys = [...returned.keys()];
  const settled = await Promise.allSettled([...returned.values()]);
  const byKey = new Map<unknown, PromiseSettledResult<unknown>>();
  for (const [at, entry] of settled.entries()) {
    const outcome = entry.status === "fulfilled" && isSettledEntry(entry.value) ? entry.value : entry;
    if (outcome.status === "rejected" && !jobs.includes(keys[at])) throw outcome.reason;
    byKey.set(keys[at], outcome);
  }
  return byKey;
}

/** Whether a value has the form in which `Promise.allSettled` reports an outcome. */
function isSettledEntry(value: unknown): value is PromiseSettledResult<unknown> {
  if (typeof value !== "object" || value === null || !("status" in value)) return false;
  if (value.status === "rejected") return "reason" in value;
  return value.status === "fulfilled" && "value" in value && Object.keys(value).length === 2;
}
