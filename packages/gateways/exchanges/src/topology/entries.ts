// The entries of `exchangesTable`. This is a stored format: docs/formats/amqp-topology.md.

import type { CatalogEntry, CatalogOwner } from "@varve/api";
import { topicClaimKey } from "@varve/gateway";
import { decodeUtf8, encodeJson, type NodeId } from "@varve/model";
import type { BindingSpec, ExchangeSpec, QueueSpec } from "../contract.ts";
import { type ExchangeRules, exchangeRulesOf, implicitRules, queueRulesOf, type RoutingType } from "./arguments.ts";
import type { Queue, QueueRules, QueueStorage } from "./contract.ts";
import { topicNameOf } from "./names.ts";
import { loadTable, noArguments, type Policy, storeTable } from "./values.ts";

export const keys = {
  exchange: (virtualHost: string, name: string): string => `exchange\0${virtualHost}\0${name}`,
  queue: (virtualHost: string, name: string): string => `queue\0${virtualHost}\0${name}`,
  binding: (destinationId: string, digest: string): string => `binding\0${destinationId}\0${digest}`,
  claim: (queueId: string, { nodeId, epoch }: CatalogOwner): string => `claim\0${queueId}\0${nodeId}\0${epoch}`,
  hold: (queueId: string, holdId: string): string => `hold\0${queueId}\0${holdId}`,
  use: (id: string): string => `use\0${id}`,
  topic: (topic: string): string => topicClaimKey(topic),
  removed: (queueId: string): string => `removed\0${queueId}`,
  lease: (nodeId: NodeId): string => `lease\0${nodeId}`,
  secret: "secret\0",
  newestHost: "newest-vhost\0",
  virtualHost: (virtualHost: string): string => `vhost\0${virtualHost}`,
  policy: (virtualHost: string, name: string): string => `policy\0${virtualHost}\0${name}`,
} as const;

interface Declared {
  readonly virtualHost: string;
  /** The user against whose limits the declaration counts. */
  readonly user: string;
}

export interface VirtualHostValue extends Declared {
  readonly description: string;
  readonly tags: readonly string[];
  /**
   * The queue type for a queue whose declaration names none, unless the queue is auto-delete, server-named or
   * exclusive.
   */
  readonly defaultQueueType: "classic" | "quorum";
}

export interface PolicyValue extends Declared {
  readonly name: string;
  readonly pattern: string;
  readonly applyTo: string;
  readonly priority: number;
  /** The policy's settings under RabbitMQ's keys, such as `message-ttl`. */
  readonly definition: Policy;
}

/** The settings that a RabbitMQ policy has given a queue or an exchange. A background task keeps them current. */
export interface AppliedPolicy {
  readonly name: string;
  /** The arguments that the policy adds or lowers. */
  readonly overrides: Policy;
}

export interface ExchangeValue extends Declared, ExchangeSpec {
  readonly id: string;
  readonly applied?: AppliedPolicy | undefined;
}

export interface QueueValue extends Declared, QueueSpec {
  readonly id: string;
  readonly storage: QueueStorage;
  /** The id of the queue's topic, once that exists. */
  readonly topicId?: string | undefined;
  readonly applied?: AppliedPolicy | undefined;
  /** Whether the queue was created by its first use, and not by a declaration. */
  readonly isImplicit?: boolean | undefined;
  /** The delivery limit that applies because the queue has no `x-delivery-limit`. */
  readonly defaultDeliveryLimit?: number | undefined;
  /** Whether the queue's storage is still being created. Until then it takes no messages. */
  readonly isCreating?: boolean | undefined;
}

/**
 * A stored binding. It names its source and destination by id, so it ends with either, and never applies to a
 * successor of the same name.
 */
export interface BindingValue extends Declared, BindingSpec {
  readonly sourceId: string;
  readonly destinationId: string;
  /** The routing type of the binding's source exchange. */
  readonly routing: RoutingType;
  /**
   * Whether the binding's user may read only some of the keys that it matches. It then takes only messages that
   * were published directly to its source, since the keys of others are not checked at delivery.
   */
  readonly isRestricted?: boolean | undefined;
}

/** A claim: the stored record of one node's consumers of a queue. */
export interface ClaimValue {
  readonly queueId: string;
  readonly consumers: number;
  readonly isExclusive: boolean;
  /**
   * The node's place in the line of nodes that consume the queue, which is higher than that of all nodes that came
   * before. The node with the lowest rank has the single active consumer.
   */
  readonly rank: number;
  /** The highest priority among the node's consumers, if the queue has `hasTakeovers`. Absent means 0. */
  readonly priority?: number | undefined;
}

/**
 * A hold: the stored mark that a queue is being deleted with `ifEmpty`. While it exists, no node confirms a
 * message for the queue.
 */
