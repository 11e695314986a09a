// POST /v1/replays/diff: compares the keys, values, headers and order of two ranges.

import { compileBoundedFilter } from "@varve/gateway";
import { diffTopics } from "@varve/replay";
import { boolean, diffSchema, integer, object, replayRangeSchema, responses } from "@varve/rest-api";
import { LongRequests } from "../admin/long-requests.ts";
import type { App, AppContext } from "../context.ts";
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

export function diffRoute(app: App, { gateway }: AppContext): void {
  const diffs = new LongRequests("diff", "Compare a shorter range or fewer partitions, or use `varve replay diff`.");
  app.post("/v1/replays/diff", { schema }, async ({ caller, body }) => {
    const nowMs = gateway.ports.clock.wallMs();
    const [source, target] = [toSelection(caller, body.source, nowMs), toSelection(caller, body.target, nowMs)];
    const varve = await caller.client();
    const options = {
      timestamps: body.timestamps,
      limit: body.limit,
      window: windowRecords,
      compileFilter: compileBoundedFilter,
    };
    const report = await diffs
      .run(caller, (signal) => diffTopics(varve, source, target, { ...options, signal }))
      .catch(rethrowAsProblem);
    return {
      ...report,
      differences: report.differences.map((each) => ({
        ...each,
        source: each.source ?? null,
        target: each.target ?? null,
      })),
    };
  });
}
