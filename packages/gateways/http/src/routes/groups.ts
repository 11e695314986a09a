// /v1/groups: list, describe and delete consumer groups, and read their lag.

import type { AssignedTopic, GroupDescription, GroupEvent } from "@varve/client";
import { rebalanceNotes } from "@varve/client/tooling";
import { redriveProgressSuffix } from "@varve/model";
import {
  array,
  boolean,
  type Group,
  type GroupRow,
  groupLagSchema,
  groupParams,
  groupRowSchema,
  groupSchema,
  noContent,
  object,
  orderedListFields,
  pageFields,
  responses,
} from "@varve/rest-api";
import { withLag } from "../admin/group-rows.ts";
import { listRowsMax } from "../admin/limits.ts";
import { measuredPageOf } from "../admin/listing.ts";
import type { App } from "../context.ts";

const tags = ["groups"];

export function groupRoutes(app: App): void {
  app.get(
    "/v1/groups",
    {
      schema: {
        operationId: "listGroups",
        summary: "List consumer groups with their lag, by id unless sorted otherwise",
        tags,
        querystring: object(
          {},
          {
            ...orderedListFields(listRowsMax, ["lag"]),
            internal: boolean("Includes the groups that hold the progress of redrives.", { default: true }),
          },
        ),
        response: responses({ 200: object({ groups: array(groupRowSchema), ...pageFields }) }),
      },
    },
    async ({ caller, query }) => {
      const { admin } = await caller.client();
      const all = await admin.groups.list({ signal: caller.signal });
      const shown = all.filter(({ groupId }) => query.internal || !groupId.endsWith(redriveProgressSuffix));
      const rank = query.sort === "lag" ? ({ lag }: GroupRow) => lag : undefined;
      const { rows, ...page } = await measuredPageOf(
        shown,
        query,
        (listed) => withLag(caller, listed, query.lastKnown),
        rank,
      );
      return { groups: rows, ...page };
    },
  );

  app.get(
    "/v1/groups/:group",
    {
      schema: {
        operationId: "describeGroup",
        summary: "Describe a group's members, recent rebalances, joins and seeks",
        tags,
        params: groupParams,
        response: responses({ 200: groupSchema }),
      },
    },
    async ({ caller, params }) => {
      const { groups } = (await caller.client()).admin;
      const group = await groups.describe(params.group, { signal: caller.signal });
      return describe(group, await groups.history(params.group, { signal: caller.signal }));
    },
  );

  app.get(
    "/v1/groups/:group/lag",
    {
      schema: {
        operationId: "getGroupLag",
        summary: "Read a group's committed offset and lag in each partition",
        tags,
        params: groupParams,
        response: responses({ 200: groupLagSchema }),
      },
    },
    async ({ caller, params }) => {
      const { admin } = await caller.client();
      const { held: _inNotes, ...measured } = await admin.groups.lag(params.group, { signal: caller.signal });
      const partitions = measured.partitions.map(
        ({ topic, partition, start, end, pendingEnd, committed = null, lag, memberId = null }) => ({
          topic,
          partition,
          startOffset: start,
          endOffset: end,
          pendingEnd,
          committed,
          lag,
          memberId,
        }),
      );
      return { ...measured, partitions };
    },
  );

  app.delete(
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

function describe(group: GroupDescription, history: readonly GroupEvent[]): Group {
  const { groupId, state, groupEpoch, assignor, classicProtocolType, rebalances, pipeline, deadLetterTopic } = group;
  const named = (topics: readonly AssignedTopic[]) =>
    topics.map(({ topicName, partitions }) => ({ topic: topicName, partitions }));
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
  return {
    groupId,
    state,
    groupEpoch,
    assignor,
    protocol,
    members,
    rebalances,
    history: history.slice(-20),
    notes: rebalanceNotes(group),
    pipeline,
    deadLetterTopic,
    waits: group.waits,
  };
}
