// The topics and group settings that hold queues. This is a stored format: docs/formats/amqp-queues.md.

import type { ConsumerRecord, TopicSpec } from "@varve/client";
import { type FoundGroup, transientTopicConfig } from "@varve/gateway";
import {
  amqpCommonTopics,
  amqpHeaderPrefix,
  invariant,
  type QueueConfigKey,
  queueConfigTable,
  topicConfigTable,
} from "@varve/model";
import { queueBatchBytesMax } from "../../limits.ts";
import type { Queue, StreamRules } from "../../topology/contract.ts";

type TopicConfig = NonNullable<TopicSpec["config"]>;
type Settings = { readonly [Key in QueueConfigKey]?: string };

export const sharedTopic: string = amqpCommonTopics.temporary;
/**
 * The header that lists a record's queues in the topic that temporary queues share: their ids, separated by
 * commas.
 */
export const sharedQueueHeader: string = `${amqpHeaderPrefix}queue`;
export const stagingTopic: string = amqpCommonTopics.deadLetters;
/**
 * The topic in which dead letters wait for a retry, because a target queue could not store them yet. It has the
 * same settings as the topic of new dead letters (`stagingTopic`).
 */
export const waitingTopic: string = amqpCommonTopics.waitingLetters;

/**
 * The settings of a queue's topic. Whatever the cluster's defaults are, it accepts records without a key and
 * keeps unfinished messages.
 */
export const queueTopicConfig: TopicConfig = {
  "max.message.bytes": queueBatchBytesMax,
  "cleanup.policy": "delete",
  "retention.strict": "false",
};
/** The settings of a topic that many queues share, whose finished records are of no use. */
export const commonTopicConfig: TopicConfig = { ...queueTopicConfig, ...transientTopicConfig };
export const stagingTopicConfig: TopicConfig = {
  ...commonTopicConfig,
  "max.message.bytes": topicConfigTable["max.message.bytes"].max,
};

/** Returns the topic settings of a stream queue. A stream keeps its messages until its own limits remove them. */
export function streamTopicConfigOf({ maxAgeMs, maxBytes, segmentBytes }: StreamRules): TopicConfig {
  const { min, max } = topicConfigTable["segment.bytes"];
  return {
    ...queueTopicConfig,
    "retention.ms": maxAgeMs ?? -1,
    ...(maxBytes !== undefined && { "retention.bytes": maxBytes }),
    ...(segmentBytes !== undefined && { "segment.bytes": Math.min(Math.max(segmentBytes, min), max) }),
  };
}

/**
 * The lock duration of a queue's messages, which is how long a failed node's deliveries wait before they are
 * requeued.
 */
export const messageLockMs = 8_000;
/** The most unacknowledged messages of a queue, per partition. */
export const unackedMessagesMax = 100_000;

export const baseSettings: Settings = {
  "share.record.lock.duration.ms": String(messageLockMs),
  "share.partition.max.record.locks": String(unackedMessagesMax),
  "share.delivery.count.limit": "-1",
  "share.retry.backoff.ms": "0",
  "share.expired.dead.letter": "false",
  "share.retention.strict": "false",
  "errors.deadletterqueue.topic.name": "",
};

export interface GroupPlace {
  readonly topic: string;
  readonly groupId: string;
  readonly isShared: boolean;
}

export function placeOf({ storage }: Queue): GroupPlace {
  invariant(storage.kind !== "exclusive", "an exclusive queue has no share group");
  const isShared = storage.kind === "shared";
  return { topic: isShared ? sharedTopic : storage.topic, groupId: storage.groupId, isShared };
}

export function readsLists({ storage }: Queue): boolean {
  return storage.kind === "shared" && storage.readsLists === true;
}

/** Whether a record of the topic that temporary queues share, or that record's dead letter, is for the given queue. */
export function namesQueue(record: ConsumerRecord, { id }: Queue): boolean {
  return record.header(sharedQueueHeader)?.includes(id) === true;
}

export function settingsOf(queue: Queue): Settings {
  const test = readsLists(queue) ? "lists" : "equals";
  const filter = placeOf(queue).isShared ? JSON.stringify({ header: sharedQueueHeader, [test]: queue.id }) : "";
  return {
    ...baseSettings,
    "share.owner": queue.id,
    "share.order": "key",
    "share.filter": filter,
    ...requestedSettingsOf(queue),
    ...limitSettingsOf(queue),
  };
}

/** Returns only the share group settings that the queue's arguments ask for, without the gateway's defaults. */
export function requestedSettingsOf(queue: Queue): Settings {
  return {
    ...(queue.rules.deadLetterExchange !== undefined && {
      "errors.deadletterqueue.topic.name": stagingTopic,
      "share.expired.dead.letter": "true",
    }),
    ...(!queue.rules.isLimitByDefault && limitSettingsOf(queue)),
  };
}

function limitSettingsOf({ rules: { deliveryLimit } }: Queue): Settings {
  const { max } = queueConfigTable["share.delivery.count.limit"];
  // The argument counts redeliveries.
  return deliveryLimit === undefined ? {} : { "share.delivery.count.limit": String(Math.min(deliveryLimit + 1, max)) };
}

/** Whether an SDK worker or an operator made the group, whose settings a declaration must leave alone. */
export function isForeign({ config, hasSettings }: FoundGroup): boolean {
  const key = "share.partition.max.record.locks";
  return (
    hasSettings && !(config[key] === baseSettings[key] && Object.keys(baseSettings).every((name) => name in config))
  );
}
