// /v1/replays: plan, start, follow and cancel replays. The only target is a topic.

import { compileBoundedFilter } from "@varve/gateway";
import { planReplay, type ReplayPlan, type ReplaySpec } from "@varve/replay";
import type { FastifyInstance } from "fastify";
import type { Caller } from "../access/caller.ts";
import { requirePermission } from "../admin/permissions.ts";
import type { AppContext } from "../context.ts";
import { HttpError } from "../problem.ts";
import { ReplayRuns, type Run } from "../replays/runs.ts";
import { rethrowAsProblem, type SelectionBody, selectionSchema, toSelection } from "../replays/selection.ts";
import { array, integer, nullable, object, responses, text, topicName } from "../schemas.ts";

interface ReplayBody extends SelectionBody {
  readonly to: { readonly topic: string };
  readonly rate?: number;
  readonly speed?: number;
}
interface RunRequest {
  Params: { readonly id: string };
}

const tags = ["replay"];
const params = object({ id: text("The replay's id.", { minLength: 1 }) });
const positive = (description: string) => ({ type: "number", description, minimum: 0.001, maximum: 1e9 });
const spec = selectionSchema(
  { to: object({ topic: { ...topicName, description: "Created like the source if it is missing.", examples: ["orders-copy"] } }) },
  { rate: positive("At most this many records per second."), speed: positive("Reproduces the original timing, this many times faster.") },
);
const planSchema = object({
  source: text(),
  target: text(),
  total: integer("Offsets in the range. A filter, compaction or transactions leave fewer records."),
  partitions: array(object({ partition: integer(), from: integer(), until: integer("Exclusive.") })),
  notes: array(text()),
});
const runSchema = object({
  id: text(),
  nodeId: integer("Only this node knows the replay."),
  spec,
  plan: planSchema,
  state: text(undefined, { enum: ["running", "finished", "failed", "cancelled"] }),
  startedMs: integer(),
  endedMs: nullable(integer()),
  progress: object({
    total: integer("Offsets in the range."),
    remaining: integer(),
    written: integer("Records that the target has acknowledged. After a cancel or a failure it may hold more."),
    bytes: integer(),
    filtered: integer(),
    expired: integer(),
    timeLeftMs: nullable(integer()),
  }),
  warning: nullable(text("The filter could not evaluate some records.")),
  error: { anyOf: [{ $ref: "Problem#" }, { type: "null" }] },
});

export function replayRoutes(app: FastifyInstance, context: AppContext): void {
  const { nodeId, ports } = context.gateway;
  const runs = new ReplayRuns(context);

  function toSpec(caller: Caller, { to: { topic }, rate, speed, ...selection }: ReplayBody): ReplaySpec {
    // A run would create the target before a broker denies these.
    for (const operation of ["write", "describe-configs"] as const) requirePermission(caller, operation, { type: "topic", name: topic });
    return { ...toSelection(caller, selection, ports.clock.wallMs()), to: { topic }, rate, speed };
  }

  function find({ principal }: Caller, id: string): Run {
    const run = runs.of(principal).find((each) => each.id === id);
    if (run !== undefined) return run;
    throw new HttpError(404, "RESOURCE_NOT_FOUND", `node ${nodeId} has no such replay of yours`, {
      advice: "Ask the node that started it. A restart ends and forgets a node's replays; a diff shows what the target has.",
    });
  }

  function describe({ id, request, plan, state, startedMs, endedMs, progress, warning, error }: Run) {
    const { total, remaining } = plan!;
    const counts = progress ?? { total, remaining, written: 0, bytes: 0, filtered: 0, expired: 0 };
    const timeLeftMs = state === "running" ? (progress?.timeLeftMs ?? null) : null;
    const details = { progress: { ...counts, timeLeftMs }, warning: warning ?? null, error: error ?? null };
    return { id, nodeId, spec: request, plan: describePlan(plan!), state, startedMs, endedMs: endedMs ?? null, ...details };
  }

  app.post<{ Body: ReplayBody }>(
    "/v1/replays/plan",
    {
      schema: {
        operationId: "planReplay",
        summary: "Work out what a replay would do, without changing anything",
        tags,
        body: spec,
        response: responses({ 200: planSchema }),
      },
    },
    async ({ caller, body }) => {
      const replay = toSpec(caller, body);
      const options = { compileFilter: compileBoundedFilter, signal: caller.signal };
      return describePlan(await planReplay(await caller.client(), replay, options).catch(rethrowAsProblem));
    },
  );

  app.post<{ Body: ReplayBody }>(
    "/v1/replays",
    {
      schema: {
        operationId: "startReplay",
        summary: "Start copying a range into a topic; a restart of this node ends the replay",
        tags,
        body: spec,
        response: responses({ 202: runSchema }),
      },
    },
    async ({ caller, body }, reply) => {
      const run = await runs.start(caller, toSpec(caller, body), body);
      return reply.code(202).header("location", `${reply.request.source.prefix}/v1/replays/${run.id}`).send(describe(run));
    },
  );

  app.get(
    "/v1/replays",
    {
      schema: {
        operationId: "listReplays",
        summary: "List the caller's replays on this node, newest first",
        tags,
        response: responses({ 200: object({ replays: array(runSchema) }) }),
      },
    },
    async ({ caller }) => ({ replays: runs.of(caller.principal).map(describe) }),
  );

  app.get<RunRequest>(
    "/v1/replays/:id",
    {
      schema: { operationId: "describeReplay", summary: "Read a replay's progress", tags, params, response: responses({ 200: runSchema }) },
    },
    async ({ caller, params: { id } }) => describe(find(caller, id)),
  );

  app.post<RunRequest>(
    "/v1/replays/:id/cancel",
    {
      schema: {
        operationId: "cancelReplay",
        summary: "Stop a replay; what it has written stays",
        tags,
        params,
        response: responses({ 200: runSchema }),
      },
    },
    async ({ caller, params: { id } }) => {
      const run = find(caller, id);
      await runs.cancel(run);
      return describe(run);
    },
  );
}

function describePlan({ source, target, total, partitions, notes }: ReplayPlan) {
  return { source, target, total, partitions: partitions.map(({ partition, from, until }) => ({ partition, from, until })), notes };
}
