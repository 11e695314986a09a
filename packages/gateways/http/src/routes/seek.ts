// POST /v1/groups/:group/seek: previews or commits new offsets for a group.

import type { SeekTarget } from "@varve/client";
import { commitOffsetsMax } from "@varve/model";
import {
  array,
  boolean,
  groupId,
  groupParams,
  integer,
  object,
  partitionNumber,
  partitionNumbers,
  position,
  responses,
  seekResultSchema,
  text,
  textOr,
  topicName,
  topicNames,
} from "@varve/rest-api";
import type { App, AppContext } from "../context.ts";
import { parsePlace } from "../records/positions.ts";

const offset = object({ topic: topicName, partition: partitionNumber, offset: integer(undefined, { minimum: 0 }) });
const target = {
  ...textOr(
    object(
      {},
      {
        handledAt: text("A time, as in -40m. Goes back to where the group stood then.", { maxLength: 100 }),
        undo: boolean("Restores the offsets that the last seek replaced.", { enum: [true] }),
        shift: integer("Relative to each committed offset; negative goes back."),
        group: { ...groupId, description: "Copies this group's offsets." },
        offsets: { ...array(offset), minItems: 1, maxItems: commitOffsetsMax },
      },
    ),
  ),
  description: position.description,
  examples: position.examples,
  minProperties: 1,
  maxProperties: 1,
};

const schema = {
  operationId: "seekGroup",
  summary: "Move all of a group's selected offsets, or none; the group must have no members",
  tags: ["groups"],
  params: groupParams,
  body: object(
    { to: target },
    {
      topics: {
        ...topicNames,
        description: "Default: those that the group has offsets for. Naming a topic can create the group.",
      },
      partitions: partitionNumbers,
      skipUnread: boolean("Lets a seek to a time move the group past records that it has not read."),
      dryRun: boolean("Only previews, also while the group has members."),
    },
  ),
  response: responses({ 200: seekResultSchema }),
};

export function seekRoute(app: App, { gateway }: AppContext): void {
  app.post("/v1/groups/:group/seek", { schema }, async ({ caller, params, body }) => {
    const { signal } = caller;
    // The schema allows exactly one field.
    const to =
      typeof body.to === "string" ? parsePlace("to", body.to, gateway.ports.clock.wallMs()) : (body.to as SeekTarget);
    const { groups } = (await caller.client()).admin;
    const { topics, skipUnread, dryRun } = body;
    const plan = await groups.planSeek(params.group, to, { topics, partitions: body.partitions, skipUnread, signal });
    if (!dryRun) await groups.applySeek(plan, { signal });
    const partitions = plan.partitions.map((move) => {
      const { topic, partition, start, end, committed = null, requested, offset, rereads, skips } = move;
      return { topic, partition, startOffset: start, endOffset: end, committed, requested, offset, rereads, skips };
    });
    const { groupId, isNewGroup, memberCount, warnings } = plan;
    return { groupId, isNewGroup, memberCount, applied: !dryRun, partitions, warnings };
  });
}
