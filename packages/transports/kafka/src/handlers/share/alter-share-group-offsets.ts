// AlterShareGroupOffsets: restarts partitions of a group without members at the given offsets.

import type { Offset, PartitionId } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { AlterShareGroupOffsets } from "../../schemas/index.ts";
import { singly } from "../admin/shared/batches.ts";
import { eachPartition } from "../admin/shared/each-partition.ts";
import { denied, failed, itemErrors, ok } from "../admin/shared/errors.ts";
import { errorOf, failedWith } from "../groups/errors.ts";
import { earlyDenial } from "../permissions.ts";
import { attempt } from "../values.ts";

interface Reset {
  readonly id: PartitionId;
  readonly offset: Offset;
}

const hasMembers = failed("NON_EMPTY_GROUP", "the share group has members; stop them first");
const invalidOffset = failed("INVALID_REQUEST", "the start offset is negative or too large");

export const alterShareGroupOffsets: Handler<typeof AlterShareGroupOffsets> = {
  schema: AlterShareGroupOffsets,
  async handle({ groupId, topics }, context) {
    const { api, queues, signal } = context;
    const denial = earlyDenial(context, "read", { type: "group", name: groupId });
    if (denial !== undefined) return errorOf(denied(denial));
    const group = await attempt(() => queues.describeQueue(groupId, signal));
    if (group.kind === "failed" && !failedWith(group, "GROUP_ID_NOT_FOUND")) return errorOf(group);
    if (group.kind === "ok" && group.value.members.length > 0) return errorOf(hasMembers);
    const requested = topics.map(({ topicName, partitions }) => ({ name: topicName, partitions }));
    const results = await eachPartition(context, requested, {
      denialOf: (name) => earlyDenial(context, "read", { type: "topic", name }),
      toEntry: ({ id }, { startOffset }) =>
        startOffset >= 0 && Number.isSafeInteger(startOffset)
          ? ok({ id, offset: startOffset as Offset })
          : invalidOffset,
      ...singly(({ id, offset }: Reset) => queues.resetQueue(groupId, id, offset, undefined, signal)),
    });
    const partitionErrorOf = itemErrors();
    return {
      responses: results.map(({ name, partitions }) => ({
        topicName: name,
        topicId: api.findTopic({ name })?.topicId,
        partitions: partitions.map(({ partitionIndex, outcome }) => ({ partitionIndex, ...partitionErrorOf(outcome) })),
      })),
    };
  },
};
