// /v1/queues: list, describe, pause and delete queues, and change their settings.

import { printValue, type QueueConfigKey, queueConfigTable, queueOptionNames } from "@varve/model";
import {
  array,
  noContent,
  object,
  orderedListFields,
  pageFields,
  queueParams,
  queueRowSchema,
  queueSchema,
  responses,
  settingChanges,
  settingList,
} from "@varve/rest-api";
import { listRowsMax } from "../admin/limits.ts";
import { measuredPageOf } from "../admin/listing.ts";
import { problemsOf, queueRanks, summarize, withFigures } from "../admin/queue-rows.ts";
import type { App } from "../context.ts";
import { changesOf } from "../settings.ts";

const tags = ["queues"];
/** What the routes that change one queue have in common. */
const change = { tags, params: queueParams, response: responses({ 204: noContent }) };
const switches = [
  ["pause", "Deliver no jobs until the queue is resumed; running ones finish"],
  ["resume", "Deliver jobs again"],
] as const;

export function queueRoutes(app: App): void {
  app.get(
    "/v1/queues",
    {
      schema: {
        operationId: "listQueues",
        summary: "List queues with their depth, by id unless sorted otherwise",
        tags,
        querystring: object({}, orderedListFields(listRowsMax, ["trouble", "depth", "deadLetters"])),
        response: responses({ 200: object({ queues: array(queueRowSchema), ...pageFields }) }),
      },
    },
    async ({ caller, query }) => {
      const { queues } = (await caller.client()).admin;
      const all = await queues.list({ signal: caller.signal });
      const { rows, ...page } = await measuredPageOf(
        all,
        query,
        (listed) => withFigures(caller, listed, query.lastKnown),
        queueRanks[query.sort],
      );
      return { queues: rows, ...page };
    },
  );

  app.get(
    "/v1/queues/:queue",
    {
      schema: {
        operationId: "describeQueue",
        summary: "Describe a queue's workers and the depth of each partition",
        tags,
        params: queueParams,
        response: responses({ 200: queueSchema }),
      },
    },
    async ({ caller, params }) => {
      const { admin } = await caller.client();
      const queue = await admin.queues.describe(params.queue, { signal: caller.signal });
      const { deadLettered, dropped, removed, cancelled, purged, expired, deduplicated, filtered } = queue.counts;
      return {
        ...summarize(queue),
        ...{ deadLettered, dropped, removed, cancelled, purged, expired, deduplicated, filtered },
        rateLimit: queue.rateLimit ?? null,
        problems: problemsOf(queue),
        waits: queue.waits,
        members: queue.members.map(({ topicNames, ...member }) => ({ ...member, topics: topicNames })),
        partitions: queue.partitions.map(({ topic, partition, status, error }) => ({
          topic,
          partition,
          startOffset: status?.startOffset ?? null,
          depth: status?.depth ?? null,
          locked: status?.locked ?? null,
          delayed: status?.delayed ?? null,
          oldestAgeMs: status?.oldestAgeMs ?? null,
          error: error?.message ?? null,
        })),
      };
    },
  );

  app.delete(
    "/v1/queues/:queue",
    {
      schema: {
        operationId: "deleteQueue",
        summary: "Forget a queue's settings and which jobs it has finished",
        ...change,
      },
    },
    async ({ caller, params }, reply) => {
      const { admin } = await caller.client();
      await admin.queues.delete(params.queue, { signal: caller.signal });
      return reply.code(204).send();
    },
  );

  for (const [action, summary] of switches) {
    app.post(
      `/v1/queues/:queue/${action}`,
      { schema: { operationId: `${action}Queue`, summary, ...change } },
      async ({ caller, params }, reply) => {
        const { admin } = await caller.client();
        await admin.queues[action](params.queue, { signal: caller.signal });
        return reply.code(204).send();
      },
    );
  }

  app.get(
    "/v1/queues/:queue/settings",
    {
      schema: {
        operationId: "getQueueSettings",
        summary: "List a queue's settings; an unknown queue has the defaults",
        tags,
        params: queueParams,
        response: responses({ 200: settingList }),
      },
    },
    async ({ caller, params }) => {
      const { admin } = await caller.client();
      const stored = await admin.queues.config(params.queue, { signal: caller.signal });
      const settings = Object.entries(queueConfigTable).map(([key, property]) => {
        const defaultValue = printValue(property.default);
        const sdkOption = queueOptionNames[key as QueueConfigKey];
        return {
          key,
          value: stored[key] ?? defaultValue,
          isSet: key in stored,
          defaultValue,
          about: property.about,
          ...(sdkOption && { sdkOption }),
        };
      });
      return { settings };
    },
  );

  app.patch(
    "/v1/queues/:queue/settings",
    {
      schema: {
        operationId: "changeQueueSettings",
        summary: "Change the given settings, and create the queue if needed; null resets one to its default",
        body: settingChanges({ "share.delivery.count.limit": 3 }),
        ...change,
      },
    },
    async ({ caller, params, body }, reply) => {
      const { admin } = await caller.client();
      await admin.queues.configure(params.queue, changesOf(body), { signal: caller.signal });
      return reply.code(204).send();
    },
  );
}
