// An operator's view of a queue's jobs: peek at them and at the dead letters, redrive and purge.

import type { QueueScope, RedriveOptions } from "@varve/client";
import { pageBytesMax } from "@varve/gateway";
import type { FastifyInstance } from "fastify";
import { sendJobs, type ValueFormat, valueFormat } from "../admin/job-list.ts";
import { jobsPerRequestMax, redriveJobsMax } from "../admin/limits.ts";
import { LongRequests } from "../admin/long-requests.ts";
import { requirePermission } from "../admin/permissions.ts";
import { partitionNumbers, type QueueRequest, queueParams, topicNames } from "../admin/schemas.ts";
import type { AppContext } from "../context.ts";
import { ReadSlots } from "../records/read-slots.ts";
import { array, boolean, integer, nullable, object, recordSchema, responses, text } from "../schemas.ts";

interface PeekQuery {
  readonly limit: number;
  readonly topic?: readonly string[];
  readonly partition?: readonly number[];
  readonly values: ValueFormat;
}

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
const peeked = object({
  jobs: array(
    object({
      state: text("blocked waits for an earlier job with its key; dead waits for its dead letter to be stored.", {
        enum: ["ready", "locked", "delayed", "blocked", "dead", "dead-lettered"],
      }),
      deliveryCount: integer(),
      dueTimeMs: nullable(integer("When a delayed job is due.")),
      error: nullable(text("Why a dead letter's last delivery failed.")),
      record: recordSchema,
    }),
  ),
});
const peeks = [
  { path: "jobs", deadLetters: false, operationId: "peekJobs", summary: "Show the first unfinished jobs without locking them" },
  { path: "dead-letters", deadLetters: true, operationId: "peekDeadLetters", summary: "Show the first dead letters that await a redrive" },
];

export function queueJobRoutes(app: FastifyInstance, { memory }: AppContext): void {
  const slots = new ReadSlots();
  const redrives = new LongRequests("redrive", "Its progress is kept. Send the request again, with a lower limit.");

  for (const { path, deadLetters, ...about } of peeks) {
    app.get<QueueRequest & { Querystring: PeekQuery }>(
      `/v1/queues/:queue/${path}`,
      { schema: { ...about, tags, params: queueParams, querystring: peekQuery, response: responses({ 200: peeked }) } },
      async ({ caller, params, query }, reply) => {
        const { admin } = await caller.client();
        const options = { deadLetters, limit: query.limit, maxBytes: pageBytesMax, topics: query.topic, partitions: query.partition };
        const found = await slots.run(caller, (signal) => admin.queues.peek(params.queue, { ...options, signal }));
        const jobs = found.map((job) => ({ ...job, dueTimeMs: job.dueTimeMs ?? null, error: job.error ?? null }));
        sendJobs(reply, memory, jobs, query.values, jobs.length);
        return reply;
      },
    );
  }

  app.post<QueueRequest & { Body: RedriveOptions }>(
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
        response: responses({
          200: object({
            deadLetterTopic: text(),
            redriven: integer(),
            skipped: integer("Dead letters of other queues in the same topic."),
            orphans: integer(),
            more: boolean("The limit stopped the redrive. The next one continues there."),
          }),
        }),
      },
    },
    async ({ caller, params, body }) => {
      // The brokers would deny the commit of the progress only after the jobs are copied.
      if (!body.dryRun) requirePermission(caller, "read", { type: "group", name: `${params.queue}.redrive` });
      const { admin } = await caller.client();
      return redrives.run(caller, (signal) => admin.queues.redrive(params.queue, { ...body, signal }));
    },
  );

  app.post<QueueRequest & { Body: QueueScope }>(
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
