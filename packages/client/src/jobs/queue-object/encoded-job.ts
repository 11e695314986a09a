// Encodes a job without a client, as a record that the application stores and sends later.

import { checkNames } from "../../base/options/option-names.ts";
import type { JobOptions } from "../../base/records/job-options.ts";
import { copyOf, type ProducerRecord } from "../../base/records/producer-record.ts";
import { storableJobOptions } from "../../log/job-records/prepare-jobs.ts";
import type { JobKinds } from "./job-kinds.ts";
import { addOptionNames, type JobRecord, jobRecordOf } from "./job-records.ts";
import type { AddOptions } from "./queue-options.ts";

/** A job as `QueueDefinition.encode` returns it: a record for `varve.send` or `tx.send` to the queue's name. */
export interface EncodedJob extends ProducerRecord {
  readonly key: NonNullable<ProducerRecord["key"]> | null;
  /** The job's name and options, and the application's headers, as pairs. */
  readonly headers: JobRecord["headers"];
  readonly partition: number;
  /** The job's id, priority and absolute times in Unix milliseconds. JSON keeps it unchanged. */
  readonly jobOptions?:
    | (Pick<JobOptions, "jobId" | "priority"> & { readonly deliverAt?: number; readonly expiresAt?: number })
    | undefined;
}

const advice = new Map([
  ["tx", "pass the encoded record to tx.send"],
  ["signal", "encode makes no request"],
]);

/**
 * Validates a job, and encodes it as a record to be sent later.
 * @param nowMs the time from which `delayMs` and `expiresInMs` count.
 * @throws {ClusterError} INVALID_CONFIG, INVALID_RECORD; {InvalidValueError}
 */
export async function encodeJob(
  kinds: JobKinds,
  name: string,
  data: unknown,
  options: AddOptions,
  nowMs: number,
): Promise<EncodedJob> {
  checkNames("encode", options, addOptionNames, advice);
  const { jobOptions, ...record } = await jobRecordOf(kinds, kinds.get(name), data, options);
  // Jobs of one name share their list of headers, which the caller must not be able to change.
  const own = copyOf(record) as EncodedJob;
  return jobOptions === undefined
    ? own
    : { ...own, jobOptions: storableJobOptions(jobOptions, nowMs) as EncodedJob["jobOptions"] };
}
