// Fields that several group APIs share.

import type { ClientIdentity, GroupState, MemberGeneration } from "@varve/api";
import { hostOf } from "@varve/model";
import type { RequestContext } from "../../handler.ts";
import type { Heartbeat } from "../../schemas/index.ts";
import type { Request } from "../../wire/schema.ts";

export const consumerStateNames: Readonly<Record<GroupState, string>> = { empty: "Empty", reconciling: "Reconciling", stable: "Stable" };

/** The ACL operations READ, DELETE and DESCRIBE, as a bit set. Every client is allowed them. */
export const groupOperations: number = (1 << 3) | (1 << 6) | (1 << 8);

/** The host has a leading slash, as in Kafka. */
export function clientOf({ clientId, session }: RequestContext): ClientIdentity {
  return { clientId, clientHost: `/${hostOf(session.remoteAddress) ?? ""}` };
}

export function senderOf({ groupId, memberId, groupInstanceId, generationId }: Request<typeof Heartbeat>): MemberGeneration {
  return { groupId, memberId, instanceId: groupInstanceId || undefined, generation: generationId };
}
