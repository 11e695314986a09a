// Compares the keys, values, headers and order of two ranges, or of a replay's range and its target.

import type { Varve } from "@varve/client";
import { compileBoundedFilter } from "@varve/gateway";
import { type DiffOptions, type DiffReport, diffTopics, verifyReplay } from "@varve/replay";
import { boolean, diffSchema, integer, object, replayParams, replayRangeSchema, responses } from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { LongRequests } from "../admin/long-requests.ts";
import type { App, AppContext } from "../context.ts";
import type { HostedReplay } from "../replays/runs.ts";
import { rethrowAsProblem, toSelection } from "../replays/selection.ts";

/**
 * The most records that a comparison of two topics holds and matches at a time. It is lower than the CLI's
 * lookahead, since they are classified in one step of the broker's event loop.
 */
const windowRecords = 5_000;

const schema = {
  operationId: "diffTopics",
  summary: "Compare two ranges; their offsets need not be equal",
  tags: ["replay"],
  body: object(
    { source: replayRangeSchema, target: replayRangeSchema },
    {
      timestamps: boolean("Compares timestamps too."),
      limit: integer("Examples of each kind of difference.", { default: 10, minimum: 0, maximum: 1_000 }),
    },
  ),
  response: responses({ 200: diffSchema }),
};

const runSchema = {
  operationId: "diffReplay",
  summary: "Compare a replay's range with all that its target has gained since the replay began",
  tags: ["replay"],
  params: replayParams,
  response: schema.response,
};

export function diffRoutes(
  app: App,
  { gateway }: AppContext,
  findRun: (caller: Caller, id: string) => HostedReplay,
): void {
  const diffs = new LongRequests("diff", "Compare a shorter range or fewer partitions, or use `varve replay diff`.");

  async function respond(caller: Caller, diff: (varve: Varve, options: DiffOptions) => Promise<DiffReport>) {
    const varve = await caller.client();
    const report = await diffs
      .run(caller, (signal) => diff(varve, { window: windowRecords, compileFilter: compileBoundedFilter, signal }))
      .catch(rethrowAsProblem);
    return {
      ...report,
      differences: report.differences.map((each) => ({
        ...each,
        source: each.source ?? null,
        target: each.target ?? null,
      })),
    };
  }

  app.post("/v1/replays/diff", { schema }, async ({ caller, body: { timestamps, limit, ...body } }) => {
    const nowMs = gateway.ports.clock.wallMs();
    const [source, target] = [toSelection(caller, body.source, nowMs), toSelection(caller, body.target, nowMs)];
    return respond(caller, (varve, options) => diffTopics(varve, source, target, { ...options, timestamps, limit }));
  });

  app.post("/v1/replays/:id/diff", { schema: runSchema }, async ({ caller, params }) => {
    const { spec, held } = findRun(caller, params.id);
    return respond(caller, (varve, options) =>
      verifyReplay(varve, { ...spec, skipExpired: true }, { ...options, held, includesOthers: true }),
    );
  });
}
