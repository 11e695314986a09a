// GET /v1/topics/:topic/consumers: the groups and queues that read a topic.

import { responses, topicConsumersSchema, topicParams } from "@varve/rest-api";
import { measureEach } from "../admin/listing.ts";
import type { App } from "../context.ts";

const schema = {
  operationId: "listTopicConsumers",
  summary: "List the groups and queues that read a topic",
  tags: ["topics"],
  params: topicParams,
  response: responses({ 200: topicConsumersSchema }),
};

export function topicConsumersRoute(app: App): void {
  app.get("/v1/topics/:topic/consumers", { schema }, async ({ caller, params: { topic } }) => {
    const { admin } = await caller.client();
    const options = { signal: caller.signal };
    await admin.describeTopic(topic, options);
    /** The groups that the caller may describe, ordered so that those with the most members are measured first. */
    const candidates = <Row extends { groupId: string; memberCount: number }>(rows: readonly Row[]) =>
      rows
        .filter(({ groupId }) => caller.permissions.allows("describe", { type: "group", name: groupId }))
        .sort((a, b) => b.memberCount - a.memberCount);
    const [allGroups, allQueues] = await Promise.all([
      admin.groups.list(options).then(candidates),
      admin.queues.list(options).then(candidates),
    ]);
    const [groups, queues] = await Promise.all([
      measureEach(allGroups, caller.signal, async ({ groupId, state, memberCount }, signal) => {
        const all = await admin.groups.lag(groupId, { signal, findHeld: false });
        const read = all.partitions.filter((partition) => partition.topic === topic);
        const lag = read.reduce((sum, partition) => sum + partition.lag, 0);
        return read.length === 0 ? [] : [{ groupId, state, memberCount, lag }];
      }),
      measureEach(allQueues, caller.signal, async ({ groupId, memberCount }, signal) => {
        const all = await admin.queues.describe(groupId, { signal });
        const read = all.partitions.filter((partition) => partition.topic === topic);
        const isKnown = read.every(({ error }) => error === undefined);
        const depth = isKnown ? read.reduce((sum, { status }) => sum + (status?.depth ?? 0), 0) : null;
        return read.length === 0 ? [] : [{ groupId, memberCount, depth }];
      }),
    ]);
    return {
      groups: [...groups.values()].flat().sort(byId),
      queues: [...queues.values()].flat().sort(byId),
      unchecked: allGroups.length + allQueues.length - groups.size - queues.size,
    };
  });
}

function byId(a: { readonly groupId: string }, b: { readonly groupId: string }): number {
  return a.groupId < b.groupId ? -1 : 1;
}
