// What clients ask before they start: the version, the features, the nodes and their own user.

import { nodeNameOf, rabbitMqVersion } from "@varve/gateway-exchanges";
import type { Call, Routes } from "../call.ts";
import { queueTotalsOf } from "../queue-counts.ts";

export const clusterRoutes: Routes = {
  "GET /overview": overview,
  "GET /cluster-name": ({ context }: Call) => ({ name: context.clusterId }),
  "GET /whoami": ({ session }: Call) => ({ name: session.principal.user, tags: [] }),
  "GET /nodes": ({ context }: Call) =>
    context.gateway.links.liveNodes().map((nodeId) => ({ name: nodeNameOf(nodeId), running: true })),
  "GET /feature-flags": () =>
    ["quorum_queue", "stream_queue"].map((name) => ({ name, state: "enabled", stability: "stable" })),
};

/** Handles `GET /api/overview`. The totals count only what the caller may see. */
async function overview(call: Call): Promise<object> {
  const { context, management } = call;
  const queues = await management.list("queue", undefined);
  return {
    product_name: "Varve",
    product_version: context.version,
    rabbitmq_version: rabbitMqVersion,
    management_version: rabbitMqVersion,
    cluster_name: context.clusterId,
    node: nodeNameOf(context.gateway.nodeId),
    disable_stats: false,
    queue_totals: await queueTotalsOf(call, queues),
    object_totals: {
      queues: queues.length,
      exchanges: (await management.list("exchange", undefined)).length,
      consumers: queues.reduce((sum, queue) => sum + management.consumersOf(queue), 0),
      connections: (await management.connections.list({}, 0, 0)).selected,
    },
  };
}
