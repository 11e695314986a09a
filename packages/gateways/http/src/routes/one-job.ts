// /v1/queues/:queue/job: looks up, notifies, cancels, retries or discards one job. An id may hold any
// character, so it is never part of the path.

import { Buffer } from "node:buffer";
import { type FlowStatus, type JobDetails, JobError, type JobRef, type JobStep } from "@varve/client";
import { ClusterError, jobIdBytesMax, stepNameLengthMax } from "@varve/model";
import {
  array,
  boolean,
  deadLetterTopicName,
  type FlowJob,
  flowJobSchema,
  jobChangeSchema,
  jobStatusSchema,
  noContent,
  object,
  offsetNumber,
  partitionNumber,
  queueParams,
  responses,
  restartField,
  type Static,
  serialized,
  text,
  topicName,
  unchecked,
  valueFormat,
} from "@varve/rest-api";
import { jobJson, toListedJob } from "../admin/job-list.ts";
import { stepResultsBytesMax } from "../admin/limits.ts";
import type { App, AppContext } from "../context.ts";
import { ReadSlots } from "../records/read-slots.ts";
import { onRequestEnd } from "../request-end.ts";

const tags = ["queues"];
const jobFields = {
  id: text("The job's id. Without one, give topic, partition and offset.", { minLength: 1, maxLength: jobIdBytesMax }),
  topic: topicName,
  partition: partitionNumber,
  offset: offsetNumber,
  deadLetterTopic: deadLetterTopicName,
};
const job = { ...object({}, jobFields), examples: [{ id: "welcome-ada" }] };
const force = boolean("Also cancels a running job, whose worker loses the lock.");
const onlyDelayed = boolean("Leaves a job that has been dead-lettered meanwhile.");
const event = text("The event's name.", { minLength: 1, maxLength: stepNameLengthMax });
const data = unchecked<unknown>({ description: "Any JSON of up to 256 KiB. Default: null." });
const changed = { tags, params: queueParams, response: responses({ 200: jobChangeSchema }) };
const letterActions = [
  ["retry", "Make a delayed job due now, or redrive its dead letter", { onlyDelayed, restart: restartField }],
  ["discard", "Settle a job's dead letter without running it again", {}],
] as const;

