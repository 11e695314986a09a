// A queue's name, jobs and policy, without a client.

import { brandClass, ClusterError, validateGroupId, validateTopicName } from "@varve/model";
import { processClock } from "../../base/node-ports.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { parseRef } from "../handles/job-ref.ts";
import type { EncodedEvent } from "../steps/step-formats.ts";
import type { EventDefinitions, EventsOf, NotifyArguments, WithEvents } from "../steps/step-types.ts";
import { policyNames, policySettings } from "./declaration.ts";
import { type EncodedJob, encodeJob } from "./encoded-job.ts";
import { FakeJobSource } from "./fake-job-source.ts";
import { JobKinds } from "./job-kinds.ts";
import type { AddOptions, AnyJobs, EncodeArguments, JobDefinitions, QueueOptions } from "./queue-options.ts";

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
    checkNames(`queue ${name}`, options, ["jobs", "codec", "steps", "events", ...policyNames]);
    this.name = name;
    this.options = options;
    this.kinds = new JobKinds(name, options);
    policySettings(options);
  }

  /**
   * Validates a job as `queue.add` does, and returns its record without sending it, for example for an outbox
   * table. It needs no client. `delayMs` and `expiresInMs` count from this call, by the process's clock.
   *
   * ```ts
   * const record = await mailQueue.encode("welcome", { to: "ada@example.com" }, { delayMs: 60_000 });
   * await varve.queue(mailQueue).ready(); // A send does not create the queue.
   * await varve.send(mailQueue.name, record);
   * ```
   * @throws {InvalidValueError} for invalid data; {ClusterError} INVALID_CONFIG, or INVALID_RECORD for a
   * key or header that is neither text nor bytes.
   */
  encode<Name extends keyof Jobs & string>(name: Name, ...rest: EncodeArguments<Jobs[Name]>): Promise<EncodedJob>;
  encode(name: string, data?: unknown, options: AddOptions = {}): Promise<EncodedJob> {
    return encodeJob(this.kinds, name, data, options, processClock.wallMs());
  }

  /**
   * Validates an event as `notify` does, and returns its record without sending it, for example for an outbox table.
   * @throws {InvalidValueError} for invalid data; {ClusterError} INVALID_CONFIG, INVALID_REQUEST
   */
  encodeEvent<Event extends keyof EventsOf<Jobs> & string>(
    jobId: string,
    event: Event,
    ...rest: NotifyArguments<EventsOf<Jobs>[Event], never>
  ): Promise<EncodedEvent>;
  async encodeEvent(jobId: string, event: string, ...[data]: unknown[]): Promise<EncodedEvent> {
    if (this.kinds.steps === undefined) throw this.kinds.invalid("events need steps: true");
    return this.kinds.steps.encodeEvent({ jobId: parseRef({ jobId })[0]! }, event, data);
  }

  /**
   * The functions with which the test helper `fakeJob` encodes and decodes this queue's jobs.
   * @internal
   */
  get definition(): FakeJobSource {
    return new FakeJobSource(this.name, this.kinds);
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
export function defineQueue<
  const Jobs extends JobDefinitions = AnyJobs,
  const Events extends EventDefinitions = EventDefinitions,
>(name: string, options: QueueOptions<Jobs, Events> = {}): QueueDefinition<WithEvents<Jobs, Events>> {
  return new QueueDefinition<JobDefinitions>(name, options) as QueueDefinition<WithEvents<Jobs, Events>>;
}
