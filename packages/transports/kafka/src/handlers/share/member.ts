// Identifies the sender of a share request.

import { ClusterError, validateGroupId } from "@varve/model";
import type { RequestContext } from "../../handler.ts";
import type { ShareMember } from "../../share-sessions.ts";
import { earlyDenial } from "../permissions.ts";

const memberIdLengthMax = 255;

/**
 * Validates and authorizes a request's share group and member id.
 * @throws {ClusterError} GROUP_AUTHORIZATION_FAILED, INVALID_GROUP_ID, INVALID_REQUEST
 */
export function memberOf(
  request: { readonly groupId: string | null; readonly memberId: string | null },
  context: RequestContext,
): ShareMember {
  const [groupId, memberId] = [request.groupId ?? "", request.memberId ?? ""];
  const denial = earlyDenial(context, "read", { type: "group", name: groupId });
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  validateGroupId(groupId);
  if (memberId.length === 0 || memberId.length > memberIdLengthMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `a member id has 1 to ${memberIdLengthMax} characters, not ${memberId.length}`,
    );
  }
  return { groupId, memberId, user: context.user };
}
