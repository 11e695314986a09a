// Exports what a group has subscribed to, and adds that to a copy of the group in this or another cluster.
// With offsets alone, the copy would start added partitions and new topics at its `from` option, and skip records.

import type { GroupHistory } from "@varve/api";
import { validateTopicName } from "@varve/model";
import { groupTopicsMax } from "../limits.ts";
import type { GroupRecord, GroupTopic } from "../records/record.ts";
import { type Group, hasClassicMembers } from "../state.ts";
import type { DecisionContext } from "./context.ts";
import { isSubscribed, nextTopics } from "./subscribed-topics.ts";

/**
 * The fraction of the offset retention after which a repeated copy of a group refreshes a topic's last-subscribed
 * time, so that the topic's entry lasts as long as the offsets.
 */
const renewalShare = 0.1;

/**
 * A group's subscription history, for copying it. It lists the topics as a member that joined now would find them,
 * so also those that are newer than the last member.
 */
export function historyOf(group: Group | undefined, context: DecisionContext): GroupHistory {
  if (group === undefined) return { topics: [], topicPattern: undefined };
  const members = [...group.members.values()];
  const topicPattern =
    members.find((one) => one.topicPattern !== undefined)?.topicPattern ?? group.metadata?.lastPattern;
  const topicNames = Array.from(group.topics.values(), ({ topicName }) => topicName);
  const topics = nextTopics(group, [...members, { topicNames, topicPattern }], context)
    .filter((topic) => isSubscribed(topic) || context.topics.named(topic.topicName) === undefined)
    .map((topic) => ({
      topicId: topic.topicId,
      topicName: topic.topicName,
      firstAddedPartition: isSubscribed(topic) ? topic.firstAddedPartition : 0,
    }));
  return { topics, topicPattern };
}

/**
 * Returns the records that merge another group's subscription history into this group's. Where both know a topic,
 * the entry that skips fewer records wins. A repeat writes nothing.
 * @throws {ClusterError} INVALID_TOPIC_EXCEPTION, INVALID_REGULAR_EXPRESSION
 */
export function addHistory(group: Group, history: GroupHistory, context: DecisionContext): GroupRecord[] {
  const { groupId, metadata } = group;
  const { topicPattern } = history;
  // A pattern that does not compile would fail every later join.
  context.topics.resolve({ topicNames: [], topicPattern });
  if (hasClassicMembers(group)) return [];
  const changed = history.topics.flatMap((topic) => changedTopic(group, topic, context) ?? []);
  const records: GroupRecord[] = [];
  if (changed.length > 0) {
    const topics = new Map([...group.topics.values(), ...changed].map((topic) => [topic.topicId, topic]));
    records.push({ kind: "topics", groupId, value: [...topics.values()].slice(0, groupTopicsMax) });
  }
  if (topicPattern !== undefined && topicPattern !== metadata?.lastPattern && group.members.size === 0)
    records.push({
      kind: "group",
      groupId,
      value: { epoch: 0, rebalances: [], ...metadata, lastPattern: topicPattern },
    });
  return records;
}

/**
 * Returns the group's new entry for a topic from another group's subscription history, or undefined if nothing
 * changes.
 */
function changedTopic(
  group: Group,
  { topicId, topicName, firstAddedPartition }: GroupHistory["topics"][number],
  { topics, nowMs, offsetsRetentionMs }: DecisionContext,
): GroupTopic | undefined {
  validateTopicName(topicName);
  const image = topics.get(topicId);
  if (image !== undefined && image.name !== topicName) return undefined;
  const known = group.topics.get(topicId);
  if (known === undefined) {
    const partitionCount = image?.partitions.size ?? 0;
    return { topicId, topicName, partitionCount, firstAddedPartition, unsubscribedAtMs: nowMs };
  }
  const isAging = nowMs - (known.unsubscribedAtMs ?? nowMs) > renewalShare * offsetsRetentionMs;
  if (!isAging && known.firstAddedPartition <= firstAddedPartition) return undefined;
  return {
    ...known,
    firstAddedPartition: Math.min(known.firstAddedPartition, firstAddedPartition),
    unsubscribedAtMs: isSubscribed(known) ? undefined : nowMs,
  };
}
