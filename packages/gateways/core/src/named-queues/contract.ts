// Topics and queues that clients create by name, as SQS, Pub/Sub and Pulsar see them.
// Design: docs/decisions/0048-named-queues.md.
//
// Methods throw `ClusterError`, or the reason of their signal. A denial is TOPIC_AUTHORIZATION_FAILED or
// GROUP_AUTHORIZATION_FAILED. Data calls on something deleted throw UNKNOWN_TOPIC_OR_PARTITION.

import type { CatalogQuery, CatalogTable } from "@varve/api";
import type { ConsumerRecord, RecordField, TopicId, TopicSpec } from "@varve/client";
import type { ClusterError, QueueConfigKey } from "@varve/model";
import type { BusCaller, RecordPosition } from "../bus/contract.ts";
import type { Published, PublishFailure } from "../publishing/contract.ts";

/** `gateway.named(catalog)`. Call each method once per table, in the protocol's `start`. Neither waits or does I/O. */
export interface NamedResources {
  /** For values without storage of their own, such as snapshots and schemas. */
  table<Value>(table: CatalogTable): JsonTable<Value>;
  /**
   * @param table sharded by "table". Only the registry may write to it. An entry takes up to three keys.
   * @param wantedNames lets the registry deny calls on missing entries. Omit it only if the protocol authorizes
   * each call before it looks an entry up.
   */
  registry<Attributes>(
    protocol: NamingProtocol,
    table: CatalogTable,
    wantedNames?: WantedNames,
  ): NamedRegistry<Attributes>;
}

/** Gives the `NewTopic.name` and `NewGroup.name` with which the protocol creates the entry of this name. */
export type WantedNames = (name: string) => {
  readonly topic?: string | undefined;
  readonly group?: string | undefined;
};

export type NamingProtocol = "sqs" | "pubsub" | "pulsar";

export interface Row<Value> {
  readonly key: string;
  /** Shared: do not modify it. */
  readonly value: Value;
  readonly version: number;
}

export interface Listing<Item> {
  /** Ascending by key or name. Not empty if `more` is set. */
  readonly items: readonly Item[];
  readonly more: boolean;
}

/** A catalog table whose values are JSON. It checks no ACL. */
export interface JsonTable<Value> {
  /** Linearizable, as are `list`, `put` and `delete`. */
  get(key: string, signal: AbortSignal): Promise<Row<Value> | undefined>;
  /** From this node's copy, which the first call starts and which lags by about a round trip. A miss is a `get`. */
  cached(key: string, signal: AbortSignal): Promise<Row<Value> | undefined>;
  list(query: CatalogQuery, signal: AbortSignal): Promise<Listing<Row<Value>>>;
  /**
   * @param ifVersion 0 if the key must be absent, undefined for any version.
   * @returns undefined after a conflict.
   */
  put(key: string, value: Value, ifVersion: number | undefined, signal: AbortSignal): Promise<Row<Value> | undefined>;
  /** @returns false after a conflict. */
  delete(key: string, ifVersion: number | undefined, signal: AbortSignal): Promise<boolean>;
  /** Reports each existing row, then each change of this node's copy. The listener must not throw. */
  watch(listener: (key: string, row: Row<Value> | undefined) => void): Disposable;
}

export type GroupSettings = { readonly [Key in QueueConfigKey]?: string };

/** One incarnation of a topic. */
export interface TopicRef {
  readonly topic: string;
  readonly topicId: TopicId;
}

/** A topic (Pub/Sub, Pulsar), a share group on another's topic (a subscription), or both (an SQS queue). */
export interface Named<Attributes> extends TopicRef {
  readonly name: string;
  /** 16 hexadecimal digits, new for each creation. */
  readonly id: string;
  /** Unix ms, as is `updatedAtMs`. */
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  /** Undefined if it is only a topic. */
  readonly groupId: string | undefined;
  /** The protocol's own, as JSON. Shared: do not modify them. */
  readonly attributes: Attributes;
}

export interface NewTopic {
  /**
   * Any text. It is kept if it is a legal topic name that is neither reserved nor used by another entry of the
   * registry; an existing topic is then adopted as it is, unless it is compacted. Otherwise it is cleaned and gets a hash.
   */
  readonly name: string;
  /** 1 by default. */
  readonly partitions?: number | undefined;
  /** Such as `max.message.bytes` and `retention.ms`. The default `cleanup.policy` is `delete`. */
  readonly config: NonNullable<TopicSpec["config"]>;
}

export interface NewGroup {
  /** Any text. The group id is the protocol's name, a dot and this, cleaned and hashed like a topic's name. */
  readonly name: string;
  /** Fixed before `create` resolves. Partitions that are added later are read from their start. */
  readonly from: "earliest" | "latest";
  /** By default it has no delivery limit, backoff or dead-letter topic, and 120,000 locks per partition. */
  readonly settings: GroupSettings;
}

