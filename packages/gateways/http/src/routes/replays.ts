// /v1/replays: plan, start, follow, cancel and resume replays. The target is a topic or a group.

import { ClusterError } from "@varve/model";
import { planReplay, type ReplaySpec } from "@varve/replay";
import {
  array,
  object,
  type ReplayRequest,
  replayParams,
  replayPlanRequestSchema,
  replayPlanSchema,
  replayResumeQuery,
  replayRunSchema,
  replayStartSchema,
  responses,
} from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { LongRequests } from "../admin/long-requests.ts";
import { requirePermission } from "../admin/permissions.ts";
import type { App, AppContext } from "../context.ts";
import { HttpError } from "../problem.ts";
import { describePlan, parsePlan } from "../replays/plans.ts";
import { canResume, type HostedReplay, ReplayRuns, replayLimits } from "../replays/runs.ts";
import { rethrowAsProblem, toSelection } from "../replays/selection.ts";
import { diffRoutes } from "./diff.ts";

const tags = ["replay"];
/** What the routes for one replay have in common. */
const oneRun = { tags, params: replayParams, response: responses({ 200: replayRunSchema }) };

export function replayRoutes(app: App, context: AppContext): void {
  const { nodeId, ports } = context.gateway;
  const runs = new ReplayRuns(context);
  const counts = new LongRequests("count", "Count a shorter range, or use `varve replay plan --count`.");

  function toSpec(caller: Caller, { to, rate, speed, ...selection }: ReplayRequest): ReplaySpec {
    return { to: toTarget(caller, to), ...toSelection(caller, selection, ports.clock.wallMs()), rate, speed };
  }

  function find({ principal }: Caller, id: string): HostedReplay {
    const run = runs.of(principal).find((each) => each.id === id);
    if (run !== undefined) return run;
    throw new HttpError(404, "RESOURCE_NOT_FOUND", `node ${nodeId} has no such replay of yours`, {
      advice:
        "Ask the node that started it. A restart ends and forgets a node's replays; a diff shows what the target has.",
    });
  }

  function describe(run: HostedReplay) {
    const { id, request, plan, state, startedMs, endedMs, progress, warning, warnings = [], error, held } = run;
    const { repeats } = plan!;
    const total = repeats === undefined ? plan!.total : repeats.selected + repeats.later;
    const totals = progress ?? { total, remaining: total, written: 0, bytes: 0, filtered: 0, expired: 0 };
    const timeLeftMs = state === "running" ? (progress?.timeLeftMs ?? null) : null;
    const details = { progress: { ...totals, timeLeftMs }, warning: warning ?? null, warnings, error: error ?? null };
    return {
      id,
      nodeId,
      spec: request,
      plan: describePlan(plan!),
      state,
      startedMs,
      endedMs: endedMs ?? null,
      ...details,
      canResume: canResume(run),
      ...(held.latest && { nextOffsets: held.latest.remaining.map(({ from }) => from) }),
    };
  }

  app.post(
    "/v1/replays/plan",
    {
      schema: {
        operationId: "planReplay",
        summary: "Work out what a replay would do, without changing anything",
        tags,
        body: replayPlanRequestSchema,
        response: responses({ 200: replayPlanSchema }),
      },
    },
    async ({ caller, body: { countMatches, ...request } }) => {
      const [spec, varve] = [toSpec(caller, request), await caller.client()];
      const plan = (signal: AbortSignal) => planReplay(varve, spec, { ...replayLimits, countMatches, signal });
      const planning = countMatches || "group" in spec.to ? counts.run(caller, plan) : plan(caller.signal);
      return describePlan(await planning.catch(rethrowAsProblem));
    },
  );

  app.post(
    "/v1/replays",
    {
      schema: {
        operationId: "startReplay",
        summary: "Start copying a range into a topic, or repairing a group; a restart of this node ends a copy",
        tags,
        body: replayStartSchema,
        response: responses({ 202: replayRunSchema }),
      },
    },
    async ({ caller, body: { plan, ...request } }, reply) => {
      const run = await runs.start(caller, { ...toSpec(caller, request), plan: plan && parsePlan(plan) }, request);
      return reply
        .code(202)
        .header("location", `${reply.request.source.prefix}/v1/replays/${run.id}`)
        .send(describe(run));
    },
  );

  app.get(
    "/v1/replays",
    {
      schema: {
        operationId: "listReplays",
        summary: "List the caller's replays on this node, newest first",
        tags,
        response: responses({ 200: object({ replays: array(replayRunSchema) }) }),
      },
    },
    async ({ caller }) => ({ replays: runs.of(caller.principal).map(describe) }),
  );

  app.get(
    "/v1/replays/:id",
    { schema: { operationId: "describeReplay", summary: "Read a replay's progress", ...oneRun } },
    async ({ caller, params: { id } }) => describe(find(caller, id)),
  );

  app.post(
    "/v1/replays/:id/cancel",
    { schema: { operationId: "cancelReplay", summary: "Stop a replay; what it has written stays", ...oneRun } },
    async ({ caller, params: { id } }) => {
      const run = find(caller, id);
      await runs.cancel(caller, run);
      return describe(run);
    },
  );

  app.post(
    "/v1/replays/:id/resume",
    {
      schema: {
        operationId: "resumeReplay",
        summary: "Continue a stopped replay into a topic",
        querystring: replayResumeQuery,
        ...oneRun,
      },
    },
    async ({ caller, params: { id }, query }) =>
      describe(await runs.resume(caller, find(caller, id), query.skipExpired)),
  );

  diffRoutes(app, context, find);
}

function toTarget(caller: Caller, { topic, group, newKeys }: ReplayRequest["to"]): ReplaySpec["to"] {
  if (group !== undefined && topic === undefined) return { group, newKeys };
  if (topic === undefined || group !== undefined)
    throw new ClusterError("INVALID_REQUEST", "a replay needs one target: either a topic or a group");
  if (newKeys) throw new ClusterError("INVALID_REQUEST", "newKeys needs a group");
  // A run would create the target before a broker denies these.
  for (const operation of ["write", "describe-configs"] as const)
    requirePermission(caller, operation, { type: "topic", name: topic });
  return { topic };
}
