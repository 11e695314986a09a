// What `fakeJob` of @varve/testing needs from a queue.
//
// Released versions of that package look for a property `definition` on a queue or its definition, and
// then use `name`, `kinds`, `encode` and `decode`. They pass all fields of the fake as options, so this
// `encode` must stay more lenient than the public one.

import type { Job } from "../../log/job-records/job.ts";
import { nameOf } from "../../log/job-records/job-fields.ts";
import { sleepRequest, stepRequest, waitRequest } from "../steps/step-calls.ts";
import type { StepFormats } from "../steps/step-formats.ts";
import type { JobKinds } from "./job-kinds.ts";
import { type JobRecord, jobRecordOf } from "./job-records.ts";
import { dataOf } from "./listed-jobs.ts";
import { type JobCalls, QueueJob } from "./queue-job.ts";
import type { AddOptions } from "./queue-options.ts";

/** How a worker checks the calls of a handler with steps, and stores their values. */
export interface StepRules {
  readonly formats: StepFormats;
  readonly stepRequest: typeof stepRequest;
  readonly sleepRequest: typeof sleepRequest;
  readonly waitRequest: typeof waitRequest;
}

export class FakeJobSource {
  readonly name: string;
  readonly kinds: JobKinds;

  constructor(name: string, kinds: JobKinds) {
    this.name = name;
    this.kinds = kinds;
  }

  /** Undefined unless the queue has steps. */
  get stepRules(): StepRules | undefined {
    const formats = this.kinds.steps;
    return formats && { formats, stepRequest, sleepRequest, waitRequest };
  }

  /** Makes the record that `queue.add` would send. */
  async encode(name: string, data: unknown, options: AddOptions): Promise<JobRecord> {
    return jobRecordOf(this.kinds, this.kinds.get(name), data, options);
  }

  /** Decodes a job as a worker would for its handler. */
  async decode(job: Job, calls: JobCalls): Promise<QueueJob> {
    return new QueueJob(job, nameOf(job)!, await dataOf(this.kinds, job), calls);
  }
}
