// The permission that each queue operation needs. A share group is a `group` resource (KIP-932).

import { type BrokerQueueApi, type QueueDescription, type QueueSummary, unknownTopicName } from "@varve/api";
import {
  type AclOperation,
  clusterResource,
  ignoring,
  type PartitionId,
  type QueueConfigKey,
  throwIfFailed,
} from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import { auditOne, describeSettings } from "./batches.ts";
import { guardDeliveries } from "./deliveries.ts";
import { guardJobs } from "./jobs.ts";
import type { TopicAccess } from "./topic-access.ts";
import { visiblePage } from "./visible-page.ts";
import { withVisibleWaits } from "./waits.ts";

const deadLetterTopicKey: QueueConfigKey = "errors.deadletterqueue.topic.name";

export function guardQueues(queues: BrokerQueueApi, caller: Caller, topics: TopicAccess): BrokerQueueApi {
  const requireGroup = (operation: AclOperation, name: string) => caller.require(operation, { type: "group", name });
  const isListed = ({ groupId: name }: QueueSummary) =>
    caller.allows("describe", clusterResource) || caller.allows("describe", { type: "group", name });
  const withVisibleSettings = (queue: QueueSummary) =>
    caller.allows("describe", { type: "group", name: queue.groupId })
      ? queue
      : { ...queue, deadLetterTopic: undefined };
  const placeOf = (groupId: string, { topicId, partition }: PartitionId) =>
    `${groupId}: ${topics.nameOf(topicId) ?? topicId}-${partition}`;

  async function requireReader(groupId: string, id: PartitionId, signal: AbortSignal): Promise<void> {
    requireGroup("read", groupId);
    await topics.learn([id], signal);
    throwIfFailed(topics.check("read", id));
  }

  /**
   * Requires the permissions for choosing a dead-letter topic. The broker copies records there with its own
   * authority, so the caller needs the access that the copy would.
   */
  async function requireCopier(groupId: string, deadLetterTopic: string, signal: AbortSignal): Promise<void> {
    caller.require("write", { type: "topic", name: deadLetterTopic });
    await requireReaderOfTopics(groupId, signal);
  }

  async function requireReaderOfTopics(groupId: string, signal: AbortSignal): Promise<void> {
    if (caller.isUnrestricted) return;
    const queue = await queues.describeQueue(groupId, signal).catch(ignoring("GROUP_ID_NOT_FOUND"));
    const sources = queue?.partitions.map(({ id }) => id) ?? [];
    await topics.learn(sources, signal);
    for (const id of sources) throwIfFailed(topics.check("read", id));
  }

  return {
    ...guardJobs(queues, caller, topics),
    ...guardDeliveries(queues, caller, topics),
    async awaitRevocation(request, signal) {
      requireGroup("read", request.groupId);
      return queues.awaitRevocation(request, signal);
    },
    releaseMember(groupId, memberId) {
      if (caller.allows("read", { type: "group", name: groupId })) queues.releaseMember(groupId, memberId);
    },
    async queueHeartbeat(request, signal) {
      requireGroup("read", request.groupId);
      for (const name of request.topicNames) caller.require("describe", { type: "topic", name });
      const response = await queues.queueHeartbeat(request, signal);
      return { ...response, assignment: response.assignment.filter(({ topicId }) => topics.isIdVisible(topicId)) };
    },
    async peekQueue(groupId, id, from, limit, signal) {
      await requireReader(groupId, id, signal);
      return queues.peekQueue(groupId, id, from, limit, signal);
    },
    async listJobs(query, signal) {
      await requireReader(query.groupId, query.id, signal);
      return queues.listJobs(query, signal);
    },
    async changeJobs(request, signal) {
      const { groupId, id, action, offsets } = request;
      await requireReader(groupId, id, signal);
      const target = `${placeOf(groupId, id)} ${action} ${offsets.length} from ${offsets[0]}`;
      return auditOne(caller, "change-jobs", target, queues.changeJobs(request, signal));
    },
    async purgeJobs(request, signal) {
      await requireReader(request.groupId, request.id, signal);
      const target = `${placeOf(request.groupId, request.id)} ${request.states.join(", ")}`;
      return auditOne(caller, "purge-jobs", target, queues.purgeJobs(request, signal));
    },
    async prepareJobTopic(name, holdMs, signal) {
      caller.require(holdMs > 0 ? "write" : "describe", { type: "topic", name });
      return queues.prepareJobTopic(name, holdMs, signal);
    },
    async startQueue(groupId, id, from, ifOwner, signal) {
      await requireReader(groupId, id, signal);
      return queues.startQueue(groupId, id, from, ifOwner, signal);
    },
    async resetQueue(groupId, id, to, ifOwner, signal) {
      await requireReader(groupId, id, signal);
      const target = `${placeOf(groupId, id)} to ${to}`;
      return auditOne(caller, "reset-queue", target, queues.resetQueue(groupId, id, to, ifOwner, signal));
    },

    async describeQueueConfig(groupId, signal) {
      if (!caller.isGranted("describe-configs", { type: "group", name: groupId })) requireGroup("describe", groupId);
      return queues.describeQueueConfig(groupId, signal);
    },
    async alterQueueConfig(request, signal) {
      const { groupId, set, unset, pauseKey, pauseMs } = request;
      // A worker can postpone each job of a key, so it may also pause the key for a time.
      const isTimedPause =
        pauseKey !== undefined && (pauseMs ?? 0) > 0 && set.has("share.paused.keys") && set.size + unset.length === 1;
      const group = { type: "group", name: groupId } as const;
      if (isTimedPause && !caller.allows("alter-configs", group) && caller.allows("read", group))
        await requireReaderOfTopics(groupId, signal);
      else requireGroup("alter-configs", groupId);
      const what = pauseKey === undefined ? describeSettings(request) : `${pauseMs === 0 ? "resume" : "pause"} a key`;
      const deadLetterTopic = request.set.get(deadLetterTopicKey)?.trim();
      if (deadLetterTopic) await requireCopier(request.groupId, deadLetterTopic, signal);
      const change = queues.alterQueueConfig(request, signal);
      return request.validateOnly ? change : auditOne(caller, "alter-queue-configs", `${groupId}: ${what}`, change);
    },

    listQueues: (after, signal) =>
      visiblePage(
        "queues",
        ({ groupId }) => groupId,
        isListed,
        after,
        async (from) => {
          const page = await queues.listQueues(from, signal);
          return { ...page, queues: page.queues.map(withVisibleSettings) };
        },
      ),
    listLocalQueues: async (signal) => (await queues.listLocalQueues(signal)).filter(isListed),
    async describeQueue(groupId, signal) {
      requireGroup("describe", groupId);
      const queue = await queues.describeQueue(groupId, signal);
      // A handler's error can quote the job.
      const mayRead = (name: string) =>
        caller.allows("read", { type: "group", name: groupId }) && caller.allows("read", { type: "topic", name });
      const redacted = (row: QueueDescription["partitions"][number]) =>
        row.status.kind === "failed" || mayRead(row.topicName)
          ? row
          : { ...row, status: { ...row.status, value: { ...row.status.value, lastError: "" } } };
      return {
        ...withVisibleWaits(queue, caller),
        members: queue.members.map((member) => ({
          ...member,
          topicNames: member.topicNames.filter((name) => topics.isVisible(name)),
        })),
        partitions: queue.partitions.filter(({ topicName }) => topics.isVisible(topicName)).map(redacted),
        deletedTopics: queue.deletedTopics.filter((name) => name === unknownTopicName || topics.isVisible(name)),
      };
    },
    async deleteQueue(groupId, topicIds, ifOwner, signal) {
      requireGroup("delete", groupId);
      const references = (topicIds ?? []).map((topicId) => ({ topicId }));
      await topics.learn(references, signal);
      for (const topic of references) throwIfFailed(topics.check("read", topic));
      const target =
        topicIds === undefined ? groupId : `${groupId}: ${topicIds.map((id) => topics.nameOf(id) ?? id).join(", ")}`;
      return auditOne(caller, "delete-queue", target, queues.deleteQueue(groupId, topicIds, ifOwner, signal));
    },
  };
}
