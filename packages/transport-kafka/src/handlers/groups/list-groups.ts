// ListGroups: lists the groups that this broker coordinates. Clients ask every broker.

import type { Handler } from "../../handler.ts";
import { ListGroups } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { errorCodeOf } from "./errors.ts";
import { consumerStateNames } from "./fields.ts";

export const listGroups: Handler<typeof ListGroups> = {
  schema: ListGroups,
  async handle({ statesFilter, typesFilter }, { groups }) {
    const outcome = await attempt(() => groups.listLocalGroups());
    if (outcome.kind === "failed") return { errorCode: errorCodeOf(outcome, { NOT_COORDINATOR: "COORDINATOR_LOAD_IN_PROGRESS" }) };
    const listed = outcome.value.map(({ groupId, protocolType, type, state }) => ({
      groupId,
      protocolType,
      groupType: type,
      groupState: type === "classic" ? state : consumerStateNames[state],
    }));
    const [hasState, hasType] = [matcher(statesFilter), matcher(typesFilter)];
    return { groups: listed.filter(({ groupState, groupType }) => hasState(groupState) && hasType(groupType)) };
  },
};

/** Ignores case. An empty filter matches everything. */
function matcher(filter: readonly string[]): (name: string) => boolean {
  const names = new Set(filter.map((name) => name.trim().toLowerCase()));
  return (name) => names.size === 0 || names.has(name.toLowerCase());
}