export function oneJobRoutes(app: App, { memory }: AppContext): void {
  const slots = new ReadSlots();

  app.get(
    "/v1/queues/:queue/job",
    {
      schema: {
        operationId: "describeJob",
        summary: "Show a job's state, steps, progress and result, with its record or dead letter",
        tags,
        params: queueParams,
        querystring: object({}, { ...jobFields, values: valueFormat }),
        response: responses({ 200: serialized(jobStatusSchema) }),
      },
    },
    async ({ caller, params, query }, reply) => {
      const [ref, { deadLetterTopic }] = [refOf(query), query];
      const { queues } = (await caller.client()).admin;
      const found = await slots.run(caller, (signal) =>
        queues.describeJob(params.queue, ref, { deadLetterTopic, steps: true, signal }),
      );
      const listed = found.job === undefined ? "null" : jobJson(toListedJob(found.job), query.values);
      const body = Buffer.from(`${JSON.stringify(statusOf(found)).slice(0, -1)},"job":${listed}}\n`);
      caller.signal.throwIfAborted();
      const reservation = memory.reserve(caller.holder);
      onRequestEnd(reply.raw, () => reservation[Symbol.dispose]());
      reservation.grow(body.length);
      return reply.type("application/json; charset=utf-8").send(body as never);
    },
  );

  const { deadLetterTopic: _, ...flowFields } = jobFields;
  app.get(
    "/v1/queues/:queue/job/flow",
    {
      schema: {
        operationId: "describeFlow",
        summary: "List the jobs of the flow that a job belongs to, each parent before its children",
        tags,
        params: queueParams,
        querystring: object({}, flowFields),
        response: responses({ 200: object({ jobs: array(flowJobSchema, "Empty if the job is in no flow.") }) }),
      },
    },
    async ({ caller, params, query }) => {
      const { queues } = (await caller.client()).admin;
      const flow = await slots.run(caller, (signal) => queues.describeFlow(params.queue, refOf(query), { signal }));
      return { jobs: flow === undefined ? [] : flatten(flow, null, []) };
    },
  );

  app.post(
    "/v1/queues/:queue/job/notify",
    {
      schema: {
        operationId: "notifyJob",
        summary: "Send an event to a job with steps",
        description: "Responds once the event is durable. The job must have been added, but need not be waiting yet.",
        tags,
        params: queueParams,
        body: {
          ...object({ event }, { ...flowFields, data }),
          examples: [{ id: "order-42", event: "shipped", data: { carrier: "DHL" } }],
        },
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, params, body }, reply) => {
      const handle = (await caller.client()).job(params.queue, refOf(body));
      await handle.notify(body.event, body.data, { signal: caller.signal }).catch((error: unknown) => {
        throw error instanceof JobError ? new ClusterError("RESOURCE_NOT_FOUND", error.message) : error;
      });
      return reply.code(204).send();
    },
  );

  app.post(
    "/v1/queues/:queue/job/cancel",
    {
      schema: {
        operationId: "cancelJob",
        summary: "End an unfinished job without running it",
        body: { ...object({}, { ...jobFields, force }), examples: job.examples },
        ...changed,
      },
    },
    async ({ caller, params, body }) => {
      const handle = (await caller.client()).job(params.queue, refOf(body));
      const options = { force: body.force, deadLetterTopic: body.deadLetterTopic };
      return slots.run(caller, (signal) => handle.cancel({ ...options, signal }));
    },
  );

  for (const [action, summary, fields] of letterActions) {
    const body = {
      ...object({}, { ...jobFields, ...(fields as { onlyDelayed: typeof onlyDelayed }) }),
      examples: job.examples,
    };
    app.post(
      `/v1/queues/:queue/job/${action}`,
      { schema: { operationId: `${action}Job`, summary, body, ...changed } },
      async ({ caller, params, body }) => {
        const handle = (await caller.client()).job(params.queue, refOf(body));
        const { id, topic, partition, offset, ...options } = body;
        return slots.run(caller, (signal) => handle[action]({ ...options, signal }));
      },
    );
  }
}

/**
 * Reads which job a request names, by id or by position.
 * @throws {ClusterError} INVALID_REQUEST
 */
function refOf({ id, topic, partition, offset }: Static<typeof job>): JobRef {
  if (id !== undefined && (topic ?? partition ?? offset) === undefined) return id;
  if (id === undefined && topic !== undefined && partition !== undefined && offset !== undefined)
    return { topic, partition, offset };
  throw new ClusterError("INVALID_REQUEST", "name the job either by id, or by topic, partition and offset");
}

function flatten({ name, position, status, children }: FlowStatus, parent: number | null, jobs: FlowJob[]): FlowJob[] {
  const at = jobs.push({ name: name ?? null, position, parent, state: status.state, error: status.error ?? null }) - 1;
  for (const child of children) flatten(child, at, jobs);
  return jobs;
}

function statusOf({ job: _, expiryTimeMs: expiresAtMs, steps, ...status }: JobDetails): object {
  const result = jsonValueOf(status.result);
  const entries = Object.entries({ ...status, expiresAtMs, result, ...(steps && { steps: withinLimit(steps) }) });
  return Object.fromEntries(entries.map(([name, value]) => [name, value ?? null]));
}

/** Leaves out each result that no longer fits {@link stepResultsBytesMax}. */
function withinLimit(steps: readonly JobStep[]): object[] {
  let freeBytes = stepResultsBytesMax;
  return steps.map(({ result: given, ...step }) => {
    const result = jsonValueOf(given);
    const bytes = Buffer.byteLength(JSON.stringify(result) ?? "");
    if (bytes > freeBytes) return { ...step, isResultOmitted: true };
    freeBytes -= bytes;
    return { ...step, result };
  });
}

function jsonValueOf(value: unknown): unknown {
  return value instanceof Uint8Array ? { b64: Buffer.from(value).toString("base64") } : value;
}
