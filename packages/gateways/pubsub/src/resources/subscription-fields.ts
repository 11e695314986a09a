// Converts between a `Subscription` message, the stored attributes and the share group's settings.

import type { GroupSettings } from "@varve/gateway";
import { invalidArgument, unimplemented } from "../errors.ts";
import { parseFilter } from "../filter.ts";
import {
  ackDeadlineSecondsDefault,
  ackDeadlineSecondsMax,
  backoffMsMax,
  deliveryAttemptsDefault,
  deliveryAttemptsMax,
  retentionMsDefault,
} from "../limits.ts";
import { labelMap, parseLabels, parseRetention, requireDuration, requireRange } from "../names.ts";
import * as messages from "../wire/messages.ts";
import type { Decoded } from "../wire/schema.ts";
import type { PushSettings, Subscription, SubscriptionAttributes, Topic, TopicLink } from "./registries.ts";
import { topicNameOf } from "./topics.ts";

export type SubscriptionMessage = Decoded<typeof messages.subscription>;
export type PushMessage = Decoded<typeof messages.pushConfig>;

export const mutableSubscriptionFields: readonly (keyof SubscriptionMessage)[] = [
  "pushConfig",
  "ackDeadlineSeconds",
  "retainAckedMessages",
  "messageRetentionDuration",
  "labels",
  "expirationPolicy",
  "deadLetterPolicy",
  "retryPolicy",
  "enableExactlyOnceDelivery",
  "bigqueryConfig",
  "cloudStorageConfig",
  "bigtableConfig",
  "messageTransforms",
];

const backoffMsDefault = 10_000;

/**
 * Parses those of a subscription's attributes that need no lookup.
 * @throws {StatusError}
 */
export function parseSubscription(
  message: SubscriptionMessage,
): Omit<SubscriptionAttributes, keyof TopicLink | "deadLetter" | "push"> {
  const { bigqueryConfig, cloudStorageConfig, bigtableConfig, expirationPolicy, retryPolicy, filter } = message;
  if (bigqueryConfig?.table || cloudStorageConfig?.bucket || bigtableConfig?.table)
    throw unimplemented("export subscriptions");
  if (message.messageTransforms) throw unimplemented("message transforms");
  if (message.enableExactlyOnceDelivery && message.pushConfig?.pushEndpoint)
    throw invalidArgument("a push subscription cannot have exactly-once delivery");
  if (filter.trim() !== "") parseFilter(filter);
  const ackDeadlineSeconds = message.ackDeadlineSeconds || ackDeadlineSecondsDefault;
  const ttlMs = expirationPolicy?.ttl;
  return {
    labels: parseLabels(message.labels),
    ackDeadlineSeconds: requireRange("ack_deadline_seconds", ackDeadlineSeconds, 1, ackDeadlineSecondsMax),
    retainsAcked: message.retainAckedMessages,
    retentionMs: parseRetention(message.messageRetentionDuration || retentionMsDefault),
    isOrdered: message.enableMessageOrdering,
    isExactlyOnce: message.enableExactlyOnceDelivery,
    isDetached: message.detached,
    filter: filter.trim() === "" ? "" : filter,
    expiration: expirationPolicy && { ttlMs: ttlMs && requireDuration("ttl", ttlMs, 0, Number.MAX_SAFE_INTEGER) },
    retry: retryPolicy && parseRetry(retryPolicy),
  };
}

function parseRetry(policy: NonNullable<SubscriptionMessage["retryPolicy"]>): SubscriptionAttributes["retry"] {
  const maxMs = requireDuration("maximum_backoff", policy.maximumBackoff ?? backoffMsMax, 0, backoffMsMax);
  const minMs = policy.minimumBackoff ?? Math.min(backoffMsDefault, maxMs);
  return { backoffMsMin: requireDuration("minimum_backoff", minMs, 0, maxMs), backoffMsMax: maxMs };
}

export function parseAttempts(attempts: number): number {
  return requireRange("max_delivery_attempts", attempts || deliveryAttemptsDefault, 1, deliveryAttemptsMax);
}

export function payloadOf({ noWrapper }: PushMessage): PushSettings["payload"] {
  if (noWrapper === undefined) return "wrapped";
  return noWrapper.writeMetadata ? "bare-with-metadata" : "bare";
}

export function groupSettings(attributes: SubscriptionAttributes): GroupSettings {
  const { isOrdered, isDetached, filter, retry, deadLetter } = attributes;
  return {
    ...(isOrdered && { "share.order": "key" }),
    ...(isDetached && { "share.retention.strict": "true" }),
    ...(filter !== "" && { "share.filter": JSON.stringify(parseFilter(filter)) }),
    ...(retry && {
      "share.retry.backoff.ms": String(retry.backoffMsMin),
      "share.retry.backoff.max.ms": String(retry.backoffMsMax),
    }),
    ...(deadLetter && {
      "share.delivery.count.limit": String(deadLetter.attempts),
      "errors.deadletterqueue.topic.name": deadLetter.topic,
    }),
  };
}

/**
 * Converts a stored subscription to its API message.
 * @param topic undefined if it was deleted.
 */
export function subscriptionMessage({ name, attributes }: Subscription, topic: Topic | undefined): SubscriptionMessage {
  const { expiration, retry, deadLetter, push } = attributes;
  const isBare = push !== undefined && push.payload !== "wrapped";
  return {
    name,
    topic: topicNameOf(topic),
    pushConfig: {
      pushEndpoint: push?.endpoint ?? "",
      attributes: labelMap(push?.attributes ?? {}),
      oidcToken: false,
      pubsubWrapper: push?.payload === "wrapped",
      noWrapper: isBare ? { writeMetadata: push.payload === "bare-with-metadata" } : undefined,
    },
    ackDeadlineSeconds: attributes.ackDeadlineSeconds,
    retainAckedMessages: attributes.retainsAcked,
    messageRetentionDuration: attributes.retentionMs,
    labels: labelMap(attributes.labels),
    enableMessageOrdering: attributes.isOrdered,
    expirationPolicy: expiration && { ttl: expiration.ttlMs },
    filter: attributes.filter,
    deadLetterPolicy: deadLetter && { deadLetterTopic: deadLetter.topicName, maxDeliveryAttempts: deadLetter.attempts },
    retryPolicy: retry && { minimumBackoff: retry.backoffMsMin, maximumBackoff: retry.backoffMsMax },
    detached: attributes.isDetached,
    enableExactlyOnceDelivery: attributes.isExactlyOnce,
    topicMessageRetentionDuration: topic?.attributes.retentionMs,
    state: messages.activeState,
    bigqueryConfig: undefined,
    cloudStorageConfig: undefined,
    bigtableConfig: undefined,
    messageTransforms: false,
    tags: false,
  };
}
