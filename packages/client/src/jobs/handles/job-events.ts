// Sends an event to the job of a handle, and lists that job's steps.

import { ClusterError, type StepOwner } from "@varve/model";
import type { MaybePromise } from "../../base/async/maybe-promise.ts";
import type { CallOptions } from "../../base/options/call-options.ts";
import { checkNames } from "../../base/options/option-names.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { isTransaction, type JobTransaction } from "../../log/typed/transactions.ts";
import { recordsAt } from "../listing/peek.ts";
import { listSteps } from "../steps/list-steps.ts";
import { type EncodedEvent, StepFormats } from "../steps/step-formats.ts";
import { stepOwnerOfJob } from "../steps/step-log.ts";
import type { JobStep } from "../steps/step-types.ts";
import type { JobLookups } from "./job-lookups.ts";
import { JobError, type JobStatus } from "./job-status.ts";

export interface NotifyOptions extends CallOptions {
  /** A transaction in which to send the event. The handle must have the job's id. */
  readonly tx?: JobTransaction | undefined;
}

/** How the events of a queue are encoded and sent. */
export interface EventSender {
  /** Undefined if any event is allowed, as JSON. */
  readonly formats: StepFormats | undefined;
  /** Calls `encode` at once, which gives the event its place among the client's adds and events. */
  send(encode: () => MaybePromise<EncodedEvent>, options: NotifyOptions): Promise<void>;
}

/** The parts of a `JobHandle` that its steps and events need. */
export interface SteppedJob {
  readonly lookups: JobLookups;
  readonly group: string;
  readonly jobId: string | undefined;
  readonly events: EventSender | undefined;
  status(signal: AbortSignal | undefined): Promise<JobStatus>;
}

export function notifyJob(job: SteppedJob, name: string, data: unknown, options: NotifyOptions): Promise<void> {
  const { group, jobId, events } = job;
  const invalid = (problem: string) => new ClusterError("INVALID_CONFIG", `queue ${group}: ${problem}`);
  if (events === undefined) return Promise.reject(invalid("notify needs a queue with steps: true"));
  const encodeFor = (owner: StepOwner) => (events.formats ?? new StepFormats(group)).encodeEvent(owner, name, data);
  const encode = () => {
    checkNames("notify", options, ["tx", "signal"]);
    if (isTransaction((data as NotifyOptions | undefined)?.tx))
      throw invalid("tx is an option, not data; for an event without data, call notify(name, null, { tx })");
    if (jobId !== undefined) return encodeFor({ jobId });
    if (options.tx !== undefined) throw invalid("a transaction notifies a job by its id; add the job with one");
    return job.status(options.signal).then(async (status) => {
      const record = await recordOf(job, status, options.signal);
      if (record === undefined)
        throw new JobError(`the job to notify in queue ${group}`, { ...status, state: "unknown" });
      return encodeFor(stepOwnerOfJob(record));
    });
  };
  return events.send(encode, options);
}

export async function stepsOfJob(
  job: SteppedJob,
  signal: AbortSignal | undefined,
  resultBytesMax: number = Number.POSITIVE_INFINITY,
): Promise<JobStep[]> {
  const { lookups, group, events } = job;
  const status = await job.status(signal);
  const topic = status.position && (await lookups.context.metadata.resolveFresh(status.position.topic, signal));
  const record = topic?.recordLimits?.hasSteps ? await recordOf(job, status, signal) : undefined;
  if (record === undefined) return [];
  const formats = events?.formats ?? new StepFormats(group);
  const steps = await listSteps(lookups.keys, record, formats, signal, resultBytesMax);
  // A duplicate lists the steps of another job, and a redrive resumes those of a dead letter.
  const isOver = status.isFinished && status.duplicateOf === undefined && status.state !== "deadLettered";
  return isOver ? steps.map(abandonIfOpen) : steps;
}

function abandonIfOpen(step: JobStep): JobStep {
  const isOpen = step.state === "waiting" || step.state === "retrying";
  return isOpen ? { ...step, state: "abandoned", dueTimeMs: undefined } : step;
}

/** Reads the record of the job, or of the one that runs in its place. It says under which key the steps are. */
async function recordOf(
  { lookups }: SteppedJob,
  { duplicateOf, position }: JobStatus,
  signal: AbortSignal | undefined,
): Promise<ConsumerRecord | undefined> {
  const place = duplicateOf ?? position;
  if (place !== undefined)
    for await (const [, record] of recordsAt(lookups.context, place, [place], signal)) return record;
  return undefined;
}

/** Sends events for `varve.job`, which knows neither the queue's schemas nor whether it has steps. */
export function untypedEvents(
  { context }: JobLookups,
  group: string,
  send: (record: EncodedEvent, options: CallOptions) => Promise<unknown>,
): EventSender {
  return {
    formats: undefined,
    async send(encode, options) {
      if (options?.tx !== undefined)
        throw new ClusterError("INVALID_CONFIG", "a transaction notifies through varve.queue(…).job(id)");
      const record = await encode();
      const { metadata } = context;
      if (
        !(await metadata.resolve(group, options.signal)).recordLimits?.hasSteps &&
        !(await metadata.resolveFresh(group, options.signal)).recordLimits?.hasSteps
      )
        throw new ClusterError("INVALID_CONFIG", `queue ${group} has no steps, so its jobs take no events`);
      await send(record, { signal: options.signal });
    },
  };
}
