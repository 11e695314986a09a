// An operator's view of a queue's jobs: peek at them and at the dead letters, redrive and purge.

import { pageBytesMax } from "@varve/gateway";
import {
  array,
  boolean,
  integer,
  jobSchema,
  object,
  partitionNumbers,
  queueParams,
  redriveSchema,
  responses,
  serialized,
  text,
  topicNames,
  valueFormat,
} from "@varve/rest-api";
import { sendJobs } from "../admin/job-list.ts";
import { jobsPerRequestMax, redriveJobsMax } from "../admin/limits.ts";
import { LongRequests } from "../admin/long-requests.ts";
import { requirePermission } from "../admin/permissions.ts";
import type { App, AppContext } from "../context.ts";
import { ReadSlots } from "../records/read-slots.ts";

const tags = ["queues"];
const peekQuery = object(
  {},
  {
    limit: integer("Large records leave fewer.", { default: 10, minimum: 1, maximum: jobsPerRequestMax }),
    topic: topicNames,
    partition: partitionNumbers,
    values: valueFormat,
  },
);
const peeked = serialized(object({ jobs: array(jobSchema) }));
const peeks = [
  {
    path: "jobs",
    deadLetters: false,
    operationId: "peekJobs",
    summary: "Show the first unfinished jobs without locking them",
  },
  {
    path: "dead-letters",
    deadLetters: true,
    operationId: "peekDeadLetters",
    summary: "Show the first dead letters that await a redrive",
  },
];

export function queueJobRoutes(app: App, { memory }: AppContext): void {
  const slots = new ReadSlots();
  const redrives = new LongRequests("redrive", "Its progress is kept. Send the request again, with a lower limit.");

  for (const { path, deadLetters, ...about } of peeks) {
    app.get(
      `/v1/queues/:queue/${path}`,
      { schema: { ...about, tags, params: queueParams, querystring: peekQuery, response: responses({ 200: peeked }) } },
      async ({ caller, params, query }, reply) => {
        const { admin } = await caller.client();
        const options = {
          deadLetters,
          limit: query.limit,
          maxBytes: pageBytesMax,
          topics: query.topic,
          partitions: query.partition,
        };
        const found = await slots.run(caller, (signal) => admin.queues.peek(params.queue, { ...options, signal }));
        const jobs = found.map((job) => ({ ...job, dueTimeMs: job.dueTimeMs ?? null, error: job.error ?? null }));
        sendJobs(reply, memory, jobs, query.values, jobs.length);
        return reply;
      },
    );
  }

  app.post(
    "/v1/queues/:queue/redrive",
    {
      schema: {
        operationId: "redriveQueue",
        summary: "Put dead letters back as new jobs",
        tags,
        params: queueParams,
        body: object(
          {},
          {
            limit: integer(undefined, { default: redriveJobsMax, minimum: 1, maximum: redriveJobsMax }),
            dryRun: boolean("Only counts."),
            skipOrphans: boolean("Passes over dead letters from topics that the queue no longer reads."),
          },
        ),
        response: responses({ 200: redriveSchema }),
      },
    },
    async ({ caller, params, body }) => {
      // The brokers would deny the commit of the progress only after the jobs are copied.
      if (!body.dryRun) requirePermission(caller, "read", { type: "group", name: `${params.queue}.redrive` });
      const { admin } = await caller.client();
      return redrives.run(caller, (signal) => admin.queues.redrive(params.queue, { ...body, signal }));
    },
  );

  app.post(
    "/v1/queues/:queue/purge",
    {
      schema: {
        operationId: "purgeQueue",
        summary: "Drop all unfinished jobs; their records stay in the topics",
        tags,
        params: queueParams,
        body: object({}, { topics: topicNames, partitions: partitionNumbers }),
        response: responses({
          200: object({ partitions: array(object({ topic: text(), partition: integer(), startOffset: integer() })) }),
        }),
      },
    },
    async ({ caller, params, body }) => {
      const { admin } = await caller.client();
      return { partitions: await admin.queues.purge(params.queue, { ...body, signal: caller.signal }) };
    },
  );
}
