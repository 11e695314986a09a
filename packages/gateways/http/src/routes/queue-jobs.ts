// An operator's view of a queue's jobs: list them and the dead letters in pages, and drop them.

import type { JobList } from "@varve/client";
import { pageBytesMax } from "@varve/gateway";
import {
  array,
  boolean,
  deadLetterCountSchema,
  deadLetterErrorsSchema,
  deadLetterTopicName,
  finishedJobSchema,
  integer,
  jobPageSchema,
  jobStates,
  noContent,
  object,
  partitionNumbers,
  queueParams,
  responses,
  type Static,
  serialized,
  text,
  topicNames,
  valueFormat,
} from "@varve/rest-api";
import type { FastifyReply } from "fastify";
import { sendJobs, toListedJob } from "../admin/job-list.ts";
import { jobsPerRequestMax } from "../admin/limits.ts";
import type { App, AppContext } from "../context.ts";
import { ReadSlots } from "../records/read-slots.ts";

const tags = ["queues"];
const states = { ...array(text(undefined, { enum: jobStates }), "Default: all."), minItems: 1, maxItems: 5 };
const pageFields = {
  limit: integer("Large records leave fewer.", { default: 10, minimum: 1, maximum: jobsPerRequestMax }),
  after: text("The `next` of the previous page.", { maxLength: 300 }),
  topic: topicNames,
  partition: partitionNumbers,
  values: valueFormat,
};
const pageQuery = object({}, pageFields);
const page = { tags, params: queueParams, response: responses({ 200: serialized(jobPageSchema) }) };
const letters = { tags, params: queueParams, querystring: object({}, { deadLetterTopic: deadLetterTopicName }) };

export function queueJobRoutes(app: App, { memory }: AppContext): void {
  const slots = new ReadSlots();
  const sendPage = (reply: FastifyReply, { jobs, next }: JobList, { values }: Static<typeof pageQuery>) => {
    sendJobs(reply, memory, jobs.map(toListedJob), values, jobs.length, { next: next ?? null });
    return reply;
  };

  app.get(
    "/v1/queues/:queue/jobs",
    {
      schema: {
        operationId: "peekJobs",
        summary: "List unfinished jobs by partition and offset, without locking them",
        querystring: object({}, { state: states, ...pageFields }),
        ...page,
      },
    },
    async ({ caller, params, query }, reply) => {
      const { queues } = (await caller.client()).admin;
      const options = { ...optionsOf(query), states: query.state };
      const found = await slots.run(caller, (signal) => queues.jobs(params.queue, { ...options, signal }));
      return sendPage(reply, found, query);
    },
  );

  const { after: _, ...finishedFields } = pageFields;
  app.get(
    "/v1/queues/:queue/finished",
    {
      schema: {
        operationId: "listFinishedJobs",
        summary: "List the latest finished jobs, newest first",
        tags,
        params: queueParams,
        querystring: object({}, finishedFields),
        response: responses({ 200: serialized(object({ jobs: array(finishedJobSchema) })) }),
      },
    },
    async ({ caller, params, query }, reply) => {
      const { queues } = (await caller.client()).admin;
      const { after: _, ...options } = optionsOf(query);
      const found = await slots.run(caller, (signal) => queues.finished(params.queue, { ...options, signal }));
      const jobs = found.map(({ name = null, id = null, durationMs = null, ...job }) => ({
        ...job,
        name,
        id,
        durationMs,
      }));
      sendJobs(reply, memory, jobs, query.values, jobs.length);
      return reply;
    },
  );

  app.get(
    "/v1/queues/:queue/dead-letters",
    {
      schema: {
        operationId: "peekDeadLetters",
        summary: "List the dead letters of a queue or a consumer group that are neither redriven nor discarded",
        querystring: object({}, { ...pageFields, deadLetterTopic: deadLetterTopicName }),
        ...page,
      },
    },
    async ({ caller, params, query }, reply) => {
      const { queues } = (await caller.client()).admin;
      const options = { ...optionsOf(query), deadLetterTopic: query.deadLetterTopic };
      const found = await slots.run(caller, (signal) => queues.deadLetters(params.queue, { ...options, signal }));
      return sendPage(reply, found, query);
    },
  );

  app.get(
    "/v1/queues/:queue/dead-letters/count",
    {
      schema: {
        operationId: "countDeadLetters",
        summary: "Count the dead letters of a queue or a consumer group that are neither redriven nor discarded",
        ...letters,
        response: responses({ 200: deadLetterCountSchema }),
      },
    },
    async ({ caller, params, query }) => {
      const { queues } = (await caller.client()).admin;
      return slots.run(caller, (signal) => queues.countDeadLetters(params.queue, { ...query, signal }));
    },
  );

  app.get(
    "/v1/queues/:queue/dead-letters/errors",
    {
      schema: {
        operationId: "groupDeadLetters",
        summary: "Group the first 1,000 outstanding dead letters by their error",
        ...letters,
        response: responses({ 200: deadLetterErrorsSchema }),
      },
    },
    async ({ caller, params, query }) => {
      const { queues } = (await caller.client()).admin;
      return slots.run(caller, (signal) => queues.deadLetterErrors(params.queue, { ...query, signal }));
    },
  );

  app.post(
    "/v1/queues/:queue/empty",
    {
      schema: {
        operationId: "emptyQueue",
        summary: "Drop all jobs and dead letters, and delete the jobs' records",
        tags,
        params: queueParams,
        body: object(
          {},
          { force: boolean("Allows a queue of `work`, whose topics then lose the records for every reader.") },
        ),
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, params, body }, reply) => {
      await (await caller.client()).admin.queues.empty(params.queue, { ...body, signal: caller.signal });
      return reply.code(204).send();
    },
  );

  const purged = object(
    { topic: text(), partition: integer(), startOffset: integer() },
    { purged: integer("With states, how many jobs were dropped.") },
  );
  app.post(
    "/v1/queues/:queue/purge",
    {
      schema: {
        operationId: "purgeQueue",
        summary: "Drop the unfinished jobs in some states, or all; their records stay in the topics",
        tags,
        params: queueParams,
        body: object({}, { states, topics: topicNames, partitions: partitionNumbers }),
        response: responses({ 200: object({ partitions: array(purged) }) }),
      },
    },
    async ({ caller, params, body }) => {
      const { admin } = await caller.client();
      return { partitions: await admin.queues.purge(params.queue, { ...body, signal: caller.signal }) };
    },
  );
}

function optionsOf({ limit, after, topic, partition }: Static<typeof pageQuery>) {
  return { limit, after: after || undefined, maxBytes: pageBytesMax, topics: topic, partitions: partition };
}
