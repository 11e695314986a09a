// /v1/cluster/nodes and /v1/cluster/elections: each node's resources and load, and preferred leaders.

import { integer, nodeListSchema, object, responses } from "@varve/rest-api";
import type { App, AppContext } from "../context.ts";
import { askNode } from "../monitoring/ask-node.ts";
import { healthFor, isStale, nodesOf } from "./cluster.ts";

const tags = ["cluster"];

export function nodeRoutes(app: App, { options: { monitoring } }: AppContext): void {
  app.get(
    "/v1/cluster/nodes",
    {
      schema: {
        operationId: "listNodes",
        summary: "List the nodes with their listeners, partitions, disk and release, and the controller quorum",
        tags,
        response: responses({ 200: nodeListSchema }),
      },
    },
    async ({ caller }) => {
      const { signal } = caller;
      // This also checks the caller's permission to describe the cluster.
      const health = await healthFor(caller);
      const nodes = nodesOf(health);
      const [layouts, details, quorum] = await Promise.all([
        monitoring.layouts(nodes.map(({ nodeId }) => nodeId)),
        Promise.all(
          nodes.map(({ nodeId, isUp }) =>
            isUp ? askNode(signal, (within) => monitoring.details(nodeId, within)) : undefined,
          ),
        ),
        health.controllerId === undefined ? undefined : askNode(signal, (within) => monitoring.quorum(within)),
      ]);
      return {
        featureLevel: health.featureLevel ?? 1,
        isStale: isStale(health),
        nodes: nodes.map((node, at) => {
          const layout = layouts[at]!;
          if (details[at] === undefined) return { ...node, ...layout, details: null };
          const { protocolListeners, ...figures } = details[at];
          return { ...node, ...layout, listeners: [...layout.listeners, ...protocolListeners], details: figures };
        }),
        quorum: quorum ?? null,
      };
    },
  );

  app.post(
    "/v1/cluster/elections",
    {
      schema: {
        operationId: "electPreferredLeaders",
        summary: "Elect each preferred replica that is in sync and does not lead",
        tags,
        body: object({}),
        response: responses({ 200: object({ elected: integer("Partitions that got their preferred leader.") }) }),
      },
    },
    async ({ caller }) => {
      const { admin } = await caller.client();
      return { elected: (await admin.electLeaders([], "preferred", { signal: caller.signal })).length };
    },
  );
}
