// POST /v1/replays/diff: compares the keys, values, headers and order of two ranges.

import { compileBoundedFilter } from "@varve/gateway";
import { diffTopics } from "@varve/replay";
import type { FastifyInstance } from "fastify";
import { LongRequests } from "../admin/long-requests.ts";
import type { AppContext } from "../context.ts";
import { rethrowAsProblem, type SelectionBody, selectionSchema, toSelection } from "../replays/selection.ts";
import { array, boolean, integer, nullable, object, responses, text } from "../schemas.ts";

interface Diff {
  readonly source: SelectionBody;
  readonly target: SelectionBody;
  readonly timestamps?: boolean;
  readonly limit: number;
}

/** Lower than the command's lookahead, since each window is classified in one step of the broker's event loop. */
const windowRecords = 5_000;

const location = nullable(object({ partition: integer(), offset: integer() }));
const schema = {
  operationId: "diffTopics",
  summary: "Compare two ranges; their offsets need not be equal",
  tags: ["replay"],
  body: object(
    { source: selectionSchema(), target: selectionSchema() },
    {
      timestamps: boolean("Compares timestamps too."),
      limit: integer("Examples of each kind of difference.", { default: 10, minimum: 0, maximum: 1_000 }),
    },
  ),
  response: responses({
    200: object({
      equal: boolean(),
      sourceRecords: integer(),
      targetRecords: integer(),
      missing: integer("Only in the source."),
      extra: integer("Only in the target."),
      changed: integer("Same key, other content."),
      reordered: integer(),
      orderChecked: boolean("False if the partition counts differ."),
      differences: array(
        object({
          kind: text(undefined, { enum: ["missing", "extra", "changed", "reordered"] }),
          key: nullable(text("The first 64 bytes.")),
          source: location,
          target: location,
        }),
      ),
      notes: array(text()),
    }),
  }),
};

export function diffRoute(app: FastifyInstance, { gateway }: AppContext): void {
  const diffs = new LongRequests("diff", "Compare a shorter range or fewer partitions, or use `varve replay diff`.");
  app.post<{ Body: Diff }>("/v1/replays/diff", { schema }, async ({ caller, body }) => {
    const nowMs = gateway.ports.clock.wallMs();
    const [source, target] = [toSelection(caller, body.source, nowMs), toSelection(caller, body.target, nowMs)];
    const varve = await caller.client();
    const options = { timestamps: body.timestamps, limit: body.limit, window: windowRecords, compileFilter: compileBoundedFilter };
    const report = await diffs.run(caller, (signal) => diffTopics(varve, source, target, { ...options, signal })).catch(rethrowAsProblem);
    return {
      ...report,
      differences: report.differences.map((each) => ({ ...each, source: each.source ?? null, target: each.target ?? null })),
    };
  });
}
