// The fixed limits on state that accumulates. A watched limit has a fill ratio and a health finding.

import type { AclResource } from "@varve/model";
import type { Holder } from "./state-memory.ts";

/** The fraction of any limit, or of the memory budget, from which health checks warn. */
export const limitWarningRatio = 0.8;

export interface StateLimit {
  /** What the limit counts, in the plural. */
  readonly counts: string;
  /** If the limit applies separately to each entity of some kind, that kind, such as "topic". */
  readonly per?: string;
  /** What happens at the limit. */
  readonly effect: string;
  readonly remedy: string;
  /** Set if the component with this limit reports its own kind of health finding, from `limitWarningRatio` on. */
  readonly hasOwnFinding?: true;
}

/**
 * Describes each fixed limit on accumulating state. The keys are the values of the metric label `limit`, and each
 * belongs to a row of the limits page.
 */
export const stateLimits = {
  producers: {
    counts: "entries of idempotent producers",
    effect: "the longest idle producer is evicted, and its retries are rejected",
    remedy: "reuse producers instead of creating new ones, or lower producer.id.expiration.ms",
  },
  "open-transactions": {
    counts: "open transactions",
    effect: "a transaction's first write to a partition is rejected",
    remedy: "end transactions sooner, or write to fewer partitions in each",
  },
  brokers: { counts: "brokers", effect: "new ones are rejected", remedy: "decommission the brokers that are gone" },
  topics: {
    counts: "topics",
    effect: "new ones are rejected",
    remedy: "delete unused topics with `varve topic rm`",
  },
  partitions: {
    counts: "partitions",
    effect: "new ones are rejected",
    remedy: "delete unused topics with `varve topic rm`",
  },
  replicas: {
    counts: "replicas",
    effect: "new partitions and moves are rejected",
    remedy: "delete unused topics with `varve topic rm`",
  },
  "deleted-topics": {
    counts: "deleted topics that await cleanup",
    effect: "new topics are rejected",
    remedy: "start or decommission the brokers that are down",
  },
  "group-settings": {
    counts: "groups with settings",
    effect: "settings for further groups are rejected",
    remedy: "remove the settings of unused groups",
  },
  users: { counts: "users", effect: "new ones are rejected", remedy: "delete unused users with `varve user rm`" },
  acls: {
    counts: "ACLs",
    effect: "new ones are rejected",
    remedy: "delete unused ACLs, or replace many with one for a prefix",
  },
  quotas: {
    counts: "quotas",
    effect: "new ones are rejected",
    remedy: "delete unused quotas, or replace many with a default",
  },
  "access-keys": { counts: "access keys", effect: "new ones are rejected", remedy: "delete unused access keys" },
  "transactional-ids": {
    counts: "transactional ids",
    effect: "a new id evicts the longest idle one, or is rejected",
    remedy: "reuse transactional ids, or lower transactional.id.expiration.ms",
  },
  "catalog-entries": {
    counts: "entries",
    effect: "new ones are rejected",
    remedy: "delete what the table holds, through the protocol that created it",
  },
  "catalog-bytes": {
    counts: "bytes of entries",
    effect: "new ones are rejected",
    remedy: "delete what the table holds, through the protocol that created it",
  },
  schedules: {
    counts: "schedules",
    effect: "new ones are rejected",
    remedy: "delete unused schedules with `varve schedule rm`",
  },
  "schedule-bytes": {
    counts: "bytes of schedules",
    effect: "new ones are rejected",
    remedy: "delete unused schedules with `varve schedule rm`",
  },
  "gateway-connections": {
    counts: "gateway connections",
    effect: "new ones are rejected",
    remedy: "raise gateway.connections and `ulimit -n`, or set a quota for connections",
    hasOwnFinding: true,
  },
  "kafka-connections": {
    counts: "Kafka connections",
    effect: "new ones are rejected",
    remedy: "raise connections and `ulimit -n`, or set a quota for connections",
    hasOwnFinding: true,
  },
  "subscription-bytes": {
    counts: "bytes of subscriptions",
    effect: "only users who hold little get more",
    remedy: "close unused subscriptions, or spread the clients over more nodes",
  },
  streams: {
    counts: "HTTP and gRPC subscriptions",
    effect: "only users who hold little get more",
    remedy: "close unused subscriptions, or spread the clients over more nodes",
  },
  "streamed-topics": {
    counts: "streamed topics",
    effect: "only users who hold little get more",
    remedy: "close unused subscriptions, or spread the clients over more nodes",
  },
  "stream-filters": {
    counts: "complex filters",
    effect: "only users who hold little get more",
    remedy: "close unused subscriptions, or spread the clients over more nodes",
  },
  "mqtt-session-bytes": {
    counts: "bytes of MQTT sessions",
    effect: "only users who hold little get more",
    remedy: "lower mqtt.session.expiry.max.ms, or raise mqtt.sessions.bytes",
  },
  "mqtt-reader-bytes": {
    counts: "bytes of readers for absent MQTT sessions",
    effect: "they take turns, and the retention of their topics waits for each turn",
    remedy: "lower mqtt.session.expiry.max.ms, free memory, or add memory or MQTT nodes",
  },
  "mqtt-retained-messages": {
    counts: "retained messages",
    effect: "only users who hold little get more",
    remedy: "publish empty retained messages to unused topics, or raise mqtt.retained.messages",
  },
  "mqtt-retained-bytes": {
    counts: "bytes of retained messages",
    effect: "only users who hold little get more",
    remedy: "publish empty retained messages to unused topics, or raise mqtt.retained.bytes",
  },
  "amqp-declarations": {
    counts: "exchanges, queues and bindings",
    effect: "new ones are rejected",
    remedy: "delete unused exchanges, queues and bindings; `varve amqp` lists them",
  },
  "amqp-declaration-bytes": {
    counts: "bytes of declarations",
    effect: "new ones are rejected",
    remedy: "delete unused exchanges, queues and bindings; `varve amqp` lists them",
  },
  "amqp-queues": {
    counts: "queues that are not exclusive",
    effect: "new ones are rejected",
    remedy: "delete unused exchanges, queues and bindings; `varve amqp` lists them",
  },
  "amqp-comparisons": {
    counts: "header, selector and inner '#' comparisons in bindings",
    effect: "new bindings with comparisons are rejected",
    remedy: "delete unused exchanges, queues and bindings; `varve amqp` lists them",
  },
  groups: {
    counts: "consumer groups",
    effect: "a new group evicts an unused or abandoned one, or is rejected",
    remedy: "delete unused groups with `varve group rm`, or set offsets.retention.minutes",
  },
  queues: {
    counts: "queues",
    effect: "a new queue is rejected",
    remedy: "delete unused queues with `varve queue prune`",
  },
  "queue-partitions": {
    counts: "queue partitions",
    effect: "no queue can start on another partition",
    remedy: "delete unused queues with `varve queue prune`",
  },
  "queue-state": {
    counts: "bytes of unfinished jobs",
    effect: "its large queues reject delayed jobs",
    remedy: "let workers finish the jobs, or drop them with `varve queue purge`",
  },
  "waiting-jobs": {
    counts: "blocked or delayed jobs",
    effect: "the queue rejects delayed jobs",
    remedy: "let workers finish the jobs, or drop them with `varve queue purge`",
  },
  "job-ids": {
    counts: "bytes of job ids and outcomes that cannot spill",
    effect: "outcomes are deleted early, and queues wait at their next job with an id",
    remedy: "let workers finish the jobs that have ids, or lower share.deduplication.window.ms",
  },
  "key-window": {
    counts: "deliveries in one window of the rate limit per key",
    effect: "its jobs wait",
    remedy: "shorten share.key.rate.limit.interval.ms, and lower share.key.rate.limit.jobs to match",
  },
  "topic-partitions": {
    counts: "partitions",
    per: "topic",
    effect: "no more can be added",
    remedy: "spread the records over several topics",
  },
  "user-access-keys": {
    counts: "access keys",
    per: "user",
    effect: "new ones are rejected",
    remedy: "delete the user's unused access keys",
  },
  "group-topics": {
    counts: "subscribed topics",
    per: "group",
    effect: "further subscriptions are rejected, and a pattern adds no more topics",
    remedy: "split the group, narrow its pattern, or delete unused topics",
  },
  "group-member-bytes": {
    counts: "bytes of member metadata",
    per: "classic group",
    effect: "members that join are rejected",
    remedy: "split the group, or subscribe its members to fewer topics",
  },
  "shared-subscriptions": {
    counts: "shared subscriptions",
    per: "user",
    effect: "new ones are rejected",
    remedy: "close the user's unused shared subscriptions, and end the sessions that hold them",
  },
  "amqp-policies": {
    counts: "policies",
    per: "virtual host",
    effect: "new ones are rejected",
    remedy: "delete unused policies, or replace many with one for a pattern",
  },
  "pubsub-schema-revisions": {
    counts: "revisions",
    per: "Pub/Sub schema",
    effect: "new ones are rejected",
    remedy: "delete old revisions of the schema",
  },
  "pubsub-schema-bytes": {
    counts: "bytes of revisions",
    per: "Pub/Sub schema",
    effect: "new ones are rejected",
    remedy: "delete old revisions of the schema",
  },
  "pulsar-schema-versions": {
    counts: "schema versions",
    per: "Pulsar topic",
    effect: "a producer with a new schema is rejected",
    remedy: "delete the topic's schema through the admin API, or move to a new topic",
  },
  "pulsar-schema-bytes": {
    counts: "bytes of schemas",
    per: "Pulsar topic",
    effect: "a producer with a new schema is rejected",
    remedy: "delete the topic's schema through the admin API, or move to a new topic",
  },
  "subject-versions": {
    counts: "schema versions",
    per: "subject",
    effect: "new ones are rejected",
    remedy: "erase old versions with `varve schema rm --permanent`",
  },
  "sns-subscriptions": {
    counts: "subscriptions",
    per: "SNS topic",
    effect: "new ones are rejected",
    remedy: "unsubscribe unused queues, or split the topic",
  },
  "sns-delayed-copies": {
    counts: "delayed SNS copies",
    effect: "the newest ones of the subscribers with the most are dead-lettered or dropped",
    remedy: "restore the queues of those subscriptions, or unsubscribe them",
  },
} as const;