export interface HoldValue {
  readonly queueId: string;
}

/**
 * The stored marker that an exchange or queue is in use. It is rewritten for each new binding of an exchange,
 * whenever a node starts consuming a queue, and when a queue's `x-expires` is renewed.
 */
export interface UseValue {
  readonly id: string;
  /** Whether the exchange or queue has had a binding or a consumer, so that auto-delete applies. */
  readonly wasUsed: boolean;
}

/**
 * The stored entry that reserves a topic name for a queue, from the queue's declaration until its storage is
 * removed.
 */
export interface TopicValue {
  readonly queueId: string;
}

export interface LeaseValue {
  readonly nodeId: NodeId;
  readonly isReleased?: boolean | undefined;
}

/** The cluster's secret for signing the messages that have a `user-id`. It never changes. */
export interface SecretValue {
  readonly secret: string;
}

/**
 * The stored name of the virtual host that came into use last. The first declaration in any host rewrites it, so
 * that two hosts cannot concurrently take the same prefix for their topic names; see `claimPrefix`.
 */
export interface NewestHostValue {
  readonly name: string;
}

interface Stored<Kind> {
  readonly kind: Kind;
  readonly key: string;
  readonly version: number;
  /** The size of the entry's key and value together. */
  readonly bytes: number;
  readonly owner: CatalogOwner | undefined;
}

interface Guarded {
  /** The topic name under which ACLs apply to the exchange or queue. */
  readonly resource: string;
}

export type ExchangeEntry = Stored<"exchange"> & ExchangeValue & ExchangeRules & Guarded;
export type QueueEntry = Stored<"queue"> & QueueValue & Queue & Guarded;
export type BindingEntry = Stored<"binding"> & BindingValue;
export type ClaimEntry = Stored<"claim"> & ClaimValue;
/** A deleted queue whose storage is yet to be removed. */
export type RemovedEntry = Stored<"removed"> & QueueValue & Queue;
export type VirtualHostEntry = Stored<"vhost"> & VirtualHostValue;
export type PolicyEntry = Stored<"policy"> & PolicyValue;
export type Entry =
  | VirtualHostEntry
  | PolicyEntry
  | ExchangeEntry
  | QueueEntry
  | BindingEntry
  | ClaimEntry
  | RemovedEntry
  | (Stored<"hold"> & HoldValue)
  | (Stored<"use"> & UseValue)
  | (Stored<"topic"> & TopicValue)
  | (Stored<"lease"> & LeaseValue)
  | (Stored<"newest-vhost"> & NewestHostValue)
  | (Stored<"secret"> & SecretValue);

export type Value =
  | VirtualHostValue
  | PolicyValue
  | ExchangeValue
  | QueueValue
  | BindingValue
  | ClaimValue
  | HoldValue
  | UseValue
  | TopicValue
  | LeaseValue
  | NewestHostValue
  | SecretValue;

export const exclusiveStorage: QueueStorage = { kind: "exclusive" };

const kinds = [
  "exchange",
  "queue",
  "binding",
  "claim",
  "hold",
  "removed",
  "use",
  "topic",
  "lease",
  "secret",
  "vhost",
  "newest-vhost",
  "policy",
] as const;

export function encodeValue(value: Value): Uint8Array {
  const stored = "arguments" in value ? { ...value, arguments: storeTable(value.arguments) } : value;
  return encodeJson(stored);
}

/**
 * Decodes a row of the exchanges' catalog table.
 * @returns undefined for a kind that a later release has added.
 */
export function decodeEntry({ key, value, version, owner }: CatalogEntry): Entry | undefined {
  const kind = kinds.find((known) => key.startsWith(`${known}\0`));
  if (kind === undefined) return undefined;
  const stored = JSON.parse(decodeUtf8(value));
  const bytes = key.length + value.length;
  if (stored.arguments !== undefined) stored.arguments = loadTable(stored.arguments);
  if (kind === "binding") return bindingEntryOf(key, version, bytes, stored);
  if (kind === "queue" || kind === "removed") return queueEntryOf({ kind, key, version, bytes, owner }, stored);
  const entry = { ...stored, kind, key, version, bytes, owner };
  if (kind !== "exchange") return entry;
  return {
    ...entry,
    ...exchangeRulesOf(entry.virtualHost, withApplied(entry)),
    resource: topicNameOf(entry.virtualHost, entry.name),
  };
}

// A node may hold very many queues and bindings, so their entries are object literals, which take the least
// memory.

