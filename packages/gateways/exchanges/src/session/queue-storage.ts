// Chooses where a new queue keeps its messages, checks the permissions for that, and waits for them to be readable.

import { type BusCaller, topicsOfName } from "@varve/gateway";
import { sleep } from "@varve/runtime";
import type { QueueDescription, QueueSpec } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import { exclusiveTopic } from "../stores/exclusive-store.ts";
import { retrying } from "../stores/group/failures.ts";
import { placeOf } from "../stores/group/layout.ts";
import { unwrap } from "../topology/access.ts";
import { queueTypeOf } from "../topology/arguments.ts";
import type { Queue, QueueRules, QueueStorage } from "../topology/contract.ts";
import { exclusiveStorage, keys, type QueueEntry, queueSpecOf } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import {
  clientNameOf,
  describe,
  isSecretName,
  serverNamePrefix,
  sharedGroupIdOf,
  topicNameOf,
} from "../topology/names.ts";

const stablePollMs = 50;

/**
 * Whether a queue's state lives in its node's memory, and not in a share group. That is so for an exclusive queue,
 * with two exceptions: one that rejects messages when full, since publishers on any node must know its length, and
 * one whose dead letters must be able to wait for a retry.
 */
export function isInMemory({ isExclusive, rules }: QueueSpec & { readonly rules: QueueRules }): boolean {
  return isExclusive && rules.overflow === "drop-head" && !rules.keepsDeadLetters;
}

/**
 * Chooses where a new queue is stored: in its own topic, in a shared topic, or in this node's memory.
 * @param caller must be allowed to create or reuse the topic. Undefined only for a prediction that no client sees.
 * @returns undefined while the topic that the queue would get is being removed.
 */
export function storageOf(
  model: Model,
  caller: BusCaller | undefined,
  virtualHost: string,
  queue: QueueSpec & { readonly id: string; readonly rules: QueueRules },
): QueueStorage | undefined {
  const { name } = queue;
  if (isInMemory(queue)) return exclusiveStorage;
  const { routes, topicOf } = model.context.gateway;
  if (queue.isExclusive || queue.isAutoDelete || name.startsWith(serverNamePrefix))
    return { kind: "shared", groupId: sharedGroupIdOf(name, queue.id), readsLists: true };
  const choices = topicsOfName(clientNameOf(virtualHost, name));
  for (const topic of caller === undefined ? choices : model.access.claimTopic(caller, virtualHost, name)) {
    const holder = model.state.entries.get(keys.topic(topic));
    if (holder?.kind === "topic" && model.state.entries.has(keys.removed(holder.queueId))) return undefined;
    if (holder === undefined && !routes.hasTopic(topic) && model.topics.isUsable(topic))
      return { kind: "topic", topic, groupId: topic, ownsTopic: topicOf(topic) === undefined };
  }
  throw new ExchangeError(
    "precondition",
    `${describe("queue", virtualHost, name)} needs the topic ${choices.at(-1)}, which is taken`,
  );
}

export function descriptionOf({ context: { gateway } }: Model, queue: QueueEntry): QueueDescription {
  const topic = queue.storage.kind === "exclusive" ? exclusiveTopic : placeOf(queue).topic;
  const [[, first] = []] = gateway.cluster.leadersOf(topic)?.partitions ?? [];
  const place = { nodeId: queue.owner?.nodeId ?? first?.leader, replicas: first?.replicas ?? [] };
  return { ...queueSpecOf(queue), type: queueTypeOf(queue), ...place };
}

/**
 * Checks that the caller may create this queue.
 * @throws {ExchangeError} "denied", "precondition"
 */
export function requireCreatable(model: Model, caller: BusCaller, { virtualHost, name, storage, rules }: Queue): void {
  const { access, context } = model;
  const resource = storage.kind === "topic" ? storage.topic : topicNameOf(virtualHost, name);
  const target = { kind: "queue", virtualHost, name, resource } as const;
  // `storageOf` has authorized a queue that has a topic.
  if (storage.kind !== "topic") unwrap(access.check(caller, "create", target));
  if (isSecretName(name)) model.hostRights.require(caller, virtualHost);
  if (rules.stream !== undefined) {
    const subject = `${describe("queue", virtualHost, name)} cannot adopt the topic ${resource}`;
    const topic = context.gateway.topicOf(resource);
    if (topic !== undefined && topic.partitionCount > 1)
      throw new ExchangeError("precondition", `${subject}, since a stream has one partition`);
    if (topic !== undefined && Object.values(rules.stream).some((value) => value !== undefined))
      throw new ExchangeError("precondition", `${subject} with limits; change the topic's retention instead`);
  }
  // On an existing topic these drop records that workers wait for, as a purge would.
  const dropsJobs =
    storage.kind === "topic" &&
    !storage.ownsTopic &&
    (rules.maxLength ?? rules.maxLengthBytes ?? rules.deliveryLimit ?? rules.expiresMs) !== undefined;
  if (dropsJobs || rules.deadLetterExchange !== undefined) unwrap(access.check(caller, "read", target));
  if (rules.deadLetterExchange === undefined) return;
  unwrap(access.checkWrite(caller, virtualHost, rules.deadLetterExchange, rules.deadLetterRoutingKey));
}

/** Resolves once no open transaction hides a message that the queue's topic has now. */
export async function awaitStable({ context: { gateway } }: Model, queue: Queue, signal: AbortSignal): Promise<void> {
  const { clock } = gateway.ports;
  const topic = queue.storage.kind === "exclusive" ? exclusiveTopic : placeOf(queue).topic;
  const endsOf = (isolation: "read-committed" | "read-uncommitted") =>
    retrying(clock, signal, async () => {
      if (gateway.topicOf(topic) === undefined) return new Map<number, number>();
      const ends = await (await gateway.node.client()).admin.listOffsets(topic, "latest", { isolation, signal });
      return new Map<number, number>(ends.map(({ partition, offset }) => [partition, offset ?? 0]));
    });
  const ends = await endsOf("read-uncommitted");
  while ([...(await endsOf("read-committed"))].some(([partition, stable]) => stable < (ends.get(partition) ?? 0)))
    await sleep(clock, stablePollMs, signal);
}
