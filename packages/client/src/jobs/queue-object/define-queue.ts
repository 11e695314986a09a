// A queue's name, jobs and policy, without a client.

import { brandClass, ClusterError, validateGroupId, validateTopicName } from "@varve/model";
import { checkNames } from "../../base/options/option-names.ts";
import type { Job } from "../../log/job-records/job.ts";
import { nameOf } from "../../log/job-records/job-fields.ts";
import { policyNames, policySettings } from "./declaration.ts";
import { JobKinds } from "./job-kinds.ts";
import { type JobRecord, jobRecordOf } from "./job-records.ts";
import { dataOf } from "./listed-jobs.ts";
import { type JobCalls, QueueJob } from "./queue-job.ts";
import type { AddOptions, AnyJobs, JobDefinitions, QueueOptions } from "./queue-options.ts";

/**
 * A queue's name, job schemas and policy, without a client. `defineQueue` returns it, and `varve.queue`
 * and `fakeJob` take it.
 */
export class QueueDefinition<Jobs extends JobDefinitions = AnyJobs> {
  static {
    brandClass(QueueDefinition, "QueueDefinition");
  }

  readonly name: string;
  readonly options: QueueOptions<Jobs>;
  /**
   * The checked schemas and options of each job name.
   * @internal
   */
  readonly kinds: JobKinds;

  /**
   * Checks the queue's name, jobs and policy. Applications call `defineQueue` instead.
   * @internal
   */
  constructor(name: string, options: QueueOptions<Jobs>) {
    if (typeof name !== "string") throw new ClusterError("INVALID_CONFIG", "queue takes a name, and then options");
    validateTopicName(name);
    validateGroupId(name);
    checkNames(`queue ${name}`, options, ["jobs", ...policyNames]);
    this.name = name;
    this.options = options;
    this.kinds = new JobKinds(name, options.jobs);
    policySettings(options);
  }

  /**
   * Makes the record that `queue.add` would send, for the test helper `fakeJob`.
   * @internal
   */
  async encode(name: string, data: unknown, options: AddOptions): Promise<JobRecord> {
    return jobRecordOf(this.kinds, this.kinds.get(name), data, options);
  }

  /**
   * Decodes a job as a worker would for its handler, for the test helper `fakeJob`.
   * @internal
   */
  async decode(job: Job, calls: JobCalls): Promise<QueueJob> {
    return new QueueJob(job, nameOf(job)!, await dataOf(this.kinds, job), calls);
  }
}

/**
 * Defines a queue without a client, for a module that senders, workers and tests share.
 *
 * ```ts
 * export const mailQueue = defineQueue("mail", { jobs: { welcome: z.object({ to: z.string() }) } });
 * await varve.queue(mailQueue).add("welcome", { to: "ada@example.com" });
 * ```
 * @throws {ClusterError} INVALID_CONFIG
 */
export function defineQueue<const Jobs extends JobDefinitions = AnyJobs>(
  name: string,
  options: QueueOptions<Jobs> = {},
): QueueDefinition<Jobs> {
  return new QueueDefinition(name, options);
}
