// DeleteGroups: deletes empty consumer groups and share groups, with their offsets.

import type { Outcome } from "@varve/api";
import { errorTable } from "@varve/model";
import type { Handler, RequestContext } from "../../handler.ts";
import { DeleteGroups } from "../../schemas/index.ts";
import { denied, failed } from "../admin/shared/errors.ts";
import { earlyDenial } from "../permissions.ts";
import { attempt } from "../values.ts";
import { eachGroup } from "./each-group.ts";
import { errorCodeOf, failedWith } from "./errors.ts";

const ambiguous = failed("INVALID_GROUP_ID", "a consumer group and a share group have this id");

export const deleteGroups: Handler<typeof DeleteGroups> = {
  schema: DeleteGroups,
  async handle({ groupsNames }, context) {
    const results = await eachGroup(groupsNames, context, async (groupId) => ({
      groupId,
      errorCode: errorCodeOf(await deleteGroup(groupId, context)),
    }));
    return { results };
  },
};

/**
 * Deletes the consumer group or share group with this id. The request has no group type, since Kafka has one
 * namespace. If both exist, neither is deleted.
 */
async function deleteGroup(groupId: string, context: RequestContext): Promise<Outcome<unknown>> {
  const { groups, queues, signal } = context;
  const denial = earlyDenial(context, "delete", { type: "group", name: groupId });
  if (denial !== undefined) return denied(denial);
  const shareGroup = await attempt(() => queues.describeQueue(groupId, signal));
  if (shareGroup.kind === "failed") {
    return errorTable[shareGroup.failure.code].retriable
      ? shareGroup
      : attempt(() => groups.deleteGroup(groupId, signal));
  }
  const consumerGroup = await attempt(() => groups.describeAsClassic(groupId, signal));
  if (failedWith(consumerGroup, "GROUP_ID_NOT_FOUND"))
    return attempt(() => queues.deleteQueue(groupId, undefined, undefined, signal));
  return consumerGroup.kind === "ok" ? ambiguous : consumerGroup;
}