export interface NamedSpec<Attributes> {
  /** A `TopicRef`, such as another registry's entry, is only read, and never deleted. */
  readonly topic: NewTopic | TopicRef;
  readonly group?: NewGroup | undefined;
  readonly attributes: Attributes;
}

export interface NamedChange<Attributes> {
  readonly attributes: Attributes;
  /** Replace those that were given before. */
  readonly settings?: GroupSettings | undefined;
  /** Merged into the topic's config, unless the topic was adopted or is another's. */
  readonly config?: NewTopic["config"] | undefined;
}

/**
 * | Access | Topic | Group |
 * |---|---|---|
 * | describe | describe | describe, if the topic is another's |
 * | write | write | |
 * | read | read | read |
 * | alter | alter-configs, unless it is another's | alter-configs |
 * | delete | delete, unless it is another's | delete |
 */
export type NamedAccess = "describe" | "write" | "read" | "alter" | "delete";

/** The entries of one kind. A name has 1 to 1,000 characters and no NUL; any other is never found. */
export interface NamedRegistry<Attributes> extends NamedPulls, NamedWrites {
  /** Linearizable. It checks no ACL, nor do `cached` and `watch`: call `authorize` before showing the result. */
  get(name: string, signal: AbortSignal): Promise<Named<Attributes> | undefined>;
  /** For the data path; see `JsonTable.cached`. */
  cached(name: string, signal: AbortSignal): Promise<Named<Attributes> | undefined>;
  /** As `JsonTable.watch`. */
  watch(listener: (name: string, entry: Named<Attributes> | undefined) => void): Disposable;
  /** Those that the caller may describe. `prefix` and `after` are of names. */
  list(caller: BusCaller, query: CatalogQuery, signal: AbortSignal): Promise<Listing<Named<Attributes>>>;
  /** Throws an audited denial. The methods that take a caller check their access, and audit their changes. */
  require(caller: BusCaller, access: NamedAccess, entry: Named<Attributes>): void;
  /**
   * As `require`, for the result of a lookup. A caller that may not describe the name gets the same denial whether
   * or not it has an entry.
   */
  authorize(caller: BusCaller, access: NamedAccess, name: string, entry: Named<Attributes> | undefined): void;
  /** As `require`, without an audit or an error. */
  allows(caller: BusCaller, access: NamedAccess, entry: Named<Attributes>): boolean;
  /** The `share.owner` of the entry's group. A protocol that takes jobs itself passes it as `ifOwner`. */
  ownerOf(entry: Named<Attributes>): string;
  /** False once the entry's topic was deleted, as far as this node knows. */
  hasTopic(entry: TopicRef): boolean;
  /**
   * Returns the existing entry unchanged, if the caller may describe it. One whose own topic was deleted is replaced.
   * A topic needs `create`, as in `claimTopic`, and an adopted one also `describe`. A group needs `read` on it and
   * on the topic, and `write` on its dead-letter topic. If the call fails halfway, a repeat completes it.
   * @throws {ClusterError} INVALID_CONFIG; INVALID_REQUEST for a bad name; POLICY_VIOLATION if the table is
   * full, or if an application's own group has the id; UNKNOWN_TOPIC_OR_PARTITION for a deleted `TopicRef`.
   */
  create(
    caller: BusCaller,
    name: string,
    spec: NamedSpec<Attributes>,
    signal: AbortSignal,
  ): Promise<{ readonly entry: Named<Attributes>; readonly isNew: boolean }>;
  /**
   * Needs "alter", and for a new dead-letter topic what `create` needs.
   * @param change called again after a conflict. It may throw.
   * @returns undefined if there is no such entry.
   */
  update(
    caller: BusCaller,
    name: string,
    change: (current: Named<Attributes>) => NamedChange<Attributes>,
    signal: AbortSignal,
  ): Promise<Named<Attributes> | undefined>;
  /**
   * Deletes the entry, its group, and its topic if a queue created that and no other uses it. Close the node's own consumers of the
   * group first. If the call fails halfway, a repeat or a later `create` completes it.
   * @param ifId spares a namesake with another id.
   * @returns false if there is no such entry.
   */
  delete(caller: BusCaller, name: string, signal: AbortSignal, ifId?: string): Promise<boolean>;
  /**
   * For a protocol that takes jobs itself. Brings back a group that an operator has deleted, and deletes an entry
   * whose topic is gone. It checks no ACL.
   * @returns whether the entry exists then.
   */
  repair(name: string, signal: AbortSignal): Promise<boolean>;
}

export interface PullOptions {
  /** At least 1. */
  readonly limit: number;
  /** Up to `jobLockMsMax`. With 0 the jobs are ready again at once, and the delivery counts. */
  readonly lockMs: number;
  /** With `share.order=key`, up to this many consecutive jobs of a key; 1 by default. They go to one caller. */
  readonly jobsPerKey?: number | undefined;
  /** A key's first unfinished job is delivered again although later jobs of its run are still locked. */
  readonly ignoresLaterLocks?: boolean | undefined;
  /** How long to wait if no job is ready. With Infinity, only the signal ends the wait. */
  readonly waitMs: number;
  /** Abort it when the client leaves. The call then resolves with no jobs, and any that it took go back. */
  readonly signal: AbortSignal;
}

