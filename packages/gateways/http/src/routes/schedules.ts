// /v1/schedules: store, list, describe, pause, run and delete schedules.

import type { Schedule } from "@varve/client";
import { toField, toHeaders, toKey } from "@varve/gateway";
import { ClusterError, jsonFieldOf, scheduleLimits } from "@varve/model";
import {
  array,
  integer,
  noContent,
  object,
  scheduleParams as params,
  responses,
  type ScheduleRow,
  scheduleDefinitionSchema,
  scheduleListingSchema,
  scheduleSchema,
  scheduleTimes,
  text,
} from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import type { App } from "../context.ts";

const tags = ["schedules"];
const count = integer("How many of the next ticks to return.", {
  default: 5,
  minimum: 0,
  maximum: scheduleLimits.previewTicksMax,
});
const changed = object({ change: text(undefined, { enum: ["created", "updated", "unchanged"] }) });
const schedulesOf = async (caller: Caller) => (await caller.client()).admin.schedules;

export function scheduleRoutes(app: App): void {
  app.get(
    "/v1/schedules",
    {
      schema: {
        operationId: "listSchedules",
        summary: "List the caller's schedules by name, or all for a user who may alter the cluster",
        tags,
        querystring: object(
          {},
          {
            after: text("The `next` of the previous page.", { default: "" }),
            limit: integer(undefined, { default: 50, minimum: 1, maximum: scheduleLimits.pageSchedulesMax }),
          },
        ),
        response: responses({ 200: scheduleListingSchema }),
      },
    },
    async ({ caller, query }) => {
      const { schedules, next = null } = await (await schedulesOf(caller)).list({ ...query, signal: caller.signal });
      return { schedules: schedules.map(toRow), next };
    },
  );

  app.put(
    "/v1/schedules/:schedule",
    {
      schema: {
        operationId: "upsertSchedule",
        summary: "Create a schedule, or replace its definition; repeating the request changes nothing",
        tags,
        params,
        body: scheduleDefinitionSchema,
        response: responses({ 200: changed, 201: changed }),
      },
    },
    async ({ caller, params, body }, reply) => {
      const { key = null, value, headers = null } = body.record;
      const record = {
        key: toKey(sourceOf(key)),
        value: toField(sourceOf(value)),
        headers: toHeaders(sourceOf(headers)),
      };
      const schedules = await schedulesOf(caller);
      const change = await schedules.upsert(params.schedule, { ...body, record }, { signal: caller.signal });
      return reply.code(change === "created" ? 201 : 200).send({ change });
    },
  );

  app.get(
    "/v1/schedules/:schedule",
    {
      schema: {
        operationId: "describeSchedule",
        summary: "Describe a schedule, with its status and next ticks",
        tags,
        params,
        querystring: object({}, { count }),
        response: responses({ 200: scheduleSchema }),
      },
    },
    async ({ caller, params, query }) =>
      toRow(await (await schedulesOf(caller)).describe(params.schedule, { ...query, signal: caller.signal })),
  );

  const changes = [
    ["DELETE", "", "delete", "Delete a schedule; its records stay in their topic"],
    ["POST", "/pause", "pause", "Stop a schedule's ticks until it is resumed"],
    ["POST", "/resume", "resume", "Continue a paused schedule with its next tick"],
  ] as const;
  for (const [method, suffix, action, summary] of changes) {
    app.route({
      method,
      url: `/v1/schedules/:schedule${suffix}`,
      schema: { operationId: `${action}Schedule`, summary, tags, params, response: responses({ 204: noContent }) },
      async handler({ caller, params }, reply) {
        await (await schedulesOf(caller))[action](params.schedule, { signal: caller.signal });
        return reply.code(204).send();
      },
    });
  }

  app.post(
    "/v1/schedules/:schedule/run",
    {
      schema: {
        operationId: "runSchedule",
        summary: "Write a schedule's record now, without changing its ticks",
        tags,
        params,
        response: responses({ 200: object({ topic: text(), partition: integer(), offset: integer() }) }),
      },
    },
    async ({ caller, params }) => (await schedulesOf(caller)).run(params.schedule, { signal: caller.signal }),
  );

  app.get(
    "/v1/schedule-ticks",
    {
      schema: {
        operationId: "previewSchedule",
        summary: "List the next ticks of a cron expression or an interval, and store nothing",
        tags,
        querystring: object({}, { ...scheduleTimes, count }),
        response: responses({ 200: object({ ticksMs: array(integer()) }) }),
      },
    },
    async ({ caller, query: { count, ...times } }) => ({
      ticksMs: await (await schedulesOf(caller)).preview(times, { count, signal: caller.signal }),
    }),
  );
}

/** Serializes a schedule's record back to JSON. Rejects an integer beyond 2^53, which parsing the body has rounded. */
function sourceOf(json: unknown): string {
  return JSON.stringify(json, (_, value) => {
    if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
    throw new ClusterError("INVALID_RECORD", "the record has a number beyond 2^53; send its JSON as a string");
  });
}

function toRow({ record, problem, lastTickMs, lastMissedTickMs, ...schedule }: Schedule): ScheduleRow {
  const headers = record.headers.map(([name, value]) => [name, jsonFieldOf(value)] as const);
  return {
    ...schedule,
    record: { key: jsonFieldOf(record.key), value: jsonFieldOf(record.value), headers },
    problem: problem || null,
    lastTickMs: lastTickMs ?? null,
    lastMissedTickMs: lastMissedTickMs ?? null,
  };
}
