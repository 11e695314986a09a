// Tracks which topics a group subscribes to, and how they have changed since its last rebalance.

import type { TopicId } from "@varve/model";
import { groupTopicsMax } from "../limits.ts";
import type { GroupTopic } from "../records/record.ts";
import type { Group } from "../state.ts";
import type { Subscription } from "../topic-catalog.ts";
import type { DecisionContext } from "./context.ts";

const keys = new WeakMap<Subscription, string>();

/**
 * Returns a string that is equal for equal subscriptions. Most members of a group have the same subscription,
 * which is then resolved to topics only once.
 */
export function subscriptionKey(subscription: Subscription): string {
  if (!keys.has(subscription))
    keys.set(subscription, JSON.stringify([subscription.topicPattern, subscription.topicNames]));
  return keys.get(subscription)!;
}

export function topicIdsOf(members: Iterable<Subscription>, { topics }: DecisionContext): Set<TopicId> {
  const ids = new Set<TopicId>();
  for (const [settings] of Map.groupBy(members, subscriptionKey).values())
    for (const { topicId } of topics.resolve(settings!)) ids.add(topicId);
  return ids;
}

export function isSubscribed(topic: GroupTopic | undefined): boolean {
  return topic !== undefined && topic.unsubscribedAtMs === undefined;
}

/**
 * Returns the group's list of current and former topics after its membership changes to `members`. Unchanged
 * entries are the same objects.
 */
export function nextTopics(group: Group, members: Iterable<Subscription>, context: DecisionContext): GroupTopic[] {
  const wanted = topicIdsOf(members, context);
  const wantedBefore = topicIdsOf(
    [...group.members.values(), { topicNames: [], topicPattern: group.metadata?.lastPattern }],
    context,
  );
  const knownNames = new Set([...group.topics.values()].map((topic) => topic.topicName));
  const subscribed: GroupTopic[] = [];
  const unsubscribed: GroupTopic[] = [];
  for (const topicId of new Set([...group.topics.keys(), ...wanted])) {
    const image = context.topics.get(topicId);
    const known = group.topics.get(topicId);
    if (image === undefined || !wanted.has(topicId)) {
      // A deleted topic stays too, so that its name identifies a recreated one.
      unsubscribed.push(isSubscribed(known) ? { ...known!, unsubscribedAtMs: context.nowMs } : known!);
      continue;
    }
    const partitionCount = image.partitions.size;
    if (known === undefined) {
      // A topic that an earlier subscription covers must have been created after it.
      const firstAddedPartition = wantedBefore.has(topicId) || knownNames.has(image.name) ? 0 : partitionCount;
      subscribed.push({
        topicId,
        topicName: image.name,
        partitionCount,
        firstAddedPartition,
        unsubscribedAtMs: undefined,
      });
    } else {
      const isCurrent = isSubscribed(known) && known.partitionCount === partitionCount;
      subscribed.push(isCurrent ? known : { ...known, partitionCount, unsubscribedAtMs: undefined });
    }
  }
  return [...subscribed, ...unsubscribed].slice(0, groupTopicsMax);
}

/** Describes each subscribed topic that was created, extended or deleted, in one phrase per topic. */
export function topicChanges(group: Group, context: DecisionContext): string[] {
  const changes: string[] = [];
  for (const topic of group.topics.values()) {
    if (isSubscribed(topic) && context.topics.get(topic.topicId) === undefined)
      changes.push(`topic ${topic.topicName} was deleted`);
  }
  const next = nextTopics(group, group.members.values(), context).filter(isSubscribed);
  for (const topic of next) {
    const known = group.topics.get(topic.topicId);
    if (known === undefined) changes.push(`topic ${topic.topicName} was created`);
    else if (known !== topic) changes.push(`topic ${topic.topicName} now has ${topic.partitionCount} partitions`);
  }
  if (changes.length > 0 && next.length === groupTopicsMax) {
    changes.unshift(`the group has reached its limit of ${groupTopicsMax} topics and will not be assigned more`);
  }
  return changes;
}