function queueEntryOf(stored: Stored<"queue" | "removed">, value: QueueValue): QueueEntry | RemovedEntry {
  const { virtualHost, name, storage } = value;
  return {
    kind: stored.kind,
    key: stored.key,
    version: stored.version,
    bytes: stored.bytes,
    owner: stored.owner,
    id: value.id,
    virtualHost,
    user: value.user,
    name,
    isDurable: value.isDurable,
    isExclusive: value.isExclusive,
    isAutoDelete: value.isAutoDelete,
    arguments: value.arguments,
    policy: value.policy,
    storage: storage.kind === "exclusive" ? exclusiveStorage : storage,
    topicId: value.topicId,
    applied: value.applied,
    isImplicit: value.isImplicit,
    defaultDeliveryLimit: value.defaultDeliveryLimit,
    isCreating: value.isCreating,
    rules: rulesOf(value),
    resource: storage.kind === "topic" ? storage.topic : topicNameOf(virtualHost, name),
  };
}

function bindingEntryOf(key: string, version: number, bytes: number, value: BindingValue): BindingEntry {
  return {
    kind: "binding",
    key,
    version,
    bytes,
    owner: undefined,
    virtualHost: value.virtualHost,
    user: value.user,
    source: value.source,
    sourceId: value.sourceId,
    destination: value.destination,
    destinationId: value.destinationId,
    destinationKind: value.destinationKind,
    routing: value.routing,
    routingKey: value.routingKey,
    arguments: value.arguments,
    selector: value.selector,
    isRestricted: value.isRestricted,
  };
}

/**
 * Derives a queue's rules from its stored declaration.
 * @throws {ExchangeError} "precondition"
 */
export function rulesOf(queue: Omit<QueueValue, "id" | "user" | "storage">): QueueRules {
  if (queue.isImplicit && queue.applied === undefined) return implicitRules;
  const rules = queueRulesOf(queue.virtualHost, withApplied(queue));
  const { maxPriority, defaultPriority } = implicitRules;
  return queue.isImplicit ? { ...rules, maxPriority, defaultPriority } : rules;
}

function withApplied<Spec extends Pick<QueueValue, "policy" | "applied">>(spec: Spec): Spec {
  return spec.applied === undefined ? spec : { ...spec, policy: { ...spec.policy, ...spec.applied.overrides } };
}

/** Copies a queue's declaration without the fields that are not stored. */
export function queueValueOf(queue: QueueValue): QueueValue {
  const { id, virtualHost, user, storage, topicId, applied, isImplicit, defaultDeliveryLimit } = queue;
  return { ...queueSpecOf(queue), id, virtualHost, user, storage, topicId, applied, isImplicit, defaultDeliveryLimit };
}

export function queueSpecOf(queue: QueueSpec): QueueSpec {
  const { name, isDurable, isExclusive, isAutoDelete, policy } = queue;
  return { name, isDurable, isExclusive, isAutoDelete, arguments: queue.arguments, policy };
}

export function exchangeSpecOf(exchange: ExchangeSpec): ExchangeSpec {
  const { name, type, isDurable, isAutoDelete, isInternal } = exchange;
  return { name, type, isDurable, isAutoDelete, isInternal, arguments: exchange.arguments, policy: exchange.policy };
}

export function bindingSpecOf(binding: BindingSpec): BindingSpec {
  const { source, destination, destinationKind, routingKey, selector } = binding;
  return { source, destination, destinationKind, routingKey, arguments: binding.arguments, selector };
}

/** The types of the predeclared exchanges, by name. Every virtual host has these, without stored entries. */
export const predeclaredTypes: ReadonlyMap<string, RoutingType> = new Map([
  ["amq.direct", "direct"],
  ["amq.fanout", "fanout"],
  ["amq.headers", "headers"],
  ["amq.match", "headers"],
  ["amq.topic", "topic"],
]);

/** Caches the last built entry of each predeclared exchange, by name, since each publish looks its exchange up. */
const lastPredeclared = new Map<string, ExchangeEntry>();

/**
 * Builds the entry of a predeclared exchange. Its version is 0, which a write can check like that of an absent
 * entry.
 */
export function predeclaredExchange(virtualHost: string, name: string): ExchangeEntry | undefined {
  const routing = predeclaredTypes.get(name);
  if (routing === undefined) return undefined;
  if (lastPredeclared.get(name)?.virtualHost !== virtualHost)
    lastPredeclared.set(name, predeclaredEntry(virtualHost, name, routing));
  return lastPredeclared.get(name);
}

function predeclaredEntry(virtualHost: string, name: string, routing: RoutingType): ExchangeEntry {
  const key = keys.exchange(virtualHost, name);
  return {
    kind: "exchange",
    key,
    version: 0,
    bytes: 0,
    owner: undefined,
    id: key,
    virtualHost,
    user: "",
    name,
    type: routing,
    isDurable: true,
    isAutoDelete: false,
    isInternal: false,
    arguments: noArguments,
    routing,
    alternate: undefined,
    resource: topicNameOf(virtualHost, name),
  };
}