export type StateLimitName = keyof typeof stateLimits;
export type PerEntityLimitName = {
  [Name in StateLimitName]: (typeof stateLimits)[Name] extends { readonly per: string } ? Name : never;
}[StateLimitName];

/** How much of a limit is used in one of the places to which it applies, such as a partition of an internal topic. */
export interface LimitUse {
  /** Where the limit applies, as health reports print it: "__consumer_offsets-3", "the cluster". */
  readonly place: string;
  readonly used: number;
  readonly max: number;
  /** What a caller must be allowed to describe to see `place`. */
  readonly resources?: readonly AclResource[];
  /**
   * Lists the entities that use the limit, in any order. Health checks iterate in steps, between which the state
   * may change.
   */
  holders?(): Iterable<Holder>;
}

export interface LimitWatcher {
  /**
   * Registers a limit for metrics and health checks. `read` runs at each scrape and health check, so it must only
   * read counters.
   */
  watch(limit: StateLimitName, read: () => Iterable<LimitUse>): void;
}

/** Builds the error message for a request that is rejected because `place` has reached a limit. */
export function limitMessage(limit: StateLimitName, place: string, max: number): string {
  const { counts, remedy }: StateLimit = stateLimits[limit];
  return `${place} is at its limit of ${max} ${counts}; ${remedy}`;
}
