// FindCoordinator: locates the broker that coordinates a group or a transactional id.

import { ClusterError } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
import { FindCoordinator } from "../../schemas/index.ts";
import type { Response } from "../../wire/schema.ts";
import { attempt, endpointOf } from "../values.ts";
import { eachGroup } from "./each-group.ts";
import { errorOf } from "./errors.ts";

type Coordinator = NonNullable<Response<typeof FindCoordinator>["coordinators"]>[number];

const keyTypes = { group: 0, transaction: 1 };
const noNode = { nodeId: -1, host: "", port: -1 };

export const findCoordinator: Handler<typeof FindCoordinator> = {
  schema: FindCoordinator,
  async handle({ key, keyType, coordinatorKeys }, context) {
    if (context.version < 4) return locate(key, keyType, context);
    return { coordinators: await eachGroup(coordinatorKeys, context, (each) => locate(each, keyType, context)) };
  },
};

async function locate(key: string, keyType: number, context: RequestContext): Promise<Coordinator> {
  const { groups, transactions, signal } = context;
  const outcome = await attempt(() => {
    if (keyType === keyTypes.group) return groups.findCoordinator(key, signal);
    if (keyType === keyTypes.transaction) return transactions.findTransactionCoordinator(key, signal);
    // Only Kafka's brokers look for a share coordinator.
    throw new ClusterError("INVALID_REQUEST", `coordinator key type ${keyType} is not supported; use 0 or 1`);
  });
  const node =
    outcome.kind === "ok" ? { nodeId: outcome.value.nodeId, ...endpointOf(outcome.value.address, context) } : noNode;
  return { key, ...node, ...errorOf(outcome, { NOT_COORDINATOR: "COORDINATOR_NOT_AVAILABLE" }) };
}