export interface PulledJob {
  /** Has the partition, offset and timestamp. */
  readonly record: ConsumerRecord;
  /** 1 for the first delivery. */
  readonly deliveryCount: number;
  /** About 50 characters of base64url. It names this delivery on any node, and grants nothing. */
  readonly receipt: string;
}

export type Settlement =
  /** With `isInOrder`, as in `JobAction`: the job returns to the queue if an earlier one of its run does. */
  | { readonly kind: "accept"; readonly isInOrder?: boolean | undefined }
  /** Counts as a failed delivery. Without `delayMs`, the group's backoff applies. */
  | { readonly kind: "release"; readonly delayMs?: number | undefined }
  /** The lock ends `lockMs` from now. With `mayRelock` it may have expired, unless the job was delivered since. */
  | { readonly kind: "renew"; readonly lockMs: number; readonly mayRelock?: boolean | undefined }
  /** The client never saw the job, so the delivery does not count. */
  | { readonly kind: "return" };

/**
 * "done" is durable. An accept is also done if it is repeated, or late while no other caller has the job.
 * "stale": the delivery is over, or the receipt is another queue's. "malformed": it is no receipt.
 * After an error the settlement may or may not be stored, and can be repeated.
 */
export type SettleResult = "done" | "stale" | "malformed" | ClusterError;

export interface JobCounts {
  readonly ready: number;
  readonly locked: number;
  readonly delayed: number;
}

/** A time selects the first record at or after it. `offsets` has one per partition; missing ones are the earliest. */
export type ResetTarget = "earliest" | "latest" | { readonly timeMs: number } | { readonly offsets: readonly number[] };

/** For entries with a group. All need "read", but `counts` only "describe". */
export interface NamedPulls {
  /**
   * Locks jobs, in order for each key, and charges the caller's fetch quota. The node renews no lock.
   * Resolves as soon as it has any job, or with none after the wait. Waiting callers are served in turn.
   */
  receive(caller: BusCaller, queue: Named<unknown>, options: PullOptions): Promise<readonly PulledJob[]>;
  /** @returns one result per receipt. It throws only a denial. */
  settle(
    caller: BusCaller,
    queue: Named<unknown>,
    receipts: readonly string[],
    settlement: Settlement,
  ): Promise<readonly SettleResult[]>;
  counts(caller: BusCaller, queue: Named<unknown>, signal: AbortSignal): Promise<JobCounts>;
  /** Drops every unfinished job, also locked and delayed ones. Job ids stay known. @returns each partition's end. */
  purge(caller: BusCaller, queue: Named<unknown>, signal: AbortSignal): Promise<readonly number[]>;
  /** Drops all locks and delivery counts. Every record from the target on is a job again. */
  reset(caller: BusCaller, queue: Named<unknown>, target: ResetTarget, signal: AbortSignal): Promise<void>;
  /** For each partition, the offset below which every job is finished. `reset` takes them. */
  startOffsets(caller: BusCaller, queue: Named<unknown>, signal: AbortSignal): Promise<readonly number[]>;
}

export type RecordHeader = readonly [name: string, value: RecordField];

export interface NamedRecord {
  /** By default its key chooses one. */
  readonly partition?: number | undefined;
  readonly key: RecordField;
  /** Must not change until the record settles. */
  readonly value: Uint8Array;
  /** The client's. A name that starts with `varve.` fails the record with INVALID_RECORD. */
  readonly headers: readonly RecordHeader[];
  /** The gateway's, such as `queueHeaders.deliverAt` and `jobId`. Their names must not come from the client. */
  readonly controlHeaders?: readonly RecordHeader[] | undefined;
}

/** One connection's writes. It needs no closing. */
export interface NamedWriter {
  /** Checks ACL, headers and quota, and writes with acks=all. @param published as in `PublishChannel.publish`. */
  write(topic: TopicRef, record: NamedRecord, published: Published): void;
}

export interface NamedWrites {
  /** @param hold pauses the connection while it is over its quota or has too much in flight. */
  writer(caller: BusCaller, hold: () => () => void): NamedWriter;
  /**
   * Writes the records of one request, in order for each partition. A record that is unacceptable fails alone.
   * One that has no ack after `gatewayDeliveryMs` fails with REQUEST_TIMED_OUT and `isUnknown`.
   * @returns for each record, its position or its failure, which is an `Error`. It never rejects.
   */
  send(
    caller: BusCaller,
    topic: TopicRef,
    records: readonly NamedRecord[],
  ): Promise<readonly (RecordPosition | PublishFailure)[]>;
}
