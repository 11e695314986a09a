// /v1/groups: list, describe and delete consumer groups, and read their lag.

import { type AssignedTopic, type GroupDescription, rebalanceNotes } from "@varve/client";
import type { FastifyInstance } from "fastify";
import { groupRow, groupState, withLag } from "../admin/group-rows.ts";
import { type ListQuery, listQuery, listSchema, pageOf } from "../admin/listing.ts";
import { type GroupRequest, groupParams } from "../admin/schemas.ts";
import { array, integer, noContent, nullable, object, responses, text } from "../schemas.ts";

const tags = ["groups"];
const assignment = (description: string) => array(object({ topic: text(), partitions: array(integer()) }), description);
const description = object({
  groupId: text(),
  state: groupState,
  groupEpoch: integer(),
  assignor: text(),
  protocol: text("classic is Kafka's JoinGroup protocol.", { enum: ["consumer", "classic"] }),
  members: array(
    object({
      memberId: text(),
      clientId: text(),
      clientHost: nullable(text("Known only for Kafka clients.")),
      instanceId: nullable(text("Set for a static member.")),
      topics: array(text()),
      topicPattern: nullable(text()),
      assigned: assignment("What the member owns."),
      revoking: assignment("What it has yet to give up."),
      target: assignment("What it will own after the rebalance."),
    }),
  ),
  rebalances: array(
    object({ groupEpoch: integer(), timeMs: integer(), cause: text(), detail: text(), movedPartitions: integer() }),
    "The most recent ones, oldest first.",
  ),
  notes: array(text(), "What a rebalance waits for, and how to avoid the ones above."),
});
const lag = object({
  groupId: text(),
  state: groupState,
  lag: integer(),
  partitions: array(
    object({
      topic: text(),
      partition: integer(),
      startOffset: integer(),
      endOffset: integer(),
      committed: nullable(integer()),
      lag: integer("With compaction or transactions, an upper bound on the number of records."),
      memberId: nullable(text("The owner.")),
    }),
  ),
  notes: array(text(), "Why the lag cannot shrink: an open transaction, or a coordinator that cannot write."),
});

export function groupRoutes(app: FastifyInstance): void {
  app.get<{ Querystring: ListQuery }>(
    "/v1/groups",
    {
      schema: {
        operationId: "listGroups",
        summary: "List consumer groups by id, with their lag",
        tags,
        querystring: listQuery,
        response: responses({ 200: listSchema("groups", groupRow) }),
      },
    },
    async ({ caller, query }) => {
      const { admin } = await caller.client();
      const { rows, ...page } = pageOf(await admin.groups.list({ signal: caller.signal }), ({ groupId }) => groupId, query);
      return { groups: await withLag(caller, rows), ...page };
    },
  );

  app.get<GroupRequest>(
    "/v1/groups/:group",
    {
      schema: {
        operationId: "describeGroup",
        summary: "Describe a group's members and recent rebalances",
        tags,
        params: groupParams,
        response: responses({ 200: description }),
      },
    },
    async ({ caller, params }) => describe(await (await caller.client()).admin.groups.describe(params.group, { signal: caller.signal })),
  );

  app.get<GroupRequest>(
    "/v1/groups/:group/lag",
    {
      schema: {
        operationId: "getGroupLag",
        summary: "Read a group's committed offset and lag in each partition",
        tags,
        params: groupParams,
        response: responses({ 200: lag }),
      },
    },
    async ({ caller, params }) => {
      const { admin } = await caller.client();
      const { held: _inNotes, ...measured } = await admin.groups.lag(params.group, { signal: caller.signal });
      const partitions = measured.partitions.map(({ topic, partition, start, end, committed = null, lag, memberId = null }) => ({
        topic,
        partition,
        startOffset: start,
        endOffset: end,
        committed,
        lag,
        memberId,
      }));
      return { ...measured, partitions };
    },
  );

  app.delete<GroupRequest>(
    "/v1/groups/:group",
    {
      schema: {
        operationId: "deleteGroup",
        summary: "Delete a group without members, and its offsets",
        tags,
        params: groupParams,
        response: responses({ 204: noContent }),
      },
    },
    async ({ caller, params }, reply) => {
      const { admin } = await caller.client();
      await admin.groups.delete(params.group, { signal: caller.signal });
      return reply.code(204).send();
    },
  );
}

function describe(group: GroupDescription) {
  const { groupId, state, groupEpoch, assignor, classicProtocolType, rebalances } = group;
  const named = (topics: readonly AssignedTopic[]) => topics.map(({ topicName, partitions }) => ({ topic: topicName, partitions }));
  const members = group.members.map(({ memberId, settings, assigned, revoking, target }) => ({
    memberId,
    clientId: settings.clientId,
    clientHost: settings.clientHost || null,
    instanceId: settings.instanceId ?? null,
    topics: settings.topicNames,
    topicPattern: settings.topicPattern ?? null,
    assigned: named(assigned),
    revoking: named(revoking),
    target: named(target),
  }));
  const protocol = classicProtocolType === undefined ? "consumer" : "classic";
  return { groupId, state, groupEpoch, assignor, protocol, members, rebalances, notes: rebalanceNotes(group) };
}
