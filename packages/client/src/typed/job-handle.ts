// The handle of a job whose topic has a `result` schema.

import { ClusterError } from "@varve/model";
import { checkResultOptions, JobHandle, type ResultOptions } from "../jobs/job-handle.ts";
import type { JobLookups } from "../jobs/job-lookups.ts";
import type { JobRef, JobStatus } from "../jobs/job-status.ts";
import type { CallOptions } from "../options/call-options.ts";
import { InvalidValueError } from "./errors.ts";
import { decodeStoredResult } from "./job-results.ts";
import { isTopic, type Topic } from "./topic.ts";

export class TypedJobHandle extends JobHandle {
  readonly #format: Topic;

  /** @throws {ClusterError} INVALID_CONFIG; as `JobHandle`. */
  constructor(lookups: JobLookups, group: string, ref: JobRef, topic: Topic) {
    super(lookups, group, ref);
    if (!isTopic(topic) || topic.result === undefined)
      throw new ClusterError(
        "INVALID_CONFIG",
        "the third argument of job is a topic(name, schema, { result: schema })",
      );
    this.#format = topic.result;
  }

  override async status(options?: CallOptions): Promise<JobStatus> {
    const status = await super.status(options);
    if (status.result === undefined) return status;
    try {
      return { ...status, result: await decodeStoredResult(this.#format, status.result) };
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      return { ...status, result: undefined, resultError: error.message };
    }
  }

  override async result(given: ResultOptions = {}): Promise<unknown> {
    checkResultOptions(given);
    const { parse, ...options } = given;
    const result = await decodeStoredResult(this.#format, await super.result(options));
    return parse === undefined ? result : parse(result);
  }
}
