// /v1/cluster/balance: start, follow, throttle and cancel a balance or decommission.

import { ignoring } from "@varve/model";
import {
  array,
  balancePreviewSchema,
  balanceStatusSchema,
  boolean,
  integer,
  nullable,
  object,
  responses,
  throttleSchema,
} from "@varve/rest-api";
import type { App } from "../context.ts";

const tags = ["cluster"];
const path = "/v1/cluster/balance";
const statusResponse = responses({ 200: object({ status: nullable(balanceStatusSchema) }) });

/** The response to a change of the running plan. */
async function statusAfter<Status>(change: Promise<Status>) {
  return { status: (await change.catch(ignoring("NO_REASSIGNMENT_IN_PROGRESS"))) ?? null };
}

export function balanceRoutes(app: App): void {
  app.get(
    path,
    {
      schema: {
        operationId: "describeBalance",
        summary: "Describe the running or last balance or decommission",
        tags,
        response: statusResponse,
      },
    },
    async ({ caller }) => {
      const { admin } = await caller.client();
      return { status: (await admin.balancing.status({ signal: caller.signal })) ?? null };
    },
  );

  app.post(
    path,
    {
      schema: {
        operationId: "balanceCluster",
        summary: "Start a balance, or a decommission of the given brokers",
        tags,
        body: object(
          {},
          {
            decommission: {
              ...array(integer(undefined, { minimum: 0, maximum: 2 ** 31 - 1 }), "The brokers to empty and remove."),
              minItems: 1,
              maxItems: 1_000,
            },
            throttleBytesPerSecond: throttleSchema,
            allowSharedRacks: boolean("Lets a decommission leave a partition in fewer racks or hosts."),
            dryRun: boolean("Only returns the plan."),
          },
        ),
        response: responses({ 200: balancePreviewSchema }),
      },
    },
    async ({ caller, body: { decommission, dryRun, ...rest } }) => {
      const { balancing } = (await caller.client()).admin;
      const options = { ...rest, validateOnly: dryRun, signal: caller.signal };
      const plan = await (decommission ? balancing.decommission(decommission, options) : balancing.balance(options));
      return { ...plan, planId: plan.planId ?? null };
    },
  );

  app.patch(
    path,
    {
      schema: {
        operationId: "throttleBalance",
        summary: "Change the rate of the running plan; the status is null if there is none",
        tags,
        body: object({ throttleBytesPerSecond: throttleSchema }),
        response: statusResponse,
      },
    },
    async ({ caller, body }) => {
      const { balancing } = (await caller.client()).admin;
      return statusAfter(balancing.setThrottle(body.throttleBytesPerSecond, { signal: caller.signal }));
    },
  );

  app.delete(
    path,
    {
      schema: {
        operationId: "cancelBalance",
        summary: "Cancel the running plan; the status is null if there is none",
        tags,
        response: statusResponse,
      },
    },
    async ({ caller }) => {
      const { admin } = await caller.client();
      return statusAfter(admin.balancing.cancel({ signal: caller.signal }));
    },
  );
}
