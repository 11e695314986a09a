// DescribeGroups: describes groups in classic terms. Unlike Kafka it includes KIP-848 groups, so
// that older tools see the members of the SDK.

import type { Handler } from "../../handler.ts";
import { DescribeGroups } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { eachGroup } from "./each-group.ts";
import { errorOf, failedWith } from "./errors.ts";
import { groupOperations } from "./fields.ts";

export const describeGroups: Handler<typeof DescribeGroups> = {
  schema: DescribeGroups,
  async handle(request, context) {
    const authorizedOperations = request.includeAuthorizedOperations ? groupOperations : undefined;
    const groups = await eachGroup(request.groups, context, async (groupId) => {
      const outcome = await attempt(() => context.groups.describeAsClassic(groupId, context.signal));
      if (failedWith(outcome, "GROUP_ID_NOT_FOUND")) {
        // An error only since version 6 (KIP-1043).
        return { groupId, groupState: "Dead", ...(context.version >= 6 ? errorOf(outcome) : { authorizedOperations }) };
      }
      if (outcome.kind === "failed") return { groupId, ...errorOf(outcome) };
      const { state, protocolType, protocolName, members } = outcome.value;
      return {
        groupId,
        groupState: state,
        protocolType,
        protocolData: protocolName,
        authorizedOperations,
        members: members.map((member) => ({
          ...member,
          groupInstanceId: member.instanceId,
          memberMetadata: member.metadata,
          memberAssignment: member.assignment,
        })),
      };
    });
    return { groups };
  },
};
