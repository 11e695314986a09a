// What the gateway stores about topics, subscriptions, snapshots and schemas. Format: docs/formats/pubsub.md.

import type { CatalogTable } from "@varve/api";
import type { BusCaller, Gateway, JsonTable, Named, NamedRegistry, ProtocolContext } from "@varve/gateway";
import { allPermissions, type Principal, unlimited } from "@varve/security";
import { resourcesMax } from "../limits.ts";
import { groupNameOf, type Labels, parseName } from "../names.ts";
import type { binding } from "../wire/iam-messages.ts";
import type { Decoded } from "../wire/schema.ts";
import type { Encoding, Revision } from "./schema-revisions.ts";

export interface StoredPolicy {
  /** The number of changes to the IAM policy, which serves as its etag. */
  readonly revision: number;
  readonly bindings: readonly Decoded<typeof binding>[];
}

export interface WithPolicy {
  /** The resource's IAM policy. It is stored and returned, but has no effect. */
  readonly policy?: StoredPolicy | undefined;
}

export interface StoredSchema extends WithPolicy {
  /** The schema's revisions, the latest first. Never empty. */
  readonly revisions: readonly Revision[];
}

export interface SchemaSettings {
  readonly schema: string;
  readonly encoding: Encoding;
  /** The oldest schema revision that messages may match. Like `lastRevisionId`, it is empty for no bound. */
  readonly firstRevisionId: string;
  readonly lastRevisionId: string;
}

export interface TopicAttributes extends WithPolicy {
  readonly schemaSettings?: SchemaSettings | undefined;
  readonly labels: Labels;
  readonly retentionMs?: number | undefined;
  /**
   * The longest retention that any of the topic's subscriptions has needed, and so the least that its Varve topic
   * must have.
   */
  readonly retentionMsMin: number;
  /** The topic's message storage policy. It is stored and returned, but has no effect. */
  readonly storagePolicy?: { allowedPersistenceRegions: readonly string[]; enforceInTransit: boolean } | undefined;
  /**
   * Tells this Pub/Sub topic from a deleted one of the same name whose Varve topic it reuses: the Unix time at
   * which it was created again, or 0 if it never was.
   */
  readonly generation: number;
  /** Who deleted the topic. Set while its log is kept for its subscriptions and snapshots. */
  readonly deletedBy?: Principal | undefined;
  /**
   * Whether the Varve topic behind a deleted Pub/Sub topic is being deleted, so that no Pub/Sub topic may be
   * created on it.
   */
  readonly isPurging?: boolean | undefined;
}

/** A reference from a subscription or a snapshot to its Pub/Sub topic. */
export interface TopicLink {
  readonly topicName: string;
  readonly generation: number;
}

export interface PushSettings {
  readonly endpoint: string;
  readonly attributes: Labels;
  readonly payload: "wrapped" | "bare" | "bare-with-metadata";
  /** The caller that set the endpoint, whose permissions and quota apply. */
  readonly owner: Principal;
}

export interface SubscriptionAttributes extends TopicLink, WithPolicy {
  readonly labels: Labels;
  readonly ackDeadlineSeconds: number;
  readonly retainsAcked: boolean;
  readonly retentionMs: number;
  /** The Unix time of the last seek. */
  readonly soughtAtMs?: number | undefined;
  readonly isOrdered: boolean;
  readonly isExactlyOnce: boolean;
  readonly isDetached: boolean;
  readonly filter: string;
  /** The subscription's expiration policy. It is stored and returned, but has no effect. */
  readonly expiration?: { readonly ttlMs?: number | undefined } | undefined;
  readonly retry?: { readonly backoffMsMin: number; readonly backoffMsMax: number } | undefined;
  /** The subscription's dead-letter policy. `topic` is the dead-letter topic's name in Varve. */
  readonly deadLetter?: { readonly topicName: string; readonly topic: string; readonly attempts: number } | undefined;
  readonly push?: PushSettings | undefined;
}

export interface SnapshotAttributes extends TopicLink, WithPolicy {
  readonly labels: Labels;
  readonly expiresAtMs: number;
  readonly owner: Principal;
  /** For each partition, the offset below which every message was acked when the snapshot was created. */
  readonly offsets: readonly number[];
  /** The ranges of messages at or after `offsets` that were already acked when the snapshot was created. */
  readonly acked: readonly OffsetRange[];
}

export type OffsetRange = readonly [partition: number, first: number, count: number];

export type Topic = Named<TopicAttributes>;
export type Subscription = Named<SubscriptionAttributes>;
export type Snapshot = Named<SnapshotAttributes>;

export interface Registries {
  readonly gateway: Gateway;
  readonly topics: NamedRegistry<TopicAttributes>;
  readonly subscriptions: NamedRegistry<SubscriptionAttributes>;
  readonly snapshots: NamedRegistry<SnapshotAttributes>;
  readonly schemas: JsonTable<StoredSchema>;
}

export interface Call {
  readonly caller: BusCaller;
  readonly signal: AbortSignal;
}

export function openRegistries({ gateway, catalog }: ProtocolContext): Registries {
  const named = gateway.named(catalog);
  const table = (name: string): CatalogTable => ({
    name: `pubsub.${name}`,
    shardBy: "table",
    // Each resource takes two keys.
    entriesMax: 2 * resourcesMax,
    bytesMax: 67_108_864,
  });
  return {
    gateway,
    topics: named.registry("pubsub", table("topics"), (name) => ({ topic: parseName(name, "topics").id })),
    subscriptions: named.registry("pubsub", table("subscriptions"), (name) => ({
      group: groupNameOf(name, "subscriptions"),
    })),
    snapshots: named.registry("pubsub", table("snapshots"), (name) => ({ group: groupNameOf(name, "snapshots") })),
    schemas: named.table({ ...table("schemas"), entriesMax: resourcesMax }),
  };
}

/**
 * Returns a caller without ACLs or quotas, for the gateway's own bookkeeping. Check the real caller's permission
 * for the whole operation first.
 */
export function unchecked(principal: Principal): BusCaller {
  const quotasOf = () => ({ produceQuota: unlimited, fetchQuota: unlimited });
  return { protocol: "pubsub", clientId: "", session: { principal, permissions: allPermissions, quotasOf } };
}

export function principalOf({ session }: BusCaller): Principal {
  const { user, mechanism, userId, host } = session.principal;
  return { user, mechanism, userId, host, protocol: "pubsub" };
}
