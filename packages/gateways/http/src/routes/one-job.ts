// /v1/queues/:queue/job: looks up, cancels, retries or discards one job. An id may hold any
// character, so it is never part of the path.

import { Buffer } from "node:buffer";
import type { FlowStatus, JobDetails, JobRef } from "@varve/client";
import { ClusterError, jobIdBytesMax } from "@varve/model";
import {
  array,
  boolean,
  deadLetterTopicName,
  type FlowJob,
  flowJobSchema,
  jobChangeSchema,
  jobStatusSchema,
  object,
  offsetNumber,
  partitionNumber,
  queueParams,
  responses,
  type Static,
  serialized,
  text,
  topicName,
  valueFormat,
} from "@varve/rest-api";
import { jobJson, toListedJob } from "../admin/job-list.ts";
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
const changed = { tags, params: queueParams, response: responses({ 200: jobChangeSchema }) };
const letterActions = [
  ["retry", "Make a delayed job due now, or redrive its dead letter", { onlyDelayed }],
  ["discard", "Settle a job's dead letter without running it again", {}],
] as const;

export function oneJobRoutes(app: App, { memory }: AppContext): void {
  const slots = new ReadSlots();

  app.get(
    "/v1/queues/:queue/job",
    {
      schema: {
        operationId: "describeJob",
        summary: "Show a job's state, progress and result, with its record or dead letter",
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
        queues.describeJob(params.queue, ref, { deadLetterTopic, signal }),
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

function statusOf({ job: _, expiryTimeMs: expiresAtMs, ...status }: JobDetails): object {
  const { result } = status;
  const bytes = result instanceof Uint8Array && { result: { b64: Buffer.from(result).toString("base64") } };
  const entries = Object.entries({ ...status, expiresAtMs, ...bytes });
  return Object.fromEntries(entries.map(([name, value]) => [name, value ?? null]));
}
