// The handle of a job whose result may have a schema.

import { ClusterError } from "@varve/model";
import type { CallOptions } from "../../base/options/call-options.ts";
import { InvalidValueError } from "../../log/typed/errors.ts";
import { decodeStoredResult } from "../../log/typed/job-results.ts";
import { isTopic, type Topic } from "../../log/typed/topic.ts";
import type { ValueFormat } from "../../log/typed/values.ts";
import { checkResultOptions, JobHandle, type ResultOptions } from "./job-handle.ts";
import type { JobLookups } from "./job-lookups.ts";
import type { JobRef, JobStatus } from "./job-status.ts";

/** @throws {ClusterError} INVALID_CONFIG */
export function resultFormatOf(topic: Topic): ValueFormat {
  if (isTopic(topic) && topic.result !== undefined) return topic.result;
  throw new ClusterError("INVALID_CONFIG", "the third argument of job is a topic(name, schema, { result: schema })");
}

export class TypedJobHandle extends JobHandle {
  readonly #format: ValueFormat | undefined;

  /** @throws as `JobHandle`. */
  constructor(lookups: JobLookups, group: string, ref: JobRef, format: ValueFormat | undefined) {
    super(lookups, group, ref);
    this.#format = format;
  }

  override async status(options?: CallOptions): Promise<JobStatus> {
    const status = await super.status(options);
    if (status.result === undefined || this.#format === undefined) return status;
    try {
      return { ...status, result: await decodeStoredResult(this.#format, status.result) };
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      return { ...status, result: undefined, resultError: error.message };
    }
  }

  override async result(given: ResultOptions = {}): Promise<unknown> {
    if (this.#format === undefined) return super.result(given);
    checkResultOptions(given);
    const { parse, ...options } = given;
    const result = await decodeStoredResult(this.#format, await super.result(options));
    return parse === undefined ? result : parse(result);
  }
}
