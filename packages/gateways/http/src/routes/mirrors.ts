// /v1/mirrors: the status of the mirrors.

import type { MirrorStatus } from "@varve/client";
import { array, type MirrorRow, mirrorSchema, object, responses } from "@varve/rest-api";
import type { App } from "../context.ts";

export function mirrorRoutes(app: App): void {
  app.get(
    "/v1/mirrors",
    {
      schema: {
        operationId: "listMirrors",
        summary: "List the mirrors, with their lag and problems",
        tags: ["cluster"],
        response: responses({ 200: object({ mirrors: array(mirrorSchema) }) }),
      },
    },
    async ({ caller }) => {
      const { admin } = await caller.client();
      return { mirrors: (await admin.mirrors.list({ signal: caller.signal })).map(toRow) };
    },
  );
}

function toRow({ behindMs, topics, ...mirror }: MirrorStatus): MirrorRow {
  return {
    ...mirror,
    behindMs: behindMs === undefined ? null : Math.round(behindMs),
    topics: topics.map((topic) => ({ ...topic, problem: topic.problem || null })),
  };
}
