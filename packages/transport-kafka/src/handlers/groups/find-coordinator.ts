// FindCoordinator: locates the broker that coordinates a group.

import type { Handler, RequestContext } from "../../handler.ts";
import { FindCoordinator } from "../../schemas/index.ts";
import type { Response } from "../../wire/schema.ts";
import { attempt, endpointOf, errorNumber } from "../values.ts";
import { eachGroup } from "./each-group.ts";
import { errorOf } from "./errors.ts";

type Coordinator = NonNullable<Response<typeof FindCoordinator>["coordinators"]>[number];

const keyTypes = { group: 0, transaction: 1, share: 2 };
const noNode = { nodeId: -1, host: "", port: -1 };

export const findCoordinator: Handler<typeof FindCoordinator> = {
  schema: FindCoordinator,
  async handle({ key, keyType, coordinatorKeys }, context) {
    if (context.version < 4) return locate(key, keyType, context);
    return { coordinators: await eachGroup(coordinatorKeys, context, (each) => locate(each, keyType, context)) };
  },
};

async function locate(key: string, keyType: number, context: RequestContext): Promise<Coordinator> {
  if (keyType !== keyTypes.group) return { key, ...noNode, ...unsupported(keyType, context.version) };
  const outcome = await attempt(() => context.groups.findCoordinator(key, context.signal));
  const node = outcome.kind === "ok" ? { nodeId: outcome.value.nodeId, ...endpointOf(outcome.value.address, context) } : noNode;
  return { key, ...node, ...errorOf(outcome, { NOT_COORDINATOR: "COORDINATOR_NOT_AVAILABLE" }) };
}

function unsupported(keyType: number, version: number): Coordinator {
  if (keyType === keyTypes.transaction) {
    // librdkafka, which sends at most version 2, retries every error but an authorization failure.
    const errorCode = errorNumber(version <= 2 ? "TRANSACTIONAL_ID_AUTHORIZATION_FAILED" : "UNSUPPORTED_VERSION");
    return { errorCode, errorMessage: "Varve does not support transactions; remove transactional.id" };
  }
  if (keyType === keyTypes.share)
    return { errorCode: errorNumber("UNSUPPORTED_VERSION"), errorMessage: "Varve does not support share groups" };
  return { errorCode: errorNumber("INVALID_REQUEST"), errorMessage: `${keyType} is not a coordinator key type` };
}
