// LeaveGroup: removes members, at their own request or an operator's.

import type { Handler } from "../../handler.ts";
import { LeaveGroup } from "../../schemas/index.ts";
import { attempt } from "../values.ts";
import { errorCodeOf } from "./errors.ts";

export const leaveGroup: Handler<typeof LeaveGroup> = {
  schema: LeaveGroup,
  async handle(request, { groups, version }) {
    const members =
      version < 3 ? [{ memberId: request.memberId, groupInstanceId: null, reason: null }] : request.members;
    const leaving = members.map(({ memberId, groupInstanceId, reason }) => ({
      memberId,
      instanceId: groupInstanceId || undefined,
      reason: reason ?? undefined,
    }));
    const outcome = await attempt(() => groups.leaveGroup(request.groupId, leaving));
    if (outcome.kind === "failed") return { errorCode: errorCodeOf(outcome) };
    if (version < 3) return { errorCode: errorCodeOf(outcome.value[0]!) };
    return { members: members.map((member, at) => ({ ...member, errorCode: errorCodeOf(outcome.value[at]!) })) };
  },
};
