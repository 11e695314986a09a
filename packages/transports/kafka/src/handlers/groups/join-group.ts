// JoinGroup: enters a member into the next generation of a classic group.

import type { Handler } from "../../handler.ts";
import { JoinGroup } from "../../schemas/index.ts";
import { attempt, errorNumber } from "../values.ts";
import { errorCodeOf } from "./errors.ts";
import { clientOf } from "./fields.ts";

export const joinGroup: Handler<typeof JoinGroup> = {
  schema: JoinGroup,
  async handle(request, context) {
    const { groups, version, signal } = context;
    const join = {
      ...request,
      ...clientOf(context),
      instanceId: request.groupInstanceId || undefined,
      rebalanceTimeoutMs: request.rebalanceTimeoutMs > 0 ? request.rebalanceTimeoutMs : request.sessionTimeoutMs,
      reason: request.reason ?? undefined,
      requiresMemberId: version >= 4,
      canSkipAssignment: version >= 9,
    };
    const outcome = await attempt(() => groups.joinGroup(join, signal));
    const rejection = (errorCode: number, memberId: string) => ({
      errorCode,
      memberId,
      protocolName: version >= 7 ? null : "",
    });
    if (outcome.kind === "failed")
      return rejection(errorCodeOf(outcome, { POLICY_VIOLATION: "GROUP_MAX_SIZE_REACHED" }), request.memberId);
    if (outcome.value.kind === "member-id-required")
      return rejection(errorNumber("MEMBER_ID_REQUIRED"), outcome.value.memberId);
    const { memberId, generation, protocolName, leaderId, skipAssignment, members } = outcome.value;
    return {
      memberId,
      generationId: generation,
      protocolType: request.protocolType,
      protocolName,
      leader: leaderId,
      skipAssignment,
      members: members.map((member) => ({ ...member, groupInstanceId: member.instanceId })),
    };
  },
};
