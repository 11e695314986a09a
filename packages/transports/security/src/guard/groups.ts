// The permission that each group operation needs. A topic pattern matches on the coordinator without
// regard to ACLs, so hidden topics are removed from every response that could name them.

import type {
  CommitOffsetsRequest,
  CoordinatorApi,
  GroupDescription,
  GroupHistory,
  GroupSummary,
  TopicPartitions,
} from "@varve/api";
import { type AclOperation, clusterResource, throwIfFailed } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import { auditEach, auditOne, runAllowed } from "./batches.ts";
import type { TopicAccess } from "./topic-access.ts";
import { visiblePage } from "./visible-page.ts";
import { guardWaits, withVisibleWaits } from "./waits.ts";

export function guardGroups(groups: CoordinatorApi, caller: Caller, topics: TopicAccess): CoordinatorApi {
  const requireGroup = (operation: AclOperation, name: string) => caller.require(operation, { type: "group", name });
  const isListed = ({ groupId: name }: { readonly groupId: string }) =>
    caller.allows("describe", clusterResource) || caller.allows("describe", { type: "group", name });
  const visible = <Topic extends TopicPartitions>(assigned: readonly Topic[]) =>
    assigned.filter(({ topicId }) => topics.isIdVisible(topicId));
  const isNameVisible = ({ topicName }: { readonly topicName: string }) => topics.isVisible(topicName);
  const visibleHistory = (history: GroupHistory) => ({ ...history, topics: history.topics.filter(isNameVisible) });
  const mayRead = ({ topicName: name }: { readonly topicName: string }) => topics.check("read", { name });

  function requireMember(groupId: string, topicNames: readonly string[] = []): void {
    requireGroup("read", groupId);
    for (const name of topicNames) caller.require("describe", { type: "topic", name });
  }

  async function commitAsAdmin(
    request: CommitOffsetsRequest,
    signal: AbortSignal,
  ): ReturnType<CoordinatorApi["commitOffsets"]> {
    await topics.learn(
      request.offsets.map(({ id }) => id),
      signal,
    );
    for (const { id } of request.offsets) throwIfFailed(topics.check("read", id));
    const history = request.history && visibleHistory(request.history);
    const committing = groups.commitOffsets({ ...request, history }, signal);
    // A group's start moves no offset, and is a part of joining.
    if (request.isStart) return committing;
    const moves = request.offsets.map(
      ({ id, offset }) => `${topics.nameOf(id.topicId) ?? id.topicId}-${id.partition}@${offset}`,
    );
    return auditOne(caller, "set-offsets", `${request.groupId}: ${moves.join(", ")}`, committing);
  }

  /**
   * Hides the statistics of a group's stream pipeline from a caller that may not see them. Describing the cluster
   * lists every group, but gives no right to the offsets that the statistics come from.
   */
  function withVisiblePipeline<Group extends GroupSummary | GroupDescription>(group: Group): Group {
    const { groupId: name, pipeline } = group;
    if (pipeline === undefined) return group;
    const isShown = caller.allows("describe", { type: "group", name }) && topics.isVisible(`${name}.changelog`);
    const inputs = pipeline.inputs.filter((input) => topics.isVisible(input));
    return { ...group, pipeline: isShown ? { ...pipeline, inputs } : undefined };
  }

  function withVisibleDeadLetters<Group extends GroupSummary | GroupDescription>(group: Group): Group {
    const { groupId: name, deadLetterTopic } = group;
    if (deadLetterTopic === undefined) return group;
    const isShown = caller.allows("describe", { type: "group", name }) && topics.isVisible(deadLetterTopic);
    return isShown ? group : { ...group, deadLetterTopic: undefined };
  }

  function withoutHiddenTopics(group: GroupDescription): GroupDescription {
    if (caller.isUnrestricted) return group;
    const members = group.members.map((member) => ({
      ...member,
      settings: { ...member.settings, topicNames: member.settings.topicNames.filter((name) => topics.isVisible(name)) },
      assigned: member.assigned.filter(isNameVisible),
      revoking: member.revoking.filter(isNameVisible),
      target: member.target.filter(isNameVisible),
    }));
    // The count of moved partitions includes hidden ones, and would show what a pattern matches.
    const rebalances = group.rebalances.flatMap((rebalance) => {
      if (rebalance.cause !== "topics-changed") return { ...rebalance, movedPartitions: 0 };
      const changes = rebalance.detail.split("; ").filter((change) => topics.isVisible(topicOfChange(change)));
      return changes.length === 0 ? [] : { ...rebalance, detail: changes.join("; "), movedPartitions: 0 };
    });
    return { ...withVisibleWaits(withVisibleDeadLetters(withVisiblePipeline(group)), caller), members, rebalances };
  }

  return {
    ...guardWaits(groups, caller),
    async findCoordinator(groupId, signal) {
      requireGroup("describe", groupId);
      return groups.findCoordinator(groupId, signal);
    },
    async heartbeat(request, signal) {
      requireMember(request.groupId, request.settings?.topicNames);
      const response = await groups.heartbeat(request, signal);
      return { ...response, assignment: response.assignment && visible(response.assignment) };
    },
    async consumerHeartbeat(request, connection) {
      requireMember(request.groupId, request.topicNames);
      const response = await groups.consumerHeartbeat(request, connection);
      return { ...response, assignment: response.assignment && visible(response.assignment) };
    },
    async joinGroup(request, signal) {
      requireMember(request.groupId);
      return groups.joinGroup(request, signal);
    },
    async syncGroup(request, signal) {
      requireMember(request.groupId);
      return groups.syncGroup({ ...request, isTopicVisible: (name) => topics.isVisible(name) }, signal);
    },
    async classicHeartbeat(sender) {
      requireMember(sender.groupId);
      return groups.classicHeartbeat(sender);
    },
    async leaveGroup(groupId, members) {
      requireMember(groupId);
      return groups.leaveGroup(groupId, members);
    },

    async commitOffsets(request, signal) {
      requireMember(request.groupId);
      if (request.member === undefined) return commitAsAdmin(request, signal);
      return runAllowed(
        request.offsets,
        ({ id }) => topics.check("read", id),
        (offsets) => groups.commitOffsets({ ...request, offsets }, signal),
      );
    },
    async withholdTopic(request, signal) {
      requireMember(request.groupId);
      await topics.learn([request], signal);
      throwIfFailed(topics.check("read", request));
      return groups.withholdTopic(request, signal);
    },
    async commitNamedOffsets(sender, offsets, signal, onOrdered) {
      requireMember(sender.groupId);
      return runAllowed(offsets, mayRead, (allowed) => groups.commitNamedOffsets(sender, allowed, signal, onOrdered));
    },
    async fetchOffsets(groupId, wanted, signal) {
      requireGroup("describe", groupId);
      // Leaving out an offset that was asked for would make a consumer reset its position.
      for (const { topicId } of wanted ?? [])
        if (!topics.isIdVisible(topicId)) throwIfFailed(topics.check("describe", { topicId }));
      return (await groups.fetchOffsets(groupId, wanted, signal)).filter(isNameVisible);
    },
    async exportGroup(groupId, signal) {
      requireGroup("describe", groupId);
      const { offsets, history } = await groups.exportGroup(groupId, signal);
      return { offsets: offsets.filter(isNameVisible), history: visibleHistory(history) };
    },
    async offsetHistory(groupId, signal) {
      requireGroup("describe", groupId);
      const entries = await groups.offsetHistory(groupId, signal);
      return entries.map((entry) => ({ ...entry, topics: entry.topics.filter(isNameVisible) }));
    },
    async fetchNamedOffsets(groupId, signal) {
      requireGroup("describe", groupId);
      return (await groups.fetchNamedOffsets(groupId, signal)).filter(isNameVisible);
    },
    async deleteOffsets(groupId, wanted, signal) {
      requireGroup("delete", groupId);
      await topics.learn(wanted, signal);
      for (const topic of wanted) throwIfFailed(topics.check("read", topic));
      return auditOne(caller, "delete-offsets", groupId, groups.deleteOffsets(groupId, wanted, signal));
    },
    async deleteNamedOffsets(groupId, partitions, signal) {
      requireGroup("delete", groupId);
      return runAllowed(partitions, mayRead, (allowed) => {
        const targets = allowed.map(({ topicName, partition }) => `${groupId}: ${topicName}-${partition}`);
        return auditEach(caller, "delete-offsets", targets, groups.deleteNamedOffsets(groupId, allowed, signal));
      });
    },

    listGroups: (partition, after, signal) =>
      visiblePage(
        "groups",
        (group: GroupSummary) => group.groupId,
        isListed,
        after,
        async (from) => {
          const page = await groups.listGroups(partition, from, signal);
          return { ...page, groups: page.groups.map(withVisiblePipeline).map(withVisibleDeadLetters) };
        },
      ),
    listLocalGroups: async () => (await groups.listLocalGroups()).filter(isListed),
    async describeGroup(groupId, signal) {
      requireGroup("describe", groupId);
      return withoutHiddenTopics(await groups.describeGroup(groupId, signal));
    },
    async describeAsClassic(groupId, signal) {
      requireGroup("describe", groupId);
      const described = await groups.describeAsClassic(groupId, signal);
      if (caller.isUnrestricted) return described;
      // A classic member's bytes are its own, but those of other members are encoded by the coordinator.
      const { classicProtocolType, members } = await groups.describeGroup(groupId, signal);
      const isShown = (memberId: string) =>
        members.some(
          (member) =>
            member.memberId === memberId &&
            [...member.assigned, ...member.revoking, ...member.target].every(isNameVisible),
        );
      if (classicProtocolType !== undefined) return described;
      const none = { metadata: new Uint8Array(0), assignment: new Uint8Array(0) };
      return {
        ...described,
        members: described.members.map((member) => (isShown(member.memberId) ? member : { ...member, ...none })),
      };
    },
    async deleteGroup(groupId, signal) {
      requireGroup("delete", groupId);
      return auditOne(caller, "delete-group", groupId, groups.deleteGroup(groupId, signal));
    },
  };
}

/** Extracts the topic from a change's text, which the coordinator words as "topic NAME …". */
function topicOfChange(change: string): string {
  return change.split(" ")[1] ?? "";
}
