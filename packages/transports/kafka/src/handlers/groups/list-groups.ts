// ListGroups: lists the groups that this broker coordinates. Clients ask every broker.

import { ClusterError } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
import { ListGroups } from "../../schemas/index.ts";
import { forEachInSteps } from "../../steps.ts";
import type { Decoded } from "../../wire/schema.ts";
import { attempt } from "../values.ts";
import { errorCodeOf, failedWith } from "./errors.ts";
import { consumerStateNames, shareStateName } from "./fields.ts";

type ListedGroup = Decoded<typeof ListGroups.response>["groups"][number];

export const listGroups: Handler<typeof ListGroups> = {
  schema: ListGroups,
  async handle({ statesFilter, typesFilter }, context) {
    const [hasState, hasType] = [await matcher(statesFilter, context), await matcher(typesFilter, context)];
    const outcome = await attempt(async () => [
      ...(await consumerGroups(context)),
      ...(hasType("share") ? await shareGroups(context) : []),
    ]);
    if (outcome.kind === "failed")
      return { errorCode: errorCodeOf(outcome, { NOT_COORDINATOR: "COORDINATOR_LOAD_IN_PROGRESS" }) };
    return { groups: outcome.value.filter(({ groupState, groupType }) => hasState(groupState) && hasType(groupType)) };
  },
};

async function consumerGroups({ groups }: RequestContext): Promise<readonly ListedGroup[]> {
  return (await groups.listLocalGroups()).map(({ groupId, protocolType, type, state }) => ({
    groupId,
    protocolType,
    groupType: type,
    groupState: type === "classic" ? state : consumerStateNames[state],
  }));
}

async function shareGroups({ queues, signal }: RequestContext): Promise<readonly ListedGroup[]> {
  const outcome = await attempt(() => queues.listLocalQueues(signal));
  if (outcome.kind === "failed") {
    if (failedWith(outcome, "UNSUPPORTED_VERSION")) return [];
    throw new ClusterError(outcome.failure.code, outcome.failure.message);
  }
  return outcome.value.map(({ groupId, memberCount }) => ({
    groupId,
    protocolType: "share",
    groupType: "share",
    groupState: shareStateName(memberCount),
  }));
}

/** Compiles a ListGroups filter, which ignores case. An empty filter matches everything. */
async function matcher(filter: readonly string[], { clock }: RequestContext): Promise<(name: string) => boolean> {
  const names = new Set<string>();
  await forEachInSteps(clock, filter, (name) => names.add(name.trim().toLowerCase()));
  return (name) => names.size === 0 || names.has(name.toLowerCase());
}
