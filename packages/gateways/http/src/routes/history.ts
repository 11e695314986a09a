// Serves the last hour of the cluster's rates, of a group's lag and of a queue's depth and deliveries.

import { clusterResource } from "@varve/model";
import {
  backlogHistorySchema,
  groupParams,
  queueHistorySchema,
  queueParams,
  rateHistorySchema,
  responses,
} from "@varve/rest-api";
import type { Caller } from "../access/caller.ts";
import { requirePermission } from "../admin/permissions.ts";
import type { App, AppContext } from "../context.ts";
import { type BacklogKind, History } from "../monitoring/history.ts";
import { keepSampling } from "../monitoring/sampling.ts";

export function historyRoutes(app: App, context: AppContext): void {
  const { clock } = context.gateway.ports;
  const history = new History();
  void keepSampling(history, context.options.monitoring, clock, context.draining);

  /**
   * Converts the samples' monotonic times to wall-clock times. They count back from now, so they stay in order
   * when the wall clock is set.
   */
  function dated<Sample extends { readonly atMs: number }, Row>(samples: readonly Sample[], row: (of: Sample) => Row) {
    const [nowMs, monotonicMs] = [Math.floor(clock.wallMs()), clock.monotonicMs()];
    return {
      nowMs,
      samples: samples.map((sample) => ({ timeMs: nowMs - Math.floor(monotonicMs - sample.atMs), ...row(sample) })),
    };
  }

  function backlogOf(caller: Caller, kind: BacklogKind, groupId: string) {
    requirePermission(caller, "describe", { type: "group", name: groupId });
    return dated(history.backlog(kind, groupId, visibleTo(caller)), ({ size }) => ({ size }));
  }

  function queueHistoryOf(caller: Caller, groupId: string) {
    const { nowMs, samples } = backlogOf(caller, "queueDepths", groupId);
    const accepted = history.deliveries("acceptedRate", groupId, visibleTo(caller));
    const failed = history.deliveries("failedRate", groupId, visibleTo(caller));
    return {
      nowMs,
      samples: samples.map((one, at) => ({
        ...one,
        acceptedJobs: accepted[at] ?? null,
        failedJobs: failed[at] ?? null,
      })),
    };
  }

  app.get(
    "/v1/cluster/history",
    {
      schema: {
        operationId: "getClusterHistory",
        summary: "Get the last hour of the cluster's rates",
        tags: ["cluster"],
        response: responses({ 200: rateHistorySchema }),
      },
    },
    async ({ caller }) => {
      requirePermission(caller, "describe", clusterResource);
      return dated(history.rates(), ({ rates }) => rates);
    },
  );

  app.get(
    "/v1/groups/:group/history",
    {
      schema: {
        operationId: "getGroupHistory",
        summary: "Get the last hour of a group's lag",
        tags: ["groups"],
        params: groupParams,
        response: responses({ 200: backlogHistorySchema }),
      },
    },
    async ({ caller, params }) => backlogOf(caller, "groupLags", params.group),
  );

  app.get(
    "/v1/queues/:queue/history",
    {
      schema: {
        operationId: "getQueueHistory",
        summary: "Get the last hour of a queue's depth and deliveries",
        tags: ["queues"],
        params: queueParams,
        response: responses({ 200: queueHistorySchema }),
      },
    },
    async ({ caller, params }) => queueHistoryOf(caller, params.queue),
  );
}

function visibleTo(caller: Caller): (topicName: string) => boolean {
  return (name) => caller.permissions.allows("describe", { type: "topic", name });
}
