// Fields that several group APIs share.

import type { ClientIdentity, GroupState, MemberGeneration } from "@varve/api";
import { hostOf } from "@varve/model";
import type { RequestContext } from "../../handler.ts";
import type { Heartbeat } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";

export const consumerStateNames: Readonly<Record<GroupState, string>> = {
  empty: "Empty",
  reconciling: "Reconciling",
  stable: "Stable",
};

export function shareStateName(memberCount: number): string {
  return memberCount === 0 ? "Empty" : "Stable";
}

/** A member's client id and host. The host has a leading slash, as in Kafka. */
export function clientOf({ clientId, connection }: RequestContext): ClientIdentity {
  return { clientId, clientHost: `/${hostOf(connection.remoteAddress) ?? ""}` };
}

export function senderOf({
  groupId,
  memberId,
  groupInstanceId,
  generationId,
}: Request<typeof Heartbeat>): MemberGeneration {
  return { groupId, memberId, instanceId: groupInstanceId || undefined, generation: generationId };
}
