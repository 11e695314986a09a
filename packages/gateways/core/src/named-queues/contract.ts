// Topics and queues that clients create by name, as SQS, Pub/Sub and Pulsar see them.
// Design: docs/decisions/0048-named-queues.md.
//
// Methods throw `ClusterError`, or the reason of their signal. A denial is TOPIC_AUTHORIZATION_FAILED or
// GROUP_AUTHORIZATION_FAILED. Data calls on something deleted throw UNKNOWN_TOPIC_OR_PARTITION.

import type { CatalogQuery, CatalogTable } from "@varve/api";
import type { TopicSpec } from "@varve/client";
import type { BusCaller } from "../bus/contract.ts";
import type { NamingProtocol, TopicRef } from "../topic-names.ts";
import type { GroupSettings, Named } from "./named-entity.ts";
import type { NamedPulls } from "./pull-contract.ts";
import type { NamedWrites } from "./write-contract.ts";

/**
 * Gives a gateway its cluster-wide storage: tables of JSON values, and registries of the queues and
 * topics that its clients create. Get it from `gateway.named(catalog)`, and open each table once, in
 * the protocol's `start`. Neither method waits or does I/O.
 */
export interface NamedResources {
  /** Opens a table of JSON values that need no topic or group, such as snapshots and schemas. */
  table<Value>(table: CatalogTable): JsonTable<Value>;
  /**
   * Returns the registry of one kind of resource that clients create by name, such as SQS queues.
   * @param table the key-value table that stores the registry, with up to three keys per resource. It
   *   must keep all keys in one partition (`shardBy: "table"`), and have no other writer.
   * @param wantedNames maps a resource's name to the topic and group that it would get, so that ACLs
   *   can be checked even if it does not exist. Omit it only if the protocol authorizes each call
   *   before the lookup.
   */
  registry<Attributes>(
    protocol: NamingProtocol,
    table: CatalogTable,
    wantedNames?: WantedNames,
  ): NamedRegistry<Attributes>;
}

/** Maps the name that a client uses to the topic and group names that the protocol would ask for when creating it. */
export type WantedNames = (name: string) => {
  readonly topic?: string | undefined;
  readonly group?: string | undefined;
};

export interface Row<Value> {
  readonly key: string;
  /** The row's parsed JSON. All readers share this object, so do not modify it. */
  readonly value: Value;
  readonly version: number;
}

export interface Listing<Item> {
  /** One page of results, ascending by key or name. Not empty if `more` is set. */
  readonly items: readonly Item[];
  readonly more: boolean;
}

/** A table of JSON values in the cluster's replicated key-value store. Its methods check no ACL. */
export interface JsonTable<Value> {
  /** Reads a row, or undefined if the key is absent. The read is linearizable. */
  get(key: string, signal: AbortSignal): Promise<Row<Value> | undefined>;
  /**
   * Reads a row from this node's cache of the table, which lags by about a round trip. A miss falls back to
   * `get`.
   */
  cached(key: string, signal: AbortSignal): Promise<Row<Value> | undefined>;
  /** Lists one page of rows in key order. The read is linearizable. */
  list(query: CatalogQuery, signal: AbortSignal): Promise<Listing<Row<Value>>>;
  /**
   * Writes a row if its version matches. The write is linearizable.
   * @param ifVersion 0 if the key must be absent, undefined for any version.
   * @returns undefined after a conflict.
   */
  put(key: string, value: Value, ifVersion: number | undefined, signal: AbortSignal): Promise<Row<Value> | undefined>;
  /**
   * Deletes a row, linearizably.
   * @returns false if `ifVersion` is set and the row has another version.
   */
  delete(key: string, ifVersion: number | undefined, signal: AbortSignal): Promise<boolean>;
  /** Reports each existing row, then each change of this node's cache of the table. The listener must not throw. */
  watch(listener: (key: string, row: Row<Value> | undefined) => void): Disposable;
}

export interface NewTopic {
  /**
   * The preferred topic name, which may be any text. A legal name is kept, and an existing topic of
   * that name is reused. The name is sanitized and gets a hash suffix if it is illegal or reserved, or
   * if its topic is compacted or belongs to another resource of the registry.
   */
  readonly name: string;
  /** The new topic's number of partitions; 1 by default. */
  readonly partitions?: number | undefined;
  /**
   * The new topic's settings, such as `max.message.bytes` and `retention.ms`. The default `cleanup.policy` is
   * `delete`.
   */
  readonly config: NonNullable<TopicSpec["config"]>;
}

export interface NewGroup {
  /**
   * The wanted group name, which may be any text. The group id is `<protocol>.<name>`, sanitized and with a
   * hash if necessary.
   */
  readonly name: string;
  /**
   * Where the new group starts in its topic. The offsets are fixed before `create` resolves. Partitions that
   * are added later are read from their start.
   */
  readonly from: "earliest" | "latest";
  /**
   * The new share group's settings. By default a group has no delivery limit, backoff or dead-letter topic,
   * and 120,000 locks per partition.
   */
  readonly settings: GroupSettings;
}

export interface NamedSpec<Attributes> {
  /**
   * The topic to create, or a reference to an existing topic. A referenced topic is only read, and is not
   * deleted with the named queue.
   */
  readonly topic: NewTopic | TopicRef;
  readonly group?: NewGroup | undefined;
  readonly attributes: Attributes;
}

export interface NamedChange<Attributes> {
  readonly attributes: Attributes;
  /** The share group's new settings, which replace all that were given before. */
  readonly settings?: GroupSettings | undefined;
  /**
   * Settings to merge into the topic's config. They are ignored if the named queue or topic uses a topic
   * that it did not create itself.
   */
  readonly config?: NewTopic["config"] | undefined;
}

/**
 * A kind of access to a named queue or topic. The table shows the ACL operations that each needs. A borrowed
 * topic belongs to another entry, as a subscription's does.
 *
 * | Access | On the topic | On the group |
 * |---|---|---|
 * | describe | describe | describe, if the topic is borrowed |
 * | write | write | |
 * | read | read | read |
 * | alter | alter-configs, unless it is borrowed | alter-configs |
 * | delete | delete, unless it is borrowed | delete |
 */
export type NamedAccess = "describe" | "write" | "read" | "alter" | "delete";

/**
 * A registry of the resources of one kind that clients create by name, such as all SQS queues. A name has 1 to
 * 1,000 characters and no NUL.
 */
export interface NamedRegistry<Attributes> extends NamedPulls, NamedWrites {
  /**
   * Looks up a queue or topic with a linearizable read. It checks no ACL: call `authorize` before showing the
   * result.
   */
  get(name: string, signal: AbortSignal): Promise<Named<Attributes> | undefined>;
  /**
   * Looks up a queue or topic in this node's cache, which lags by about a round trip. A miss falls back to
   * `get`. It checks no ACL.
   */
  cached(name: string, signal: AbortSignal): Promise<Named<Attributes> | undefined>;
  /**
   * Reports each existing queue or topic, and then each change; undefined means that it does not exist. It
   * checks no ACL, and the listener must not throw.
   */
  watch(listener: (name: string, entry: Named<Attributes> | undefined) => void): Disposable;
  /**
   * Lists the queues or topics that the caller may describe. The query's `prefix` and `after` apply to their
   * names.
   */
  list(caller: BusCaller, query: CatalogQuery, signal: AbortSignal): Promise<Listing<Named<Attributes>>>;
  /**
   * Throws, and audits the denial, unless the caller has this access to the named queue or topic. The
   * registry's other methods that take a caller do this themselves.
   */
  require(caller: BusCaller, access: NamedAccess, entry: Named<Attributes>): void;
  /**
   * Throws unless the caller has this access to a queue or topic that was just looked up by name. A caller that
   * may not describe the name gets the same denial whether or not `entry` exists, so that it cannot discover
   * names.
   */
  authorize(caller: BusCaller, access: NamedAccess, name: string, entry: Named<Attributes> | undefined): void;
  /** Whether the caller has this access to the named queue or topic. A denial is not audited. */
  allows(caller: BusCaller, access: NamedAccess, entry: Named<Attributes>): boolean;
  /**
   * Returns the id that marks a share group as this queue's, as stored in the group's `share.owner`
   * setting. Send it with acquire requests, so that they fail if the queue was deleted and created
   * again.
   */
  ownerOf(entry: Named<Attributes>): string;
  /** Whether the topic behind a named queue or topic still exists, according to this node's metadata. */
  hasTopic(entry: TopicRef): boolean;
  /**
   * Creates a named queue or topic. If it exists and the caller may describe it, it is returned
   * unchanged, or recreated if its underlying topic was deleted. If the call fails halfway, a repeat
   * completes it.
   *
   * The caller needs the ACL operation `create` for the topic, and also `describe` if that topic
   * exists. A share group needs `read` on the group and the topic, and `write` on its dead-letter
   * topic.
   * @throws {ClusterError} INVALID_CONFIG; INVALID_REQUEST for a bad name; POLICY_VIOLATION if the
   *   table is full, or if an application's own group has the id; UNKNOWN_TOPIC_OR_PARTITION for a
   *   deleted `TopicRef`.
   */
  create(
    caller: BusCaller,
    name: string,
    spec: NamedSpec<Attributes>,
    signal: AbortSignal,
  ): Promise<{ readonly entry: Named<Attributes>; readonly isNew: boolean }>;
  /**
   * Changes a named queue or topic. It needs "alter" access. A new dead-letter topic also needs `write` on
   * that topic, and `read` on the group's topics.
   * @param change computes the change, and is called again after a conflicting write. It may throw.
   * @returns undefined if there is no such entry.
   */
  update(
    caller: BusCaller,
    name: string,
    change: (current: Named<Attributes>) => NamedChange<Attributes>,
    signal: AbortSignal,
  ): Promise<Named<Attributes> | undefined>;
  /**
   * Deletes a named queue or topic with its share group. The underlying topic is deleted too, if a queue
   * created it and no other queue uses it. Close the node's own consumers of the group first. If the call
   * fails halfway, a repeat or a later `create` completes it.
   * @param ifId deletes the entry only if it has this id.
   * @returns false if there is no such entry.
   */
  delete(caller: BusCaller, name: string, signal: AbortSignal, ifId?: string): Promise<boolean>;
  /**
   * Recreates a named queue's share group if an operator has deleted it, or deletes the queue if its
   * topic is gone. It is meant for a protocol that acquires jobs itself, and checks no ACL.
   * @returns whether the queue still exists.
   */
  repair(name: string, signal: AbortSignal): Promise<boolean>;
}
